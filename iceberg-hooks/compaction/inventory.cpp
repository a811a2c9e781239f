#include "inventory.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <unordered_set>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/compaction.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"
#include "firn/iceberg/table_files.h"
#include "firn/iceberg/table_rights.h"
#include "node_cache.h"
#include "ordering.h"

namespace firn::iceberg::compaction {
namespace {

/// About 500 MB of memory.
constexpr std::size_t kLiveFilesMax = 2'000'000;
constexpr std::size_t kKeptEntryBytesMax = 32 << 20;
constexpr std::size_t kReferencesPerTask = 64;
constexpr std::size_t kReferenceFailuresMax = 50;
constexpr std::int64_t kBytesPerCheckpoint = 1 << 20;
/// So few entries take less time than a switch of threads.
constexpr std::size_t kInlineEntriesMax = 16;

/// Lets a run after one commit read one manifest. The initial size holds about 300,000 files.
NodeCache<ManifestIndex>& shared_indexes() {
  static NodeCache<ManifestIndex> cache(48 << 20);
  return cache;
}

std::string shared_key_of(const TableMetadata& table, std::string_view key) {
  return fmt::format("{}{}\n{}", table.uuid(), table.location(), key);
}

std::size_t estimate_bytes(const ManifestEntry& entry) {
  const DataFile& file = entry.file;
  std::size_t bytes = sizeof entry + file.path.size() + (file.split_offsets ? 8 * file.split_offsets->size() : 0);
  for (const auto* counts : {&file.column_sizes, &file.value_counts, &file.null_value_counts, &file.nan_value_counts}) {
    if (*counts) bytes += (*counts)->capacity() * sizeof((*counts)->front());
  }
  for (const auto* bounds : {&file.lower_bounds, &file.upper_bounds}) {
    if (!*bounds) continue;
    for (const auto& bound : **bounds) bytes += sizeof bound + bound.second.size();
  }
  return bytes;
}

const json::object* find_head(const TableMetadata& table, std::optional<std::int64_t> snapshot_id) {
  const HistoryItem* const head = table.history().find_snapshot(snapshot_id);
  return head ? &head->as_object() : nullptr;
}

Error encrypted(const ManifestFile& manifest) {
  constexpr std::size_t kShownBytesMax = 1200;
  return client_error(Errc::unprocessable,
                      fmt::format("The file {} is encrypted.", manifest.path.substr(0, kShownBytesMax)));
}

std::vector<std::int32_t> key_columns(const Manifests& manifests) {
  std::set<std::int32_t> columns;
  for (const auto& manifest : manifests) {
    if (!manifest) continue;
    for (const LiveFile& file : manifest->files) {
      for (const KeyRange& range : file.ranges) {
        if (columns.size() < kKeyColumnsMax) columns.insert(range.column);
      }
    }
  }
  return {columns.begin(), columns.end()};
}

struct Replay {
  const ManifestIndex& manifest;
  const Inventory::Visitor& visit;
  std::size_t next = 0;

  Error changed() const {
    return client_error(Errc::unprocessable, fmt::format("The manifest {} was overwritten.", manifest.file.path));
  }

  Result<> run(const std::vector<ManifestEntry>& entries) {
    for (const ManifestEntry& entry : entries) {
      if (!entry.live()) continue;
      if (next == manifest.files.size() || manifest.files[next].id != id_of(entry.file)) return changed();
      TRY(visit(manifest.files[next++], entry));
    }
    return Unit{};
  }
};

Task<> replay_batch(const TableJob& job, Replay& replay, std::vector<ManifestEntry> entries) {
  const std::function<Result<>()> work = [&] { return replay.run(entries); };
  co_return co_await run_charged(job, work);
}

}  // namespace

struct Inventory::Scan {
  std::shared_ptr<const TableMetadata> table;
  const json::object* head = nullptr;
  ColumnTypes types;
  std::vector<ManifestFile> list;
  Manifests indexes;  ///< In the order of `list`.
  std::vector<std::int32_t> key_columns;
  std::size_t files = 0;
  std::int64_t unchecked_bytes = 0;  ///< Read since the last checkpoint.
};

Task<Inventory::Scan> Inventory::scan_head(const Selection* selection) {
  CO_TRY_LET(const TableVersion version, co_await job_.table.load());
  const TableMetadata& table = *version.metadata;
  if (table.property("encryption.key-id")) co_return client_error(Errc::unprocessable, "The table is encrypted.");
  Scan scan;
  scan.table = version.metadata;
  scan.head = find_head(table, selection ? selection->snapshot_id : table.current_snapshot_id());
  scan.types = column_types(table);
  if (scan.head) {
    const SnapshotFiles files = files_of_snapshot(*scan.head);
    CO_TRY_LET(scan.list, co_await read_manifest_list(job_, files, Projection::all));
    std::erase_if(scan.list, [selection](const ManifestFile& each) {
      return selection && each.content == ManifestContent::data && !selection->manifests.contains(id_of(each.path).low);
    });
    std::vector<std::string_view> paths{files.manifest_list};
    for (const ManifestFile& manifest : scan.list) paths.emplace_back(manifest.path);
    CO_TRY(co_await check_own_files(job_, table.location(), std::move(paths)));
  }
  scan.indexes.resize(scan.list.size());
  CO_TRY(co_await index_all(scan, ManifestContent::deletes));
  scan.key_columns = key_columns(scan.indexes);
  if (const auto order = Ordering::of(table, options_)) {
    std::set<std::int32_t> columns(scan.key_columns.begin(), scan.key_columns.end());
    columns.insert(order->columns.begin(), order->columns.end());
    scan.key_columns.assign(columns.begin(), columns.end());
  }
  CO_TRY(co_await index_all(scan, ManifestContent::data));
  co_return scan;
}

Task<std::shared_ptr<const View>> Inventory::refresh(const Selection* selection) {
  CO_TRY_LET(Scan scan, co_await scan_head(selection));
  const std::function<Result<>()> build = [&] {
    adopt(std::make_shared<const View>(scan.table, scan.head, std::move(scan.indexes)));
    return Unit{};
  };
  CO_TRY(co_await run_charged(job_, build));
  co_return view_;
}

Task<std::shared_ptr<const View>> Inventory::additions_to(const View& base) {
  CO_TRY_LET(Scan scan, co_await scan_head());
  const std::function<Result<std::shared_ptr<const View>>()> build = [&]() -> std::shared_ptr<const View> {
    std::unordered_set<std::string_view> missing;
    for (const auto& index : base.manifests()) {
      if (!index->files.empty()) missing.insert(index->key);
    }
    std::erase_if(scan.indexes, [&](const auto& index) { return index->files.empty() || missing.erase(index->key); });
    if (!missing.empty()) return nullptr;
    return std::make_shared<const View>(scan.table, scan.head, std::move(scan.indexes));
  };
  co_return co_await run_charged(job_, build);
}

void Inventory::adopt(std::shared_ptr<const View> view) {
  view_ = std::move(view);
  const auto before = std::exchange(indexes_, {});
  for (const auto& index : view_->manifests()) indexes_[index->key] = index;
  for (const auto& [key, index] : before) {
    if (indexes_.contains(key)) continue;
    shared_indexes().erase(shared_key_of(view_->table(), key));
    if (const auto kept = kept_.extract(key)) kept_bytes_ -= kept.mapped().bytes;
  }
}

Task<> Inventory::index_all(Scan& scan, ManifestContent content) {
  for (std::size_t i = 0; i < scan.list.size(); ++i) {
    if (scan.list[i].content != content) continue;
    // A commit does not check the files of such a manifest, so a cached index must not stand in for it.
    if (scan.list[i].key_metadata && !scan.list[i].key_metadata->empty()) co_return encrypted(scan.list[i]);
    const std::string key = index_key(scan.list[i]);
    const std::string shared_key = shared_key_of(*scan.table, key);
    const auto own = indexes_.find(key);
    auto index = own != indexes_.end() ? own->second : shared_indexes().find(shared_key);
    if (!index || index->file.content != content || !std::ranges::includes(index->key_columns, scan.key_columns)) {
      if (scan.unchecked_bytes >= kBytesPerCheckpoint) {
        scan.unchecked_bytes = 0;
        CO_TRY(co_await job_.control.checkpoint());
      }
      scan.unchecked_bytes += std::clamp<std::int64_t>(scan.list[i].length_bytes, 1024, kBytesPerCheckpoint);
      CO_TRY_LET(index, co_await build_index(scan, scan.list[i]));
      if (worker_ || content == ManifestContent::data) shared_indexes().put(shared_key, index);
    } else {
      CO_TRY(PartitionIds::create(*scan.table, scan.types, index->file.partition_spec_id));
    }
    scan.files += index->files.size();
    if (scan.files > kLiveFilesMax) {
      co_return client_error(Errc::unprocessable, fmt::format("The table has more than {} files.", kLiveFilesMax));
    }
    scan.indexes[i] = std::move(index);
  }
  co_return Unit{};
}

Task<std::shared_ptr<const ManifestIndex>> Inventory::build_index(const Scan& scan, const ManifestFile& manifest) {
  CO_TRY_LET(PartitionIds partitions, PartitionIds::create(*scan.table, scan.types, manifest.partition_spec_id));
  const auto index = std::make_shared<ManifestIndex>();
  index->file = manifest;
  index->key_columns = scan.key_columns;
  index->read_at = job_.clock.now_unix_ms();
  Indexer indexer(index, std::move(partitions), job_.bucket.name, scan.table->location());
  KeptEntries kept;
  kept.complete = worker_ && !job_.dry_run;
  const std::function<Task<>(std::vector<ManifestEntry>)> add =
      std::bind_front(&Inventory::add_batch, this, std::cref(scan), std::ref(indexer), std::ref(kept));
  CO_TRY_LET(ManifestLayout layout, co_await read_manifest(job_, manifest, Projection::all, add));
  CO_TRY(indexer.finish(std::move(layout)));
  CO_TRY(co_await resolve_scopes(indexer, *index));
  const std::size_t bytes = kept.bytes;
  if (kept.complete && kept_.try_emplace(index->key, std::move(kept)).second) kept_bytes_ += bytes;
  co_return std::shared_ptr<const ManifestIndex>(index);
}

Task<> Inventory::add_batch(const Scan& scan, Indexer& indexer, KeptEntries& kept, std::vector<ManifestEntry> batch) {
  CO_TRY(co_await check_own_entries(job_, scan.table->location(), batch));
  const std::function<Result<>()> work = [&]() -> Result<> {
    for (ManifestEntry& entry : batch) {
      TRY(indexer.add(entry));
      if (!kept.complete || !entry.live()) continue;
      kept.bytes += estimate_bytes(entry);
      kept.live.push_back(std::move(entry));
      if (kept_bytes_ + kept.bytes > kKeptEntryBytesMax) kept = {.complete = false};
    }
    return Unit{};
  };
  if (batch.size() <= kInlineEntriesMax) co_return work();
  co_return co_await run_charged(job_, work);
}

Task<> Inventory::resolve_scopes(const Indexer& indexer, ManifestIndex& index) {
  std::vector<std::vector<const Indexer::Unscoped*>> tasks;
  for (const Indexer::Unscoped& each : indexer.unscoped()) {
    LiveFile& file = index.files[each.ordinal];
    const LiveFile* known = view_ ? view_->find(file.id) : nullptr;
    if (known && known->scope == LiveFile::Scope::contents) {
      file.scope = known->scope;
      file.targets = known->targets;
      continue;
    }
    if (tasks.empty() || tasks.back().size() == kReferencesPerTask) tasks.emplace_back();
    tasks.back().push_back(&each);
  }
  while (worker_ && !tasks.empty() && reference_failures_ < kReferenceFailuresMax) {
    const auto files = std::move(tasks.back());
    tasks.pop_back();
    ReferencesTask task;
    for (const Indexer::Unscoped* each : files) task.deletes.push_back(each->file);
    const auto references = co_await worker_->references(task);
    if (!references) {
      if (references.code() != Errc::unprocessable) co_return references.error();
      ++reference_failures_;
      if (files.size() == 1) continue;
      const auto middle = files.begin() + std::ssize(files) / 2;
      tasks.emplace_back(files.begin(), middle);
      tasks.emplace_back(middle, files.end());
      continue;
    }
    for (const Indexer::Unscoped* each : files) {
      const auto paths = references->data_paths.find(each->file.path);
      if (paths == references->data_paths.end()) continue;
      LiveFile& file = index.files[each->ordinal];
      file.scope = LiveFile::Scope::contents;
      for (const std::string& path : paths->second) file.targets.push_back(id_of(path));
      std::ranges::sort(file.targets);
    }
  }
  co_return Unit{};
}

Task<> Inventory::for_each_entry(const ManifestIndex& manifest, const Visitor& visit) {
  Replay replay{manifest, visit};
  if (const auto kept = kept_.find(manifest.key); kept != kept_.end()) {
    const std::function<Result<>()> work = [&] { return replay.run(kept->second.live); };
    if (manifest.files.size() <= kInlineEntriesMax) {
      CO_TRY(work());
    } else {
      CO_TRY(co_await run_charged(job_, work));
    }
  } else {
    const std::function<Task<>(std::vector<ManifestEntry>)> forward =
        std::bind_front(replay_batch, std::cref(job_), std::ref(replay));
    CO_TRY(co_await read_manifest(job_, manifest.file, Projection::all, forward));
  }
  if (replay.next != manifest.files.size()) co_return replay.changed();
  co_return Unit{};
}

Task<IdMap<ManifestEntry>> Inventory::entries_of(std::span<const LiveFile* const> files,
                                                 std::int64_t statistics_from_bytes) {
  const std::unordered_set<const LiveFile*> wanted(files.begin(), files.end());
  std::unordered_set<const ManifestIndex*> visited;
  IdMap<ManifestEntry> entries;
  const Visitor collect = [&](const LiveFile& file, const ManifestEntry& entry) {
    if (!wanted.contains(&file)) return Unit{};
    ManifestEntry& copy = entries[file.id] = entry;
    if (file.kind != FileKind::data || file.size_bytes < statistics_from_bytes) {
      copy.file = without_statistics(entry.file);
    }
    return Unit{};
  };
  for (const LiveFile* file : files) {
    if (visited.insert(file->manifest).second) CO_TRY(co_await for_each_entry(*file->manifest, collect));
  }
  co_return entries;
}

}  // namespace firn::iceberg::compaction

void firn::iceberg::set_manifest_cache_bytes(std::size_t bytes) { compaction::shared_indexes().resize(bytes); }
