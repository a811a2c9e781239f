#include "file_walk.h"

#include <fmt/format.h>

#include <unordered_set>

namespace firn::iceberg {
namespace {

/// Engines merge manifests at about a hundred. These bound the memory for one list.
constexpr std::size_t kManifestsPerListMax = 200'000;
constexpr std::size_t kKeyBytesPerListMax = 32 << 20;
constexpr std::size_t kAddedDataMax = 50'000;

Task<> append(std::vector<NamedFile>& all, std::size_t& key_bytes, std::vector<NamedFile> batch) {
  for (const NamedFile& file : batch) key_bytes += file.key.size();
  if (key_bytes > kKeyBytesPerListMax) {
    co_return client_error(Errc::invalid_argument,
                           fmt::format("The keys in a manifest list exceed {} MiB.", kKeyBytesPerListMax >> 20));
  }
  if (all.size() + batch.size() > kManifestsPerListMax) {
    co_return client_error(Errc::invalid_argument,
                           fmt::format("A manifest list names more than {} manifests.", kManifestsPerListMax));
  }
  all.insert(all.end(), std::make_move_iterator(batch.begin()), std::make_move_iterator(batch.end()));
  co_return Unit{};
}

std::unordered_set<std::string_view> all_root_paths(const TableRoots& roots) {
  std::unordered_set<std::string_view> paths(roots.statistics.begin(), roots.statistics.end());
  for (const SnapshotFiles& snapshot : roots.snapshots) {
    paths.insert(snapshot.manifest_list);
    paths.insert(snapshot.manifests.begin(), snapshot.manifests.end());
  }
  return paths;
}

}  // namespace

FileWalk::FileWalk(const WarehouseFiles& files, Sink sink, Options options)
    : files_(files), sink_(std::move(sink)), options_(std::move(options)) {}

Result<> FileWalk::tolerate(Error failure) {
  if (!options_.tolerate_damage || !is_damage(failure)) return failure;
  if (!damage_) damage_ = std::move(failure);
  return Unit{};
}

Task<SnapshotManifests> manifests_of(const WarehouseFiles& files, const SnapshotFiles& snapshot) {
  SnapshotManifests manifests;
  for (const std::string& path : snapshot.manifests) {
    if (const auto key = files.key_of(path)) manifests.files.push_back({std::string(*key)});
  }
  const auto list = files.key_of(snapshot.manifest_list);
  if (!list || snapshot.encrypted) co_return manifests;
  const std::string key(*list);
  std::size_t key_bytes = 0;
  const WarehouseFiles::Batch collect = std::bind_front(append, std::ref(manifests.files), std::ref(key_bytes));
  CO_TRY_LET(manifests.list_order, co_await files.read(WarehouseFiles::Kind::manifest_list, key, collect));
  co_return manifests;
}

Task<> FileWalk::exclude_manifests(const SnapshotFiles& snapshot) {
  const auto manifests = co_await manifests_of(files_, snapshot);
  if (!manifests) co_return is_damage(manifests.error()) ? Result<>() : manifests.error();
  for (const NamedFile& manifest : manifests->files) {
    if (!manifest.encrypted) manifests_.insert(manifest.key);
  }
  co_return Unit{};
}

Task<> FileWalk::visit(const SnapshotFiles& snapshot) {
  const auto list = files_.key_of(snapshot.manifest_list);
  if (list && !snapshot.encrypted && !lists_.insert(*list)) co_return Unit{};
  if (list && options_.may_read) CO_TRY(co_await options_.may_read(*list));
  auto manifests = co_await manifests_of(files_, snapshot);
  if (!manifests) {
    CO_TRY(tolerate(manifests.error()));
    manifests = SnapshotManifests{};
  }
  for (const NamedFile& manifest : manifests->files) {
    if (manifest.encrypted || manifests_.insert(manifest.key)) CO_TRY(co_await visit_manifest(manifest));
  }
  if (list) CO_TRY(co_await report(std::string(*list), manifests->list_order));
  co_return Unit{};
}

Task<> FileWalk::visit_manifest(const NamedFile& manifest) {
  if (options_.may_read) CO_TRY(co_await options_.may_read(manifest.key));
  std::optional<VersionOrder> order;
  if (!manifest.encrypted) {
    const WarehouseFiles::Batch forward = std::bind_front(&FileWalk::report_all, this);
    const auto read = co_await files_.read(Kind::manifest, manifest.key, forward);
    if (!read) CO_TRY(tolerate(read.error()));
    if (read) order = *read;
  }
  co_return co_await report(manifest.key, order);
}

Task<> FileWalk::visit_path(std::string_view path) {
  const auto key = files_.key_of(path);
  if (!key) co_return Unit{};
  if (options_.may_read) CO_TRY(co_await options_.may_read(*key));
  co_return co_await report(std::string(*key), std::nullopt);
}

Task<> FileWalk::visit_all(const TableRoots& roots) {
  // The newest snapshots come first, so that a registered table's current files are the first to be pinned.
  for (auto snapshot = roots.snapshots.rbegin(); snapshot != roots.snapshots.rend(); ++snapshot) {
    CO_TRY(co_await visit(*snapshot));
  }
  for (const std::string& path : roots.statistics) CO_TRY(co_await visit_path(path));
  co_return Unit{};
}

Task<> FileWalk::report(std::string key, std::optional<VersionOrder> order) {
  std::vector<metadata::PinnedFile> files;
  files.push_back({std::move(key), order});
  return sink_(std::move(files));
}

Task<> FileWalk::report_all(std::vector<NamedFile> files) {
  std::vector<metadata::PinnedFile> pinned;
  for (NamedFile& file : files) {
    if (options_.may_read) CO_TRY(co_await options_.may_read(file.key));
    saw_position_deletes_ = saw_position_deletes_ || file.adds_position_deletes;
    saw_backdated_data_ = saw_backdated_data_ || (file.adds_data && file.sequence_number > 0);
    std::set<std::string>* const added = options_.added_data;
    if (added && file.adds_data && added->size() < kAddedDataMax) added->insert(file.key);
    pinned.push_back({std::move(file.key)});
  }
  co_return co_await sink_(std::move(pinned));
}

bool removes_roots(const TableRoots& before, const TableRoots& after) {
  const auto kept = all_root_paths(after);
  return std::ranges::any_of(all_root_paths(before), [&](std::string_view path) { return !kept.contains(path); });
}

}  // namespace firn::iceberg
