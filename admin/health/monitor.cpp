#include "health/monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/array.hpp>
#include <exception>
#include <tuple>
#include <utility>

#include "firn/base/time_formats.h"
#include "firn/base/wait_on.h"
#include "firn/cluster/health/availability.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"
#include "firn/placement/map_lookup.h"
#include "health/causes.h"
#include "health/drives.h"
#include "health/metadata.h"
#include "health/storage.h"
#include "route.h"

namespace firn::server::health {
namespace {

/// A status request waits this long for the checks.
constexpr std::chrono::seconds kCheckWait{2};
/// A run that takes longer is listed as failed.
constexpr std::chrono::seconds kCheckTimeout{10};
/// Until then, a status request accepts the previous result up to this age.
constexpr std::chrono::seconds kResultAgeMax{30};
/// The period of a check that has found something, so that the metric follows a remedy soon.
constexpr std::chrono::seconds kRecheckPeriod{15};
/// Frequent status requests keep an expensive check busy for one part in so many.
constexpr int kReusePerDuration = 50;

std::size_t position_of(const Problem& problem) {
  return static_cast<std::size_t>(std::ranges::find(kCodes, problem.code, &CodeRow::name) - std::begin(kCodes));
}

const Problem* find_problem(const std::vector<Problem>& problems, Code code, std::string_view subject) {
  const auto found = std::ranges::find_if(
      problems, [&](const Problem& each) { return each.code == code.row().name && each.subject == subject; });
  return found == problems.end() ? nullptr : &*found;
}

std::string node_subject(NodeId node) { return node.value == 0 ? "" : std::to_string(node.value); }

bool reaches_majority(metadata::Node& metadata, const std::vector<Problem>& problems) {
  return std::ranges::all_of(metadata.groups(), [&problems](const metadata::Node* group) {
    const auto members = group->members();
    NodeSet down;
    for (const auto& member : members) {
      const std::string subject = node_subject(member.node);
      if (find_problem(problems, "node_unreachable", subject) != nullptr) down.insert(member.node);
    }
    return has_voter_majority(members, down);
  });
}

/// Shorter subjects come first, which puts numbers in order.
bool is_listed_before(const Problem& left, const Problem& right) {
  const auto key = [](const Problem& problem) {
    return std::tuple(problem.severity != kCritical, position_of(problem), problem.subject.size(),
                      std::string_view(problem.subject));
  };
  return key(left) < key(right);
}

}  // namespace

Monitor::Monitor(Node& node, const MountedServices& mounted, const ClusterSummary& summary, MetricRegistry& registry)
    : context_{node, mounted, summary},
      gate_(node.runtime().io(0).get_executor()),
      counts_(error(Errc::request_timeout, "the first count has not finished")) {
  for (const Check& check : checks()) slots_.push_back({.check = &check});
  for (const CodeRow& code : kCodes) {
    const MetricLabels labels{{"code", std::string(code.name)}, {"severity", std::string(code.severity)}};
    gauges_.push_back(&registry.gauge("firn_health_problems", "Entries of the health list", labels));
  }
}

void Monitor::poll() {
  start_checks(false);
  list(false);
  if (context_.node.cluster() == nullptr || !ask_peers_at_ || Clock::now() < *ask_peers_at_ || !gate_.enter()) return;
  ask_peers_at_.reset();
  spawn_quiet(context_.node.runtime().io(0), ask_peers());  // close() waits at the gate.
}

boost::asio::awaitable<void> Monitor::ask_peers() {
  const Gate::Pass pass(gate_);
  const auto heartbeats = co_await context_.node.cluster()->heartbeats().ask_all(true);
  peers_.update(heartbeats);
  ask_peers_at_ = Clock::now() + kRecheckPeriod;
}

void Monitor::set_counts(Result<StatusMetrics::Counts> counts) {
  const bool changed = !counts || !counts_ || *counts != *counts_;
  counts_ = std::move(counts);
  if (changed) list(false);
}

Monitor::Clock::time_point Monitor::refresh() {
  start_checks(true);
  return Clock::now() + kCheckWait;
}

void Monitor::start_checks(bool requested) {
  Node& node = context_.node;
  if (node.state().closing()) return;
  const bool led = has_leader(node);
  for (Slot& slot : slots_) {
    const Check& check = *slot.check;
    if (slot.running_since) continue;
    if (check.reads_metadata && !led) {
      slot.failure = "the metadata has no leader";
      slot.finished.reset();
      continue;
    }
    const bool clean = slot.problems.empty() && slot.failure.empty();
    const auto period = clean ? check.period : std::min(check.period, kRecheckPeriod);
    Clock::duration rest = requested ? check.reuse : period;
    if (requested && rest > Clock::duration::zero()) {
      rest = std::clamp<Clock::duration>(kReusePerDuration * slot.duration, rest, kRecheckPeriod);
    }
    if (slot.finished && Clock::now() < *slot.finished + rest) continue;
    if (!gate_.enter()) return;
    slot.running_since = Clock::now();
    spawn_quiet(node.runtime().io(0), run(slot));  // close() waits at the gate.
  }
}

boost::asio::awaitable<void> Monitor::run(Slot& slot) {
  const Gate::Pass pass(gate_);
  Findings findings;
  Result<> result;
  const auto started = Clock::now();
  try {
    result = co_await slot.check->run(context_, findings);
  } catch (const std::exception& thrown) {
    result = error(Errc::io_error, thrown.what());
  }
  const bool was_clean = slot.finished && slot.problems.empty() && slot.failure.empty();
  slot.problems = findings.take(slot.problems);
  for (Problem& problem : slot.problems) problem.local = slot.check->scope == Scope::node;
  slot.duration = Clock::now() - started;
  slot.failure = result ? "" : describe_failure(result.error());
  slot.running_since.reset();
  slot.finished = Clock::now();
  wake_waiters();
  if (!(was_clean && result && slot.problems.empty()) && !context_.node.state().closing()) list(false);
}

void Monitor::wake_waiters() {
  for (auto* const waiter : waiters_) waiter->cancel();
}

boost::asio::awaitable<void> Monitor::await_checks(Clock::time_point deadline) {
  const auto is_awaited = [](const Slot& slot) {
    return slot.running_since && Clock::now() < *slot.running_since + kCheckWait;
  };
  boost::asio::steady_timer timer(context_.node.runtime().io(0));
  const auto forget = [this](boost::asio::steady_timer* waiter) { waiters_.erase(waiter); };
  const std::unique_ptr<boost::asio::steady_timer, decltype(forget)> registration(&timer, forget);
  waiters_.insert(&timer);
  while (Clock::now() < deadline && std::ranges::any_of(slots_, is_awaited)) {
    boost::system::error_code ignored;
    timer.expires_at(deadline);
    co_await timer.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
  }
}

std::vector<Problem> Monitor::list(bool requested) {
  const auto now = Clock::now();
  Findings findings;
  check_redundancy(context_, counts_, findings);
  check_drives(context_, peers_, findings);
  check_cluster_metadata(context_, peers_, findings);
  const bool led = has_leader(context_.node);
  std::vector<Problem> problems;
  for (const Slot& slot : slots_) {
    problems.insert(problems.end(), slot.problems.begin(), slot.problems.end());
    if (slot.check->reads_metadata && !led) continue;  // `metadata_no_leader` says so for all of them.
    const bool outdated = !slot.finished || (requested && now > *slot.finished + kResultAgeMax);
    const bool late = slot.running_since && (outdated || now > *slot.running_since + kCheckTimeout);
    if (slot.failure.empty() && !late) continue;
    findings.add("check_failed", std::string(slot.check->name),
                 fmt::format("Cannot check the {}{}: {}", slot.check->name,
                             slot.check->scope == Scope::node ? context_.on_node() : "",
                             slot.failure.empty() ? "no response in time" : slot.failure));
  }
  derived_ = findings.take(derived_);
  problems.insert(problems.end(), derived_.begin(), derived_.end());
  std::ranges::stable_sort(problems, is_listed_before);
  if (Cluster* const cluster = context_.node.cluster()) {
    cluster->heartbeats().set_report({report_drives(context_.node), problems});
    peers_.merge_into(problems, cluster->own());
    std::ranges::stable_sort(problems, is_listed_before);
  }
  for (std::size_t row = 0; row < gauges_.size(); ++row) {
    gauges_[row]->set(std::ranges::count(problems, kCodes[row].name, &Problem::code));
  }
  return problems;
}

void Monitor::describe(boost::json::object& status) {
  const std::vector<Problem> problems = list(true);
  const auto map = context_.node.services().volumes.map();
  Circumstances circumstances{.unreadable_objects_can_return = counts_ && counts_->unreadable > counts_->lost};
  if (const Cluster* const cluster = context_.node.cluster()) {
    circumstances.own_node = node_subject(cluster->own());
    circumstances.reaches_majority = reaches_majority(context_.node.services().metadata_node, problems);
  }
  for (const auto& [index, drive] : map->drives) {
    circumstances.node_of_drive[std::to_string(drive_number(index))] = node_subject(node_of(drive.domain));
  }
  status["problems"] = explain(problems, circumstances);
  for (auto& each : status.at("drives").as_array()) {
    auto& row = each.as_object();
    const auto number = row.at("drive").to_number<std::uint64_t>();
    const auto entry = map->drives.find(drive_index(number));
    if (entry == map->drives.end()) continue;
    const DescribedDrive drive = describe_drive(context_, peers_, entry->second);
    if (row.at("path").as_string().empty()) row["path"] = drive.path;
    if (!drive.why.empty()) row["why"] = drive.why;
    if (const Problem* const out = find_problem(problems, "drive_out", std::to_string(number))) {
      row["out_since"] = rfc3339(out->since_ms);
    }
  }
}

std::optional<Problem> Monitor::find_own(Code code) const {
  for (const Slot& slot : slots_) {
    const auto found = std::ranges::find(slot.problems, code.row().name, &Problem::code);
    if (found != slot.problems.end()) return *found;
  }
  return std::nullopt;
}

std::string Monitor::message_of(Code code, std::string_view subject) {
  const std::vector<Problem> problems = list(true);
  const Problem* const problem = find_problem(problems, code, subject);
  return problem == nullptr ? "" : problem->message;
}

}  // namespace firn::server::health
