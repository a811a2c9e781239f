#include "manifest_editor.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <unordered_set>
#include <utility>

#include "file_names.h"
#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/table_files.h"
#include "firn/objects/encryption.h"
#include "manifest_groups.h"
#include "table_schemas.h"

namespace firn::iceberg::compaction {
namespace {

Error unwritable(const Error& failure) {
  if (failure.code != Errc::invalid_argument && failure.code != Errc::corrupt) return failure;
  return client_error(Errc::unprocessable, fmt::format("The manifests cannot be rewritten: {}.", failure.message));
}

/// Writes entries in the types of the specification, so that a manifest does not inherit a writer's other types.
struct EntryWriter {
  std::unique_ptr<ManifestWriter> manifest;
  ColumnTypes columns;
  std::optional<PartitionType> partition;  ///< Nothing if the manifest keeps the partition type of its sources.

  Result<> add(ManifestEntry entry) const {
    narrow_column_bounds(columns, entry.file);
    if (partition) {
      auto tuple = partition->convert(std::move(entry.file.partition));
      if (!tuple) return client_error(Errc::invalid_argument, "a partition value does not fit its type");
      entry.file.partition = *std::move(tuple);
    }
    return manifest->add(entry);
  }
};

Result<> add_new_files(const EntryWriter& writer, const std::vector<const AddedFile*>& files,
                       const SnapshotChange& change) {
  for (const AddedFile* added : files) {
    ManifestEntry entry{.status = EntryStatus::added, .snapshot_id = change.snapshot_id, .file = added->file};
    entry.file.first_row_id.reset();
    entry.file.unknown.clear();
    // Equality deletes that were committed during the job keep applying, because their number is higher.
    if (entry.file.content == FileContent::data) entry.sequence_number = added->sequence_number;
    TRY(writer.add(std::move(entry)));
  }
  return Unit{};
}

/// The entries of manifests that are kept have the bounds that their writers made.
void narrow_partition_bounds(const TableMetadata& table, std::vector<ManifestFile>& list) {
  const ColumnTypes columns = column_types(table);
  std::map<std::int32_t, std::optional<PartitionType>> types;
  for (ManifestFile& manifest : list) {
    const auto [type, is_new] = types.try_emplace(manifest.partition_spec_id);
    if (is_new) type->second = partition_type(table, columns, manifest.partition_spec_id);
    if (type->second) type->second->narrow_bounds(manifest);
  }
}

/// The number of live files that the new snapshot must have.
std::int64_t files_after(const View& view, const SnapshotChange& change) {
  const auto stays = [&](const LiveFile& file) { return !change.removed.contains(file.id); };
  std::int64_t files = std::ssize(change.added);
  for (const auto& manifest : view.manifests()) files += std::ranges::count_if(manifest->files, stays);
  return files;
}

std::int64_t files_listed(const std::vector<ManifestFile>& list) {
  std::int64_t files = 0;
  for (const ManifestFile& each : list) files += each.added_files.value_or(0) + each.existing_files.value_or(0);
  return files;
}

}  // namespace

std::vector<ManifestEditor::Part> ManifestEditor::divide(const View& view, const SnapshotChange& change) {
  if (!first_selection_) {
    first_selection_.emplace();
    for (const auto& each : select_manifests(view, change.removed, context_.job.manual)) {
      first_selection_->insert(each->key);
    }
  }
  // Manifests that appeared since the first attempt do not disturb its groups.
  Manifests first;
  Manifests later;
  for (const auto& manifest : view.manifests()) {
    if (first_selection_->contains(manifest->key)) {
      first.push_back(manifest);
    } else if (loses_files(*manifest, change.removed)) {
      later.push_back(manifest);
    }
  }
  std::vector<Part> parts;
  std::map<std::tuple<ManifestContent, std::int32_t, std::string>, std::size_t> places;
  for (const AddedFile& added : change.added) {
    const ManifestIndex* model = added.sibling->manifest;
    const auto content = added.file.content == FileContent::data ? ManifestContent::data : ManifestContent::deletes;
    const auto [place, is_new] = places.try_emplace(
        {content, model->file.partition_spec_id, partition_kind(*model, std::nullopt)}, parts.size());
    if (is_new) parts.push_back({.model = model, .content = content});
    parts[place->second].added.push_back(&added);
  }
  for (const Manifests* selected : {&first, &later}) {
    for (Manifests& group : group_manifests(view, *selected)) {
      const ManifestIndex* model = group.front().get();
      if (group.size() == 1 && !loses_files(*model, change.removed)) continue;
      parts.push_back({.model = model, .content = model->file.content, .sources = std::move(group)});
    }
  }
  for (Part& part : parts) {
    std::string description;
    for (const AddedFile* added : part.added) description += added->file.path;
    for (const auto& source : part.sources) {
      description += source->key;
      for (const LiveFile& file : source->files) description += change.removed.contains(file.id) ? '-' : '=';
    }
    part.id = id_of(fmt::format("{} {}", view.table().format_version(), description));
  }
  return parts;
}

Task<> ManifestEditor::store(const std::string& path, std::string bytes, std::span<const std::string> sources) {
  // A manifest also names files under other keys, so the bucket's KMS key takes precedence over those of the sources.
  const TableJob& job = context_.job;
  CO_TRY_LET(metadata::Encryption encryption, co_await objects::default_encryption(job.store, job.bucket.id));
  if (encryption.mode != metadata::EncryptionMode::sse_kms) {
    CO_TRY_LET(encryption, co_await inherited_encryption(job, sources));
  }
  written_.insert(path);
  co_return co_await write_file(job, path, std::move(bytes), encryption);
}

Task<ManifestFile> ManifestEditor::write_part(const View& view, const SnapshotChange& change, const Part& part) {
  EntryWriter writer;
  const std::function<Result<>()> start = [&]() -> Result<> {
    const auto schema_id = part.added.empty() ? schema_to_keep(view, *part.model) : std::nullopt;
    const std::int32_t spec_id = part.model->file.partition_spec_id;
    ManifestOptions options = manifest_options(view.table(), spec_id, schema_id);
    options.content = part.content;
    options.snapshot_id = change.snapshot_id;
    writer.columns = column_types(view.table());
    if (part.model->fits_spec) writer.partition = partition_type(view.table(), writer.columns, spec_id, schema_id);
    if (part.added.empty()) options.layout = part.model->layout;
    options.layout.partition = writer.partition ? writer.partition->definition() : part.model->layout.partition;
    TRY_LET(writer.manifest, ManifestWriter::create(options));
    return add_new_files(writer, part.added, change);
  };
  if (const auto started = co_await run_charged(context_.job, start); !started) co_return unwritable(started.error());

  const Inventory::Visitor copy = [&](const LiveFile& file, ManifestEntry entry) -> Result<> {
    entry.status = change.removed.contains(file.id) ? EntryStatus::deleted : EntryStatus::existing;
    if (!entry.live()) entry.snapshot_id = change.snapshot_id;
    if (const auto added = writer.add(std::move(entry)); !added) return unwritable(added.error());
    return Unit{};
  };
  // Oldest first, which is the order in which files are packed.
  for (auto source = part.sources.rbegin(); source != part.sources.rend(); ++source) {
    CO_TRY(co_await context_.inventory.for_each_entry(**source, copy));
  }
  const std::function<Result<WrittenManifest>()> finish = [&] { return writer.manifest->finish(); };
  CO_TRY_LET(WrittenManifest manifest, co_await run_charged(context_.job, finish));
  manifest.file.path = new_manifest_path(view.table());
  std::vector<std::string> sources(1, part.model->file.path);
  for (const auto& source : part.sources) sources.push_back(source->file.path);
  for (const AddedFile* added : part.added) sources.push_back(added->file.path);
  CO_TRY(co_await store(manifest.file.path, std::move(manifest.bytes), sources));
  co_return std::move(manifest.file);
}

Task<std::vector<std::string>> ManifestEditor::write_manifests(const View& view, SnapshotChange& change) {
  const std::function<Result<std::vector<Part>>()> plan = [&] { return divide(view, change); };
  CO_TRY_LET(const std::vector<Part> parts, co_await run_charged(context_.job, plan));
  list_.clear();
  std::vector<std::string> paths;
  std::unordered_set<const ManifestIndex*> replaced;
  for (const Part& part : parts) {
    if (!parts_.contains(part.id)) {
      CO_TRY_LET(ManifestFile manifest, co_await write_part(view, change, part));
      parts_[part.id] = std::move(manifest);
    }
    paths.push_back(list_.emplace_back(parts_[part.id]).path);
    for (const auto& source : part.sources) replaced.insert(source.get());
  }
  for (const auto& manifest : view.manifests()) {
    if (!manifest->files.empty() && !replaced.contains(manifest.get())) list_.push_back(manifest->file);
  }
  const std::function<Result<>()> check = [&] {
    return FIRN_INVARIANT(files_listed(list_) == files_after(view, change));
  };
  CO_TRY(co_await run_charged(context_.job, check));
  change.manifests_created = parts.size();
  change.manifests_kept = list_.size() - parts.size();
  co_return paths;
}

Task<> ManifestEditor::write_list(const TableMetadata& table, const Manifests& later, SnapshotChange& change) {
  const std::function<Result<WrittenManifestList>()> encode = [&] {
    std::vector<ManifestFile> list;
    for (const auto& manifest : later) list.push_back(manifest->file);
    list.insert(list.end(), list_.begin(), list_.end());
    // As engines list them. In another order, DuckDB cannot read a table of format 1 that has dropped a time transform.
    std::ranges::stable_sort(list, std::greater(), &ManifestFile::partition_spec_id);
    narrow_partition_bounds(table, list);
    return write_manifest_list(list, {.format_version = table.format_version(),
                                      .snapshot_id = change.snapshot_id,
                                      .parent_snapshot_id = table.current_snapshot_id(),
                                      .sequence_number = next_sequence_number(table),
                                      .first_row_id = next_row_id(table)});
  };
  auto encoded = co_await run_charged(context_.job, encode);
  if (!encoded) co_return unwritable(encoded.error());
  change.assigned_row_ids = encoded->added_rows;
  change.manifest_list = new_manifest_list_path(table, change.snapshot_id);
  std::vector<std::string> sources;
  for (const auto& manifest : later) sources.push_back(manifest->file.path);
  for (const ManifestFile& manifest : list_) sources.push_back(manifest.path);
  co_return co_await store(change.manifest_list, std::move(encoded->bytes), sources);
}

}  // namespace firn::iceberg::compaction
