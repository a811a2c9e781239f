#include "stale_deletes.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>
#include <unordered_map>
#include <utility>

#include "file_walk.h"
#include "firn/iceberg/json_shape.h"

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

std::size_t hash_of(std::string_view key) { return std::hash<std::string_view>()(key); }

/// The snapshots of a table, by ancestry.
class History {
 public:
  explicit History(const TableMetadata& table) {
    const json::array& described = items(table.json(), "snapshots");
    std::vector<SnapshotFiles> snapshots = table.snapshots();
    for (std::size_t i = 0; i < snapshots.size(); ++i) {
      const bool replaces = optional_text(child(described[i].as_object(), "summary"), "operation") == "replace";
      const std::int64_t id = snapshots[i].id;
      nodes_[id] = {std::move(snapshots[i]), replaces};
    }
  }

  /// Newest first. None for a snapshot that is a `replace` itself: it may carry deletes that apply to nothing.
  std::vector<const SnapshotFiles*> replaces_before(std::int64_t id) const {
    std::vector<const SnapshotFiles*> found;
    auto node = nodes_.find(id);
    if (node == nodes_.end() || node->second.replaces) return found;
    for (std::size_t steps = 0; steps < nodes_.size() && found.size() < kReplacesMax; ++steps) {
      const auto parent = node->second.files.parent_id;
      node = parent ? nodes_.find(*parent) : nodes_.end();
      if (node == nodes_.end()) break;
      if (node->second.replaces) found.push_back(&node->second.files);
    }
    return found;
  }

 private:
  struct Node {
    SnapshotFiles files;
    bool replaces = false;
  };
  std::unordered_map<std::int64_t, Node> nodes_;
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

/// Those of `targets` that one of the snapshots removed.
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

Task<> check_snapshot(const WarehouseFiles& files, const SnapshotFiles& snapshot,
                      const std::vector<const SnapshotFiles*>& replaces) {
  CO_TRY_LET(const SnapshotManifests manifests, co_await manifests_of(files, snapshot));
  if (std::ranges::any_of(manifests.files, &NamedFile::encrypted)) co_return Unit{};
  Keys targets;
  const WarehouseFiles::Batch insert = std::bind_front(insert_keys, std::ref(targets));
  for (const NamedFile& manifest : manifests.files) {
    if (manifest.lists_data || manifest.added_snapshot_id != snapshot.id) continue;
    CO_TRY(co_await files.read(Kind::delete_targets, manifest.key, insert));
  }
  if (targets.empty()) co_return Unit{};
  CO_TRY_LET(Keys stale, co_await select_removed(files, targets, replaces));
  // A file may have been added again, and hashes may collide.
  const WarehouseFiles::Batch erase = std::bind_front(erase_keys, std::ref(stale));
  for (const NamedFile& manifest : manifests.files) {
    if (manifest.lists_data && !stale.empty()) CO_TRY(co_await files.read(Kind::manifest, manifest.key, erase));
  }
  if (stale.empty()) co_return Unit{};
  co_return client_error(Errc::commit_conflict,
                         fmt::format("Cannot commit deletes for the data file {}: a compaction has replaced it. "
                                     "Plan the deletes again on the current snapshot.",
                                     *stale.begin()));
}

}  // namespace

Task<> reject_stale_deletes(const WarehouseFiles& files, const TableMetadata& table,
                            const std::vector<SnapshotFiles>& added) {
  const std::function<Result<History>()> index = [&table] { return History(table); };
  CO_TRY_LET(const History history, co_await run_blocking(files.context().runtime, index));
  for (const SnapshotFiles& snapshot : std::span(added).last(std::min(added.size(), kSnapshotsMax))) {
    const std::vector<const SnapshotFiles*> replaces = history.replaces_before(snapshot.id);
    if (replaces.empty()) continue;
    const Result<> checked = co_await check_snapshot(files, snapshot, replaces);
    if (!checked && !is_damage(checked.error())) co_return checked;
  }
  co_return Unit{};
}

}  // namespace firn::iceberg
