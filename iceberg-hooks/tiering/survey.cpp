#include "survey.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/pin_owners.h"
#include "firn/iceberg/table_files.h"
#include "firn/iceberg/table_rights.h"
#include "firn/objects/store.h"

namespace firn::iceberg::tiering {
namespace {

/// As for compaction. The sets then take about 100 MiB.
constexpr std::size_t kFilesMax = 2'000'000;
/// For each list: about 15 MiB.
constexpr std::size_t kMovesMax = 50'000;
/// A file stays if its snapshot expires within so many days.
constexpr int kExpiryHorizonDays = 7;

/// A collision of two paths leaves one file where it is.
std::size_t hash_of(std::string_view text) { return std::hash<std::string_view>()(text); }

Move move_of(const std::string& key, const metadata::TableFile& file) {
  return {
      .version = {.key = key, .version = file.version, .order = file.order, .changed = file.changed, .latest = true},
      .size_bytes = file.size_bytes,
      .from_tier = !file.tier.empty()};
}

void count(FileTotals& totals, const metadata::TableFile& file) {
  ++totals.files;
  totals.bytes += file.size_bytes;
}

}  // namespace

Survey::Survey(const TableJob& job, const TieringOptions& options, const TransitionRules& rules, Findings& findings)
    : job_(job), options_(options), rules_(rules), findings_(findings) {}

void Survey::begin(const TableMetadata& table, bool scanning) {
  location_ = table.location();
  now_ = job_.clock.now_unix_ms();
  scanning_ = scanning;
  source_ = {};
  if (options_.cold_partitions) periods_.emplace(table);
}

Task<> Survey::scan(const TableVersion& version, const TieringState::Departures& departures) {
  const TableMetadata& table = *version.metadata;
  begin(table, true);
  std::vector<AgedSnapshot> snapshots;
  std::set<std::int64_t> expiring;
  const std::function<Result<>()> prepare = [&] {
    snapshots = snapshots_by_recency(table, departures);
    const UnixMs horizon = now_ + kExpiryHorizonDays * options_.day.count();
    if (options_.expiry) expiring = snapshots_expiring(table, *options_.expiry, horizon);
    return Unit{};
  };
  CO_TRY(co_await run_charged(job_, prepare));
  keep_local(version.metadata_location);
  for (const std::string& path : table.previous_metadata_files()) keep_local(path);
  for (const std::string& path : table.statistics_files()) keep_local(path);
  // The first snapshot that reaches a file decides its age.
  for (std::size_t i = 0; i < snapshots.size(); ++i) {
    job_.control.set_progress(i, snapshots.size(), "snapshots");
    if (source_.in_head() && snapshots[i].left_ms != kNever) std::ranges::sort(local_head_files_);
    source_ = {snapshots[i].left_ms, expiring.contains(snapshots[i].files.id)};
    CO_TRY(co_await visit(snapshots[i].files));
  }
  co_return co_await check_local_files();
}

Task<> Survey::follow(const TableVersion& version, std::span<const std::int64_t> former_heads) {
  const TableMetadata& table = *version.metadata;
  begin(table, false);
  const std::vector<std::int64_t> heads = branch_heads(table);
  const auto is_former = [&](const SnapshotFiles& each) { return std::ranges::binary_search(former_heads, each.id); };
  std::vector<SnapshotFiles> snapshots = table.snapshots();
  std::erase_if(snapshots, [&](const SnapshotFiles& each) {
    return !is_former(each) && !std::ranges::binary_search(heads, each.id);
  });
  if (std::ranges::all_of(snapshots, is_former)) co_return Unit{};
  for (const SnapshotFiles& snapshot : snapshots) {
    if (!is_former(snapshot)) continue;
    const auto manifests = co_await read_manifest_list(job_, snapshot, Projection::scalars);
    if (!manifests && manifests.code() != Errc::unprocessable) co_return manifests.error();
    if (!manifests) continue;
    for (const ManifestFile& manifest : *manifests) head_manifests_.insert(hash_of(manifest.path));
  }
  for (const SnapshotFiles& snapshot : snapshots) {
    if (!is_former(snapshot)) CO_TRY(co_await visit(snapshot));
  }
  co_return co_await check_local_files();
}

bool Survey::is_followed(std::string_view key) const { return followed_files_.contains(hash_of(key)); }

Result<> Survey::tolerate(const Error& failure) {
  if (failure.code != Errc::unprocessable) return failure;
  if (source_.in_head()) findings_.obstacle = failure.message;
  ++findings_.skipped["unreadable manifest"];
  return Unit{};
}

Task<> Survey::visit(const SnapshotFiles& snapshot) {
  CO_TRY(co_await job_.control.checkpoint());
  const auto manifests = co_await read_manifest_list(job_, snapshot, Projection::scalars);
  std::vector<std::string_view> paths{snapshot.manifest_list};
  for (std::size_t i = 0; manifests && i < manifests->size(); ++i) paths.emplace_back((*manifests)[i].path);
  const Result<> own = co_await check_own_files(job_, location_, std::move(paths));
  if (!own) co_return tolerate(own.error());
  keep_local(snapshot.manifest_list);
  if (!manifests) co_return tolerate(manifests.error());
  const Projection projection = source_.in_head() && periods_ ? Projection::all : Projection::scalars;
  for (const ManifestFile& manifest : *manifests) {
    const std::size_t hash = hash_of(manifest.path);
    auto& visited = source_.in_head() ? head_manifests_ : history_manifests_;
    if (head_manifests_.contains(hash) || !visited.insert(hash).second) continue;
    keep_local(manifest.path);
    const std::function<Task<>(std::vector<ManifestEntry>)> batch =
        std::bind_front(&Survey::visit_entries, this, manifest.partition_spec_id);
    const auto read = co_await read_manifest(job_, manifest, projection, batch);
    if (!read) CO_TRY(tolerate(read.error()));
  }
  if (local_keys_.size() >= metadata::kPinFilesMax) CO_TRY(co_await check_local_files());
  co_return Unit{};
}

Task<> Survey::visit_entries(std::int32_t spec_id, std::vector<ManifestEntry> entries) {
  CO_TRY(co_await job_.control.checkpoint());
  auto& seen = scanning_ ? scanned_files_ : followed_files_;
  if (seen.size() > kFilesMax)
    co_return client_error(Errc::entity_too_large, "The table has more than 2 million files.");
  CO_TRY(co_await check_own_entries(job_, location_, entries));
  DataKeys batch;
  for (const ManifestEntry& entry : entries) {
    const auto key = key_of(job_, entry.file.path);
    if (!entry.live() || !key || !seen.insert(hash_of(*key)).second) continue;
    if (entry.file.content != FileContent::data) {
      local_keys_.emplace_back(*key);
      continue;
    }
    batch.keys.emplace_back(*key);
    const auto end = periods_ ? periods_->end_of(spec_id, entry.file.partition) : std::nullopt;
    batch.cold_from.push_back(end ? std::optional(*end + options_.cold_partitions.value().after.count())
                                  : std::nullopt);
  }
  if (local_keys_.size() >= metadata::kPinFilesMax) CO_TRY(co_await check_local_files());
  co_return co_await check_data_files(batch);
}

void Survey::keep_local(std::string_view path) {
  if (const auto key = key_of(job_, path)) local_keys_.emplace_back(*key);
}

Task<> Survey::check_local_files() {
  const std::vector<std::string> keys = std::exchange(local_keys_, {});
  CO_TRY_LET(const TableFiles files, co_await find_files(job_, keys));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto& file = files[i];
    if (file && !file->tier.empty()) add(findings_.recalls, move_of(keys[i], *file));
  }
  co_return Unit{};
}

Task<> Survey::check_data_files(const DataKeys& batch) {
  CO_TRY_LET(const TableFiles files, co_await find_files(job_, batch.keys));
  std::vector<std::string> due_keys, tiers;
  for (std::size_t i = 0; i < files.size(); ++i) {
    const auto& file = files[i];
    if (!file) continue;
    const std::string& key = batch.keys[i];
    if (scanning_) count(findings_.data, *file);
    if (scanning_ && !file->tier.empty()) count(findings_.tiered, *file);
    std::string tier =
        source_.in_head() ? place_head_file(key, *file, batch.cold_from[i]) : place_history_file(key, *file);
    if (!scanning_ || tier.empty() || tier == file->tier) continue;
    due_keys.push_back(key);
    tiers.push_back(std::move(tier));
  }
  if (!due_keys.empty()) CO_TRY(co_await add_transitions(due_keys, std::move(tiers)));
  co_return Unit{};
}

std::string Survey::place_head_file(const std::string& key, const metadata::TableFile& file,
                                    std::optional<UnixMs> cold_from) {
  // Late data stays for a day, so that compaction can merge it first.
  if (cold_from && file.tier.empty()) cold_from = std::max(*cold_from, file.modified_ms + options_.day.count());
  if (cold_from && *cold_from <= now_ && file.size_bytes != 0) return options_.cold_partitions.value().tier;
  if (cold_from && *cold_from > now_) findings_.next_ms = std::min(findings_.next_ms, *cold_from);
  if (file.tier.empty()) {
    if (scanning_) local_head_files_.push_back(file.order);
    return {};
  }
  Move recall = move_of(key, file);
  recall.is_data = recall.in_head = true;
  add(findings_.recalls, std::move(recall));
  return {};
}

std::string Survey::place_history_file(const std::string& key, const metadata::TableFile& file) {
  if (!findings_.obstacle.empty()) return {};
  Placement placement = rules_.place(key, file, source_.left_ms, now_);
  findings_.next_ms = std::min(findings_.next_ms, placement.next_ms);
  if (!source_.expires_soon || placement.tier.empty()) return std::move(placement.tier);
  if (placement.tier != file.tier) ++findings_.skipped["its snapshot expires soon"];
  return {};
}

Task<> Survey::add_transitions(const std::vector<std::string>& keys, std::vector<std::string> tiers) {
  const metadata::GetPins pins{job_.bucket.id, keys};
  CO_TRY_LET(const std::vector<bool> shared, co_await find_pinned(job_.store.metadata(), pins, job_.table.id()));
  CO_TRY_LET(const TableFiles files, co_await find_files(job_, keys, !source_.in_head()));
  const auto stays = [this](const VersionOrder& order) { return std::ranges::binary_search(local_head_files_, order); };
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto& file = files[i];
    if (!file) continue;
    if (shared[i]) {
      ++findings_.skipped["also in another table"];
      findings_.next_ms = std::min(findings_.next_ms, now_ + options_.day.count());
    } else if (std::ranges::any_of(file->sharers, stays)) {
      ++findings_.skipped["shares its bytes with a stitched file"];
    } else {
      Move move = move_of(keys[i], *file);
      move.tier = std::move(tiers[i]);
      move.is_data = true;
      move.in_head = source_.in_head();
      add(findings_.transitions, std::move(move));
    }
  }
  co_return Unit{};
}

void Survey::add(std::vector<Move>& list, Move move) {
  if (list.size() < kMovesMax) {
    list.push_back(std::move(move));
  } else {
    findings_.truncated = true;
  }
}

}  // namespace firn::iceberg::tiering
