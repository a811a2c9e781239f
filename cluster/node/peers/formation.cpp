#include "firn/node/peers/formation.h"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/sleep.h"
#include "firn/node/numbers/assignment.h"
#include "firn/placement/map_change.h"
#include "metadata_options.h"

namespace firn::server {
namespace {

/// Short, because an operator is waiting.
constexpr std::chrono::milliseconds kFormingPause{200};

std::uint32_t common_level(const std::map<NodeId, Result<Hello>>& answers) {
  std::uint32_t level = metadata::kFeatureLevel;
  for (const auto& [id, answer] : answers) level = std::min(level, answer ? answer->feature_level : 1);
  return level;
}

/// A new cluster begins at `level`, the highest feature level that all its nodes know.
Task<> record_first_map(metadata::Node& node, metadata::MapRecord map, std::uint32_t level) {
  // A node that has not yet applied an existing cluster's map must not raise that cluster's level.
  const auto existing = co_await node.client().cluster_map();
  if (!existing && existing.code() != Errc::not_found) co_return existing.error();
  if (!existing) CO_TRY(co_await node.raise_level_to(level));
  co_return co_await node.client().put_cluster_map(std::move(map));
}

}  // namespace

Task<DrivePlan> Formation::form(const std::vector<FoundDirectory>& found, std::function<bool()> closing) {
  CO_TRY_LET(auto survey, survey_drives(found, options_.erasure));
  heartbeats_.update([&](Hello& facts) {
    facts.begun = survey.begun;
    for (const auto& directory : found) {
      if (survey.begun || !is_drive(directory)) continue;
      facts.formatted.push_back({directory.inspection.identity->index, directory.inspection.identity->drive});
      facts.formatted_for = survey.cluster;
    }
  });
  surveyed_.store(true);
  std::vector<DriveIndex> own;
  if (survey.begun) {
    CO_TRY_LET(own, own_drives(found));
  } else {
    CO_TRY(check_metadata_drives(found, metadata::kCopiesPerNode));
    const Newcomer self{.node = options_.own(),
                        .nodes = options_.listed(),
                        .list_hash = heartbeats_.facts().list_hash,
                        .metadata_groups = options_.cluster.metadata_groups,
                        .drive_count = options_.drive_count,
                        .cluster = survey.cluster,
                        .drives_total = survey.drives_total,
                        .shape = survey.shape,
                        .initial_shape = options_.initial_erasure,
                        .has_records = survey.has_records,
                        .formatted = own_drives(found).value_or(std::vector<DriveIndex>{})};
    CO_TRY_LET(auto step, co_await settle(self, std::move(closing)));
    begins_ = step.kind == FormingStep::Kind::begin;
    survey.cluster = step.cluster == Uuid{} ? random_uuid() : step.cluster;  // Node 1 alone gets that far without one.
    survey.drives_total = step.drives_total;
    survey.shape = step.shape;
    own = std::move(step.own);
    set_drive_counts(std::move(step.drive_counts));
    set_obstacle({});
  }
  cluster_ = survey.cluster;
  shape_ = *survey.shape;
  drives_total_ = survey.drives_total;
  co_return plan_node(found, survey, own);
}

Task<FormingStep> Formation::settle(Newcomer self, std::function<bool()> closing) {
  while (!closing()) {
    const auto answers = co_await heartbeats_.ask_all();
    if (options_.cluster.other_secrets && key_is_rejected(answers)) co_return Errc::access_denied;
    if (options_.cluster.is_provisional && numbering_differs(self.list_hash, answers)) co_return kNumberIsWrong;
    self.waits_for_init = options_.cluster.assigns_numbers && !heartbeats_.facts().founds;
    auto step = next_step(self, answers);
    if (!step || step->kind != FormingStep::Kind::wait) co_return step;
    if (step->why != obstacle()) log::info("waiting: {}", step->why);
    set_obstacle(step->why);
    co_await async_sleep(kFormingPause);
  }
  co_return error(Errc::cancelled, "stopping");
}

void Formation::allow_founding() {
  heartbeats_.update([](Hello& facts) { facts.founds = true; });
}

void Formation::announce() {
  heartbeats_.update([this](Hello& facts) {
    facts.cluster = cluster_;
    facts.begun = true;
    facts.formatted.clear();
    facts.drives_total = drives_total_;
    facts.shape = shape_;
  });
}

std::string Formation::obstacle() const {
  const std::lock_guard lock(mutex_);
  return obstacle_;
}

void Formation::set_obstacle(std::string why) {
  const std::lock_guard lock(mutex_);
  obstacle_ = std::move(why);
}

void Formation::set_drive_counts(std::vector<std::uint16_t> counts) {
  drive_counts_ = counts;
  heartbeats_.set_drive_counts(std::move(counts));
}

bool Formation::voters_are_there(metadata::Node& node) const {
  return std::ranges::all_of(node.groups(), [this](const metadata::Node* group) {
    const auto voters = std::ranges::count(group->members(), true, &metadata::Node::Member::voter);
    const std::size_t wanted = metadata::Node::ClusterOptions::voters_of(options_.listed());
    return static_cast<std::size_t>(voters) >= std::min<std::size_t>(options_.listed(), wanted);
  });
}

/// After a restart during cluster creation: the drives record the total count, and the nodes report their own.
void Formation::learn_layout(const Answers& answers) {
  if (!drive_counts_.empty()) return;
  std::vector<std::uint16_t> counts;
  for (NodeId id{1}; id.value <= options_.listed(); ++id.value) {
    const auto found = answers.find(id);
    if (id != options_.own() && (found == answers.end() || !found->second)) return;
    counts.push_back(id == options_.own() ? options_.drive_count : found->second->drive_count);
  }
  if (std::accumulate(counts.begin(), counts.end(), 0U) == drives_total_) set_drive_counts(std::move(counts));
}

std::optional<metadata::MapRecord> Formation::first_map_of(const Answers& answers) {
  learn_layout(answers);
  const Hello mine = heartbeats_.hello(options_.own());
  const bool has_roles = common_level(answers) >= metadata::kLevelOfMetadataDrives;
  std::vector<metadata::DriveRecord> drives;
  for (NodeId id{1}; id.value <= drive_counts_.size(); ++id.value) {
    const auto found = answers.find(id);
    if (id != options_.own() && (found == answers.end() || !found->second)) return std::nullopt;
    const Hello& hello = id == options_.own() ? mine : *found->second;
    for (const auto index : drives_of(id, drive_counts_)) {
      const auto drive = std::ranges::find(hello.drives, index, &Hello::Drive::index);
      if (drive == hello.drives.end() || !drive->well) return std::nullopt;
      drives.push_back({.index = index,
                        .uuid = drive->uuid,
                        .domain = domain_of(id),
                        .capacity_bytes = noted_capacity(0, drive->capacity_bytes),
                        .zone = hello.zone,
                        .for_metadata = drive->for_metadata && has_roles});
    }
  }
  if (drives.empty()) return std::nullopt;
  const bool all_zones = std::ranges::none_of(drives, [](const auto& drive) { return drive.zone.empty(); });
  for (auto& drive : drives) drive.zone = all_zones ? drive.zone : "";
  return first_map(cluster_, std::move(drives), shape_);
}

Task<> Formation::await_map(metadata::Node& node, std::function<bool()> closing) {
  bool said = false;
  while (!closing()) {
    if (heartbeats_.map()) co_return Unit{};
    if (node.is_leader()) {
      const auto answers = co_await heartbeats_.ask_all();
      auto first = first_map_of(answers);
      if (first && voters_are_there(node)) {
        const auto recorded = co_await record_first_map(node, *first, common_level(answers));
        if (recorded) log::info("the cluster has formed: {} nodes, {} drives", options_.listed(), first->drives.size());
        if (!recorded)
          log::warn("cannot store the first cluster map: {} {}", to_string(recorded.error().code),
                    recorded.error().detail);
      }
    }
    if (!std::exchange(said, true)) log::info("waiting for the cluster map");
    co_await async_sleep(kFormingPause);
  }
  co_return error(Errc::cancelled, "stopping");
}

}  // namespace firn::server
