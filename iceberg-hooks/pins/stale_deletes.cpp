#include "stale_deletes.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <utility>

#include "file_walk.h"
#include "firn/base/numbers.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"
#include "firn/metadata/table_claims.h"

namespace firn::iceberg {
namespace {

using Kind = WarehouseFiles::Kind;
using Keys = std::set<std::string>;
using Hashes = std::vector<std::size_t>;

/// These bound the work and memory of one commit. The removed files take a quarter of the cache.
constexpr std::size_t kReplacesMax = 1024;
constexpr std::size_t kRemovedFilesMax = 500'000;
constexpr std::size_t kTargetsMax = 50'000;
constexpr std::size_t kSnapshotsMax = 100;
/// These compactions are consulted whatever the age of the added files, since clocks differ.
constexpr std::size_t kRecentCompactions = 4;

std::size_t hash_of(std::string_view key) { return std::hash<std::string_view>()(key); }

/// The snapshots of a table, by ancestry. Most commits build one, so it copies only from the few that rewrite files.
/// The table must outlive it.
class History {
 public:
  explicit History(const TableMetadata& table) {
    const HistoryList& snapshots = table.history().snapshots;
    nodes_.reserve(snapshots.size());
    for (const HistoryItem& each : snapshots) {
      const json::object& snapshot = each.as_object();
      Node& node = nodes_[each.snapshot_id()];
      node = {&snapshot, each.parent_id()};
      if (each.is_append()) continue;
      const json::object& summary = child(snapshot, "summary");
      const bool replaces = optional_text(summary, "operation") == "replace";
      const auto converted = parse_number<std::int64_t>(optional_text(summary, kConvertedSequenceKey).value_or(""));
      if (!replaces && !converted) continue;
      node.rewrite = std::make_unique<Rewrite>(
          Rewrite{files_of_snapshot(snapshot), replaces, summary.contains("firn.job"), converted.value_or(0)});
    }
  }

  /// Newest first. None for a snapshot that is a `replace` itself: it may carry deletes that apply to nothing.
  std::vector<const SnapshotFiles*> replaces_before(std::int64_t id) const {
    if (!nodes_.contains(id) || is_replace(id)) return {};
    return select_rewrites(id, kReplacesMax, [](const Rewrite& each) { return each.replaces; });
  }

  bool is_foreign_compaction(std::int64_t id) const { return is_replace(id) && !nodes_.at(id).rewrite->by_firn; }

  /// The ancestors that have converted an equality delete with a higher sequence number.
  std::vector<const SnapshotFiles*> conversions_after(std::int64_t id, std::int64_t sequence_number) const {
    return select_rewrites(id, nodes_.size(), [=](const Rewrite& each) { return each.converted > sequence_number; });
  }

  /// The snapshots in `replaces_before` that Firn committed.
  std::vector<const SnapshotFiles*> compactions_before(std::int64_t id) const {
    std::vector<const SnapshotFiles*> found = replaces_before(id);
    std::erase_if(found, [this](const SnapshotFiles* replace) { return is_foreign_compaction(replace->id); });
    return found;
  }

  bool is_replace(std::int64_t id) const {
    return nodes_.contains(id) && nodes_.at(id).rewrite && nodes_.at(id).rewrite->replaces;
  }

  /// If ancestors of the last day have expired, its writer may be unaware of a compaction that has expired too.
  /// Returns the sequence number of the oldest ancestor that remains.
  std::optional<std::int64_t> recent_cut_before(std::int64_t id) const {
    constexpr UnixMs kStatementMaxMs = 24 * 3600 * 1000;
    const Node* oldest = nullptr;
    visit_ancestors(id, [&](const Node& node) { return oldest = &node, true; });
    if (oldest == nullptr || !oldest->parent_id) return std::nullopt;
    if (original_time(*oldest->snapshot) <= time_of(id) - kStatementMaxMs) return std::nullopt;
    return optional_number(*oldest->snapshot, "sequence-number").value_or(0);
  }

  SnapshotFiles files_of(std::int64_t id) const { return files_of_snapshot(*nodes_.at(id).snapshot); }
  /// By Firn's clock, because it is compared with the times of objects.
  UnixMs time_of(std::int64_t id) const { return original_time(*nodes_.at(id).snapshot); }

 private:
  /// A `replace`, or a conversion of equality deletes, which may have another operation.
  struct Rewrite {
    SnapshotFiles files;
    bool replaces = false, by_firn = false;
    std::int64_t converted = 0;
  };
  struct Node {
    const json::object* snapshot = nullptr;
    std::optional<std::int64_t> parent_id;
    std::unique_ptr<Rewrite> rewrite = {};
  };

  /// Newest first, while `visit` returns true.
  template <class Visit>
  void visit_ancestors(std::int64_t id, const Visit& visit) const {
    auto node = nodes_.find(id);
    for (std::size_t steps = 0; steps < nodes_.size() && node->second.parent_id; ++steps) {
      node = nodes_.find(*node->second.parent_id);
      if (node == nodes_.end() || !visit(node->second)) return;
    }
  }

  template <class Selects>
  std::vector<const SnapshotFiles*> select_rewrites(std::int64_t id, std::size_t most, const Selects& selects) const {
    std::vector<const SnapshotFiles*> found;
    visit_ancestors(id, [&](const Node& node) {
      if (node.rewrite && selects(*node.rewrite)) found.push_back(&node.rewrite->files);
      return found.size() < most;
    });
    return found;
  }

  boost::unordered_flat_map<std::int64_t, Node> nodes_;
};

Task<> insert_keys(Keys& keys, std::vector<NamedFile> batch) {
  for (NamedFile& file : batch) {
    if (keys.size() < kTargetsMax) keys.insert(std::move(file.key));
  }
  co_return Unit{};
}

Task<> erase_keys(Keys& keys, std::vector<NamedFile> batch) {
  for (const NamedFile& file : batch) keys.erase(file.key);
  co_return Unit{};
}

Task<> append_hashes(Hashes& hashes, std::vector<NamedFile> batch) {
  for (const NamedFile& file : batch) {
    if (hashes.size() < kRemovedFilesMax) hashes.push_back(hash_of(file.key));
  }
  co_return Unit{};
}

Task<RemovalCache::Hashes> removed_by(const WarehouseFiles& files, const SnapshotFiles& replace) {
  std::string name = fmt::format("{} {}", replace.id, replace.manifest_list);
  if (auto cached = files.context().removals.find(name)) co_return cached;
  CO_TRY_LET(const SnapshotManifests manifests, co_await manifests_of(files, replace));
  Hashes hashes;
  const WarehouseFiles::Batch append = std::bind_front(append_hashes, std::ref(hashes));
  for (const NamedFile& manifest : manifests.files) {
    if (manifest.encrypted || !manifest.lists_data || !manifest.has_deleted_entries) continue;
    if (manifest.added_snapshot_id == replace.id)
      CO_TRY(co_await files.read(Kind::removed_files, manifest.key, append));
  }
  const std::function<Result<>()> sort = [&] { return std::ranges::sort(hashes), Unit{}; };
  CO_TRY(co_await run_blocking(files.context().runtime, sort));
  RemovalCache::Hashes shared = std::make_shared<const Hashes>(std::move(hashes));
  files.context().removals.insert(std::move(name), shared);
  co_return shared;
}

/// The `targets` that one of the snapshots removed.
Task<Keys> select_removed(const WarehouseFiles& files, const Keys& targets,
                          const std::vector<const SnapshotFiles*>& replaces) {
  std::vector<RemovalCache::Hashes> removals;
  for (std::size_t count = 0; removals.size() < replaces.size() && count < kRemovedFilesMax;) {
    CO_TRY_LET(RemovalCache::Hashes hashes, co_await removed_by(files, *replaces[removals.size()]));
    count += hashes->size();
    removals.push_back(std::move(hashes));
  }
  const std::function<Result<Keys>()> select = [&] {
    Keys removed;
    for (const std::string& key : targets) {
      const std::size_t hash = hash_of(key);
      const auto has_key = [hash](const auto& hashes) { return std::ranges::binary_search(*hashes, hash); };
      if (std::ranges::any_of(removals, has_key)) removed.insert(key);
    }
    return removed;
  };
  co_return co_await run_blocking(files.context().runtime, select);
}

/// The data files that a snapshot's new position deletes name.
Task<Keys> added_delete_targets(const WarehouseFiles& files, const SnapshotManifests& manifests, std::int64_t id) {
  Keys targets;
  const WarehouseFiles::Batch insert = std::bind_front(insert_keys, std::ref(targets));
  for (const NamedFile& manifest : manifests.files) {
    if (manifest.lists_data || manifest.added_snapshot_id != id) continue;
    CO_TRY(co_await files.read(Kind::delete_targets, manifest.key, insert));
  }
  co_return targets;
}

Task<> lower_to_stated(std::int64_t& lowest, std::vector<NamedFile> batch) {
  for (const NamedFile& file : batch) {
    if (file.adds_data && file.sequence_number > 0) lowest = std::min(lowest, *file.sequence_number);
  }
  co_return Unit{};
}

Task<> check_compaction(const WarehouseFiles& files, const History& history, const SnapshotFiles& snapshot) {
  CO_TRY_LET(const SnapshotManifests manifests, co_await manifests_of(files, snapshot));
  // Outputs have the sequence number of the snapshot from which their compaction began.
  std::int64_t start = std::numeric_limits<std::int64_t>::max();
  const WarehouseFiles::Batch lower = std::bind_front(lower_to_stated, std::ref(start));
  for (const NamedFile& manifest : manifests.files) {
    if (!manifest.lists_data || manifest.encrypted || manifest.added_snapshot_id != snapshot.id) continue;
    CO_TRY(co_await files.read(Kind::manifest, manifest.key, lower));
  }
  if (start < history.recent_cut_before(snapshot.id).value_or(0) - 1) {
    co_return client_error(Errc::commit_conflict,
                           "Cannot commit the compaction: snapshots that followed its start have expired. Compact "
                           "again from the current snapshot.");
  }
  const std::vector<const SnapshotFiles*> itself(1, &snapshot);
  for (const SnapshotFiles* conversion : history.conversions_after(snapshot.id, start)) {
    CO_TRY_LET(const SnapshotManifests converted, co_await manifests_of(files, *conversion));
    CO_TRY_LET(const Keys targets, co_await added_delete_targets(files, converted, conversion->id));
    CO_TRY_LET(const Keys missed, co_await select_removed(files, targets, itself));
    if (missed.empty() && targets.size() < kTargetsMax) continue;
    co_return client_error(Errc::commit_conflict,
                           "Cannot commit the compaction: equality deletes on its inputs were converted into position "
                           "deletes after it began. Compact again from the current snapshot.");
  }
  co_return Unit{};
}

Task<> erase_live(const WarehouseFiles& files, const SnapshotManifests& manifests, Keys& keys) {
  const WarehouseFiles::Batch erase = std::bind_front(erase_keys, std::ref(keys));
  for (const NamedFile& manifest : manifests.files) {
    if (manifest.lists_data && !keys.empty()) CO_TRY(co_await files.read(Kind::manifest, manifest.key, erase));
  }
  co_return Unit{};
}

Task<> check_snapshot(const WarehouseFiles& files, const History& history, const SnapshotFiles& snapshot) {
  const std::vector<const SnapshotFiles*> replaces = history.replaces_before(snapshot.id);
  const bool is_cut = !history.is_replace(snapshot.id) && history.recent_cut_before(snapshot.id);
  if (replaces.empty() && !is_cut) co_return Unit{};
  CO_TRY_LET(const SnapshotManifests manifests, co_await manifests_of(files, snapshot));
  if (std::ranges::any_of(manifests.files, &NamedFile::encrypted)) co_return Unit{};
  CO_TRY_LET(const Keys targets, co_await added_delete_targets(files, manifests, snapshot.id));
  if (targets.empty()) co_return Unit{};
  Keys stale = targets;
  if (!is_cut) {
    CO_TRY_LET(stale, co_await select_removed(files, targets, replaces));
  }
  // A file may have been added again, and hashes may collide.
  CO_TRY(co_await erase_live(files, manifests, stale));
  if (is_cut && !stale.empty()) {  // The commit may remove a file itself.
    const SnapshotFiles parent = history.files_of(*snapshot.parent_id);
    CO_TRY_LET(const SnapshotManifests before, co_await manifests_of(files, parent));
    CO_TRY(co_await erase_live(files, before, stale));
  }
  if (stale.empty()) co_return Unit{};
  co_return client_error(
      Errc::commit_conflict,
      fmt::format("Cannot commit deletes for the data file {}: {} it. "
                  "Plan the deletes again on the current snapshot.",
                  *stale.begin(), is_cut ? "another commit has removed" : "a compaction has replaced"));
}

/// When the oldest of the objects was written.
Task<UnixMs> oldest_write(const WarehouseFiles& files, const Keys& keys) {
  UnixMs oldest = std::numeric_limits<UnixMs>::max();
  for (auto key = keys.begin(); key != keys.end();) {
    metadata::GetTableFiles query{.bucket = files.bucket()};
    while (key != keys.end() && query.keys.size() < metadata::kPinFilesMax) query.keys.push_back(*key++);
    CO_TRY_LET(const auto found, co_await files.context().metadata().read(std::move(query), files.token()));
    for (const auto& file : found) {
      if (file) oldest = std::min(oldest, file->modified_ms);
    }
  }
  co_return oldest;
}

/// Finds a compacted file that a snapshot adds again, and whose rows an output of a compaction may still hold.
class RepeatSearch {
 public:
  explicit RepeatSearch(Keys compacted) : compacted_(std::move(compacted)) {}

  /// Empty if there is none.
  Task<std::string> run(const WarehouseFiles& files, const SnapshotFiles& snapshot) {
    CO_TRY_LET(const SnapshotManifests manifests, co_await manifests_of(files, snapshot));
    for (const NamedFile& manifest : manifests.files) {
      if (!manifest.lists_data || manifest.encrypted) continue;
      const WarehouseFiles::Batch note = std::bind_front(&RepeatSearch::add, this, manifest.partition_spec_id,
                                                         manifest.added_snapshot_id == snapshot.id);
      CO_TRY(co_await files.read(Kind::partitions, manifest.key, note));
    }
    for (const auto& [place, key] : repeats_) {
      // Partitions of different specs may overlap.
      const bool other_spec = output_specs_.size() > output_specs_.count(place.first);
      if (other_spec || outputs_.contains(place)) co_return key;
    }
    co_return std::string();
  }

 private:
  /// A spec id and a hash of the partition values.
  using Place = std::pair<std::int32_t, std::size_t>;

  Task<> add(std::int32_t spec_id, bool is_new, std::vector<NamedFile> batch) {
    for (const NamedFile& file : batch) {
      Place place{spec_id, 0};
      for (const PartitionValue& value : file.partition)
        place.second = 31 * place.second + std::hash<PartitionValue>()(value);
      if (is_new && file.adds_data && compacted_.contains(file.key)) {
        repeats_.try_emplace(place, file.key);
      } else if (std::string_view(file.key).substr(file.key.rfind('/') + 1).starts_with("firn-")) {
        outputs_.insert(place);
        output_specs_.insert(spec_id);
      }
    }
    co_return Unit{};
  }

  Keys compacted_;
  std::map<Place, std::string> repeats_;
  std::set<Place> outputs_;
  std::set<std::int32_t> output_specs_;
};

Task<std::string> find_repeat(const WarehouseFiles& files, const History& history, const SnapshotFiles& snapshot,
                              const Keys& added_data) {
  std::vector<const SnapshotFiles*> compactions = history.compactions_before(snapshot.id);
  if (compactions.empty()) co_return std::string();
  if (compactions.size() > kRecentCompactions) {
    // An ordinary append has new files, and must not pay for the table's whole history.
    CO_TRY_LET(const UnixMs oldest, co_await oldest_write(files, added_data));
    while (compactions.size() > kRecentCompactions && history.time_of(compactions.back()->id) < oldest)
      compactions.pop_back();
  }
  CO_TRY_LET(Keys compacted, co_await select_removed(files, added_data, compactions));
  if (compacted.empty()) co_return std::string();
  RepeatSearch search(std::move(compacted));
  co_return co_await search.run(files, snapshot);
}

}  // namespace

Task<> reject_compacted_files(const WarehouseFiles& files, const TableMetadata& table,
                              const std::vector<SnapshotFiles>& added, const Keys& added_data) {
  const std::function<Result<History>()> index = [&table] { return History(table); };
  CO_TRY_LET(const History history, co_await run_blocking(files.context().runtime, index));
  for (const SnapshotFiles& snapshot : std::span(added).last(std::min(added.size(), kSnapshotsMax))) {
    const Result<std::string> repeat = co_await find_repeat(files, history, snapshot, added_data);
    if (!repeat && !is_damage(repeat.error())) co_return repeat.error();
    if (!repeat || repeat->empty()) continue;
    co_return client_error(Errc::invalid_argument,
                           fmt::format("Cannot add the data file {}: the table already had it, and a compaction has "
                                       "copied its rows. To add the rows again, copy the file to a new key.",
                                       *repeat));
  }
  co_return Unit{};
}

Task<> reject_stale_compactions(const WarehouseFiles& files, const TableMetadata& table,
                                const std::vector<SnapshotFiles>& added) {
  const std::function<Result<History>()> index = [&table] { return History(table); };
  CO_TRY_LET(const History history, co_await run_blocking(files.context().runtime, index));
  for (const SnapshotFiles& snapshot : added) {
    if (!history.is_foreign_compaction(snapshot.id)) continue;
    if (history.conversions_after(snapshot.id, 0).empty() && !history.recent_cut_before(snapshot.id)) continue;
    const Result<> checked = co_await check_compaction(files, history, snapshot);
    if (!checked && !is_damage(checked.error())) co_return checked;
  }
  co_return Unit{};
}

Task<> reject_stale_deletes(const WarehouseFiles& files, const TableMetadata& table,
                            const std::vector<SnapshotFiles>& added) {
  const std::function<Result<History>()> index = [&table] { return History(table); };
  CO_TRY_LET(const History history, co_await run_blocking(files.context().runtime, index));
  for (const SnapshotFiles& snapshot : std::span(added).last(std::min(added.size(), kSnapshotsMax))) {
    const Result<> checked = co_await check_snapshot(files, history, snapshot);
    if (!checked && !is_damage(checked.error())) co_return checked;
  }
  co_return Unit{};
}

}  // namespace firn::iceberg
