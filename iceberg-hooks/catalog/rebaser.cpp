#include "rebaser.h"

#include <fmt/format.h>

#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "firn/base/numbers.h"
#include "firn/base/runtime.h"
#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/s3_path.h"
#include "locations.h"

namespace firn::iceberg {
namespace {

constexpr std::size_t kRebaseReadBytesMax = 16 << 20;
constexpr std::size_t kRebaseWrittenBytesMax = 32 << 20;
/// The size limit of one decoded manifest list.
constexpr std::size_t kRebaseListBytesMax = 32 << 20;
constexpr std::size_t kRebaseManifestsMax = 64;
constexpr std::size_t kRebaseEntriesMax = 100'000, kRebaseTargetsMax = 10'000;
/// Bounds the manifests that are searched for the targets of position deletes.
constexpr std::size_t kRebaseSearchBytesMax = 64 << 20;

Error not_rebased(std::string_view reason) { return error(Errc::commit_conflict, std::string(reason)); }

std::size_t decoded_bytes(const ManifestFile& manifest) {
  const auto size_of = [](const std::optional<std::string>& text) { return text ? text->size() : 0; };
  std::size_t bytes = sizeof manifest + manifest.path.size() + size_of(manifest.key_metadata);
  for (const UnknownField& field : manifest.unknown) bytes += sizeof field + field.encoded.size();
  if (!manifest.partitions) return bytes;
  for (const FieldSummary& field : *manifest.partitions) {
    bytes += sizeof field + size_of(field.lower_bound) + size_of(field.upper_bound);
  }
  return bytes;
}

Result<std::vector<ManifestFile>> decode_list(std::string_view bytes, Projection projection) {
  ManifestListReader reader(projection);
  reader.feed(bytes);
  std::vector<ManifestFile> list;
  for (std::size_t total = 0; total <= kRebaseListBytesMax;) {
    TRY_LET(std::optional<ManifestFile> manifest, reader.next());
    if (!manifest) {
      TRY(reader.finish());
      return list;
    }
    total += decoded_bytes(*manifest);
    list.push_back(*std::move(manifest));
  }
  return not_rebased("a manifest list is too large");
}

/// Writers drop such a manifest from the next list.
bool lists_no_live_file(const ManifestFile& manifest) {
  return manifest.added_files == 0 && manifest.existing_files == 0;
}

/// The manifests that `list` has beyond those of `parent`. An error if it lacks one, and so may remove files.
Result<std::vector<ManifestFile>> added_manifests(const std::vector<ManifestFile>& parent,
                                                  const std::vector<ManifestFile>& list) {
  std::set<std::string_view> inherited, listed;
  for (const ManifestFile& manifest : parent) inherited.insert(manifest.path);
  std::vector<ManifestFile> added;
  for (const ManifestFile& manifest : list) {
    if (!listed.insert(manifest.path).second) return not_rebased("a manifest is listed twice");
    if (!inherited.contains(manifest.path)) added.push_back(manifest);
  }
  for (const ManifestFile& manifest : parent) {
    if (!listed.contains(manifest.path) && !lists_no_live_file(manifest)) return not_rebased("a manifest is removed");
  }
  if (added.size() > kRebaseManifestsMax) return not_rebased("too many manifests are added");
  return added;
}

/// DuckDB states the sequence numbers that other writers leave to inheritance.
Result<ManifestEntry> without_numbers(ManifestEntry entry, const json::object& snapshot) {
  const std::int64_t sequence_number = optional_number(snapshot, "sequence-number").value_or(0);
  const bool is_new = entry.status == EntryStatus::added && entry.snapshot_id == number(snapshot, "snapshot-id") &&
                      entry.sequence_number == sequence_number && entry.file_sequence_number == sequence_number;
  if (!is_new || entry.file.first_row_id) return not_rebased("an entry is not new");
  entry.sequence_number = entry.file_sequence_number = std::nullopt;
  return entry;
}

Result<std::unique_ptr<ManifestWriter>> writer_like(const ManifestReader& reader, const ManifestFile& manifest,
                                                    int format_version, std::int64_t snapshot_id) {
  const auto schema = reader.property("schema"), spec = reader.property("partition-spec");
  if (!schema || !spec) return not_rebased("a manifest has no schema or no partition spec");
  TRY_LET(ManifestLayout layout, reader.layout());
  const auto schema_id = parse_number<std::int32_t>(reader.property("schema-id").value_or(""));
  return ManifestWriter::create(
      {.format_version = format_version,
       .content = manifest.content,
       .snapshot_id = snapshot_id,
       .schema = std::string(*schema),
       .schema_id = schema_id.value_or(static_cast<std::int32_t>(layout.schema_id.value_or(0))),
       .partition_spec = std::string(*spec),
       .partition_spec_id = manifest.partition_spec_id,
       .layout = std::move(layout)});
}

/// Adds the data files that position deletes name to `targets`.
Result<WrittenManifest> copy_entries(std::string_view bytes, ManifestFile manifest, const json::object& snapshot,
                                     int format_version, Rebaser::Paths& targets) {
  manifest.first_row_id.reset();  // Only a row id that an entry states itself remains.
  ManifestReader reader(manifest, Projection::all);
  reader.feed(bytes);
  TRY_LET(std::optional<ManifestEntry> entry, reader.next());
  TRY_LET(const auto writer, writer_like(reader, manifest, format_version, number(snapshot, "snapshot-id")));
  for (std::size_t count = 0; entry; ++count) {
    if (count == kRebaseEntriesMax || writer->size_bytes() > kRebaseWrittenBytesMax) {
      return not_rebased("a manifest is too large");
    }
    TRY_LET(const ManifestEntry copy, without_numbers(*std::move(entry), snapshot));
    if (copy.file.content == FileContent::position_deletes) {
      const auto target = stated_delete_target(copy.file);
      if (!target || targets.size() == kRebaseTargetsMax) return not_rebased("position deletes name many files");
      targets.emplace(*target);
    }
    TRY(writer->add(copy));
    TRY_LET(entry, reader.next());
  }
  TRY(reader.finish());
  return writer->finish();
}

Result<> erase_live_files(std::string_view bytes, const ManifestFile& manifest, Rebaser::Paths& paths) {
  ManifestReader reader(manifest, Projection::scalars);
  reader.feed(bytes);
  while (true) {
    TRY_LET(const std::optional<ManifestEntry> entry, reader.next());
    if (!entry) return reader.finish();
    if (entry->live()) paths.erase(entry->file.path);
  }
}

}  // namespace

Task<json::array> Rebaser::rebase(const StaleCommit& stale, const json::array& updates) {
  SnapshotMover mover(*plan_.before->table, stale);
  CO_TRY_LET(ManifestList stale_parent, co_await read_list(stale.base, Projection::scalars));
  CO_TRY_LET(ManifestList parent, co_await read_list(stale.head, Projection::all));
  const ManifestList head = parent;
  for (const json::object* snapshot : stale.added) {
    CO_TRY_LET(ManifestList stale_list, co_await read_list(snapshot, Projection::scalars));
    const std::function<Result<ManifestList>()> compare = [&] { return added_manifests(stale_parent, stale_list); };
    CO_TRY_LET(const ManifestList added, co_await run_blocking(runtime_, compare));
    ManifestList list;
    for (const ManifestFile& manifest : added) {
      if (stale.missed_retention && manifest.content != ManifestContent::data) {
        co_return not_rebased("it adds deletes, and row retention has removed rows");
      }
      CO_TRY_LET(ManifestFile copy, co_await copy_manifest(manifest, *snapshot));
      list.push_back(std::move(copy));
    }
    std::erase_if(parent, lists_no_live_file);
    std::ranges::move(parent, std::back_inserter(list));

    const ManifestListOptions options = mover.next_list();
    const std::function<Result<WrittenManifestList>()> encode = [&]() -> Result<WrittenManifestList> {
      TRY_LET(WrittenManifestList encoded, write_manifest_list(list, options));
      TRY_LET(parent, decode_list(encoded.bytes, Projection::all));  // With the numbers that were assigned.
      return encoded;
    };
    CO_TRY_LET(WrittenManifestList written, co_await run_blocking(runtime_, encode));
    const std::string name = fmt::format("snap-{}-firn-{}.avro", options.snapshot_id, new_uuid());
    CO_TRY_LET(const std::string path, add_file(text(*snapshot, "manifest-list"), name, std::move(written.bytes)));
    mover.move_next(path, written.added_rows);
    stale_parent = std::move(stale_list);
  }
  CO_TRY_LET(plan_.encryption, co_await inherited_encryption(store_, caller_.warehouse.id, read_keys_));
  // A data file can have only one deletion vector.
  if (!targets_.empty() && stale.missed_deletes) co_return not_rebased("a compaction has added deletes");
  CO_TRY(co_await check_targets(head));
  co_return mover.moved_updates(updates);
}

Task<> Rebaser::check_targets(const ManifestList& head) {
  std::size_t searched_bytes = 0;
  for (const ManifestFile& manifest : head) {
    if (targets_.empty() || searched_bytes > kRebaseSearchBytesMax) break;
    if (manifest.content != ManifestContent::data) continue;
    CO_TRY_LET(const std::string bytes, co_await read(manifest.path));
    searched_bytes += bytes.size();
    const std::function<Result<>()> search = [&] { return erase_live_files(bytes, manifest, targets_); };
    CO_TRY(co_await run_blocking(runtime_, search));
  }
  if (!targets_.empty()) co_return not_rebased("position deletes name a compacted file");
  co_return Unit{};
}

Task<std::string> Rebaser::read(std::string_view path) {
  CO_TRY_LET(const std::string location, key_prefix(caller_.warehouse.name, plan_.before->location()));
  const auto key = key_in(caller_.warehouse.name, path);
  if (!key || !key->starts_with(location)) co_return not_rebased("a file is outside the table's location");
  const KeyUse use{.action = "s3:GetObject", .key = *key, .table = &plan_.name};
  CO_TRY(co_await caller_.may(use));
  co_return co_await read_object(store_, caller_.warehouse.id, read_keys_.emplace_back(*key), kRebaseReadBytesMax,
                                 caller_.token());
}

Task<Rebaser::ManifestList> Rebaser::read_list(const json::object* snapshot, Projection projection) {
  if (snapshot == nullptr) co_return ManifestList();
  CO_TRY_LET(const std::string bytes, co_await read(text(*snapshot, "manifest-list")));
  const std::function<Result<ManifestList>()> decode = [&] { return decode_list(bytes, projection); };
  co_return co_await run_blocking(runtime_, decode);
}

Task<ManifestFile> Rebaser::copy_manifest(const ManifestFile& manifest, const json::object& snapshot) {
  if (manifest.key_metadata && !manifest.key_metadata->empty()) co_return not_rebased("a manifest is encrypted");
  CO_TRY_LET(const std::string bytes, co_await read(manifest.path));
  const std::function<Result<WrittenManifest>()> copy = [&] {
    return copy_entries(bytes, manifest, snapshot, plan_.before->table->format_version(), targets_);
  };
  CO_TRY_LET(WrittenManifest written, co_await run_blocking(runtime_, copy));
  CO_TRY_LET(written.file.path, add_file(manifest.path, new_uuid() + "-m0.avro", std::move(written.bytes)));
  co_return std::move(written.file);
}

Result<std::string> Rebaser::add_file(std::string_view sibling, const std::string& name, std::string bytes) {
  written_bytes_ += bytes.size();
  if (written_bytes_ > kRebaseWrittenBytesMax) return not_rebased("the new files are too large");
  std::string path = std::string(sibling.substr(0, sibling.rfind('/') + 1)) + name;
  plan_.new_files.push_back({std::string(key_in(caller_.warehouse.name, path).value()), std::move(bytes)});
  return path;
}

}  // namespace firn::iceberg
