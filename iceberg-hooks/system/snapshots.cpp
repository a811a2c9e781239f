#include "snapshots.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <functional>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_files.h"

namespace firn::iceberg::system {
namespace {

/// The clocks of two nodes may differ this much without a doubt about their snapshots' times.
constexpr UnixMs kNodeSkewMs = 5000;

const json::object& item_with_id(const TableMetadata& table, std::string_view list, std::string_view member,
                                 std::optional<std::int64_t> id) {
  static const json::object kNone;
  for (const json::value& item : items(table.json(), list)) {
    if (number(item.as_object(), member) == id) return item.get_object();
  }
  return kNone;
}

const json::object& head_snapshot(const TableMetadata& table) {
  static const json::object kNone;
  const HistoryItem* const head = table.history().find_snapshot(table.current_snapshot_id());
  return head ? head->as_object() : kNone;
}

const json::array& partition_fields(const TableMetadata& table) {
  return items(item_with_id(table, "partition-specs", "spec-id", number(table.json(), "default-spec-id")), "fields");
}

ManifestOptions day_manifest_options(const TableMetadata& table, std::int64_t snapshot_id) {
  const std::int64_t schema_id = number(table.json(), "current-schema-id");
  ManifestOptions options{.snapshot_id = snapshot_id,
                          .schema = json::serialize(item_with_id(table, "schemas", "schema-id", schema_id)),
                          .schema_id = static_cast<std::int32_t>(schema_id),
                          .partition_spec = json::serialize(partition_fields(table)),
                          .partition_spec_id = static_cast<std::int32_t>(number(table.json(), "default-spec-id"))};
  const json::object& day = day_partition_field(table);
  options.layout.partition =
      fmt::format(R"({{"name":"partition","type":{{"type":"record","name":"r102","fields":[{{"name":"{}",)"
                  R"("type":["null",{{"type":"int","logicalType":"date"}}],"default":null,"field-id":{}}}]}},)"
                  R"("field-id":102}})",
                  text(day, "name"), number(day, "field-id"));
  return options;
}

json::object snapshot_summary(const TableMetadata& table, const NewSnapshot& snapshot) {
  const bool appends = snapshot.removed.empty();
  const std::vector<DataFile>& files = appends ? snapshot.added : snapshot.removed;
  std::int64_t records = 0, bytes = 0;
  for (const DataFile& file : files) {
    records += file.record_count;
    bytes += file.size_bytes;
  }
  const json::object& before = child(head_snapshot(table), "summary");
  json::object summary{{"operation", appends ? "append" : "delete"},
                       {"engine-name", "firn"},
                       {"total-delete-files", "0"},
                       {"total-position-deletes", "0"},
                       {"total-equality-deletes", "0"}};
  const auto count = [&](std::string_view removal, std::string_view noun, std::int64_t change) {
    const std::string total = fmt::format("total-{}", noun);
    const std::int64_t earlier = parse_number<std::int64_t>(optional_text(before, total).value_or("0")).value_or(0);
    summary[fmt::format("{}-{}", appends ? "added" : removal, noun)] = std::to_string(change);
    summary[total] = std::to_string(appends ? earlier + change : earlier - change);
  };
  count("deleted", "data-files", std::ssize(files));
  count("deleted", "records", records);
  count("removed", "files-size", bytes);
  return summary;
}

json::array snapshot_updates(const TableMetadata& table, const NewSnapshot& snapshot, const ManifestListOptions& list,
                             const std::string& list_path) {
  const UnixMs time = next_snapshot_time(table, snapshot.time_ms);
  json::object summary = snapshot_summary(table, snapshot);
  if (time > snapshot.time_ms + kNodeSkewMs) summary[kDoubtfulTimeKey] = "true";
  json::object added{{"snapshot-id", snapshot.id},
                     {"sequence-number", list.sequence_number},
                     {"timestamp-ms", time},
                     {"manifest-list", list_path},
                     {"schema-id", number(table.json(), "current-schema-id")}};
  if (list.parent_snapshot_id) added["parent-snapshot-id"] = *list.parent_snapshot_id;
  added["summary"] = std::move(summary);

  json::array updates;
  updates.emplace_back(json::object{{"action", "add-snapshot"}}).as_object()["snapshot"] = std::move(added);
  updates.push_back(json::object{
      {"action", "set-snapshot-ref"}, {"ref-name", "main"}, {"type", "branch"}, {"snapshot-id", snapshot.id}});
  if (!snapshot.properties.empty()) {
    updates.emplace_back(json::object{{"action", "set-properties"}}).as_object()["updates"] = snapshot.properties;
  }
  return updates;
}

}  // namespace

std::int64_t random_snapshot_id() {
  std::uint64_t random = 0;
  fill_random(std::as_writable_bytes(std::span(&random, 1)));
  return static_cast<std::int64_t>(random >> 1U | 1U);
}

const json::object& day_partition_field(const TableMetadata& table) {
  return partition_fields(table).at(0).as_object();
}

Task<std::vector<ManifestFile>> live_manifests(const TableJob& job, const TableMetadata& table) {
  std::vector<ManifestFile> manifests;
  const json::object& head = head_snapshot(table);
  if (head.empty()) co_return manifests;
  const SnapshotFiles files{.id = number(head, "snapshot-id"),
                            .manifest_list = std::string(text(head, "manifest-list"))};
  CO_TRY_LET(manifests, co_await read_manifest_list(job, files, Projection::all));
  std::erase_if(manifests, [](const ManifestFile& each) { return each.added_files == 0 && each.existing_files == 0; });
  co_return manifests;
}

Result<WrittenManifest> encode_manifest(const TableMetadata& table, std::int64_t snapshot_id,
                                        std::span<const ManifestEntry> entries) {
  TRY_LET(const auto writer, ManifestWriter::create(day_manifest_options(table, snapshot_id)));
  for (const ManifestEntry& entry : entries) TRY(writer->add(entry));
  return writer->finish();
}

Task<ManifestFile> write_manifest(const TableJob& job, const TableMetadata& table, std::int64_t snapshot_id,
                                  std::span<const ManifestEntry> entries, metadata::Encryption encryption) {
  const std::function<Result<WrittenManifest>()> encode = [&] { return encode_manifest(table, snapshot_id, entries); };
  CO_TRY_LET(WrittenManifest manifest, co_await run_charged(job, encode));
  manifest.file.path = fmt::format("{}/metadata/{}-m0.avro", table.location(), to_string(random_uuid()));
  CO_TRY(co_await write_file(job, manifest.file.path, std::move(manifest.bytes), std::move(encryption)));
  co_return std::move(manifest.file);
}

Task<TableVersion> commit_snapshot(const TableJob& job, const TableMetadata& table, const NewSnapshot& snapshot,
                                   metadata::Encryption encryption) {
  const ManifestListOptions options{.snapshot_id = snapshot.id,
                                    .parent_snapshot_id = table.current_snapshot_id(),
                                    .sequence_number = number(table.json(), "last-sequence-number") + 1};
  const std::function<Result<WrittenManifestList>()> encode = [&] {
    return write_manifest_list(snapshot.manifests, options);
  };
  CO_TRY_LET(WrittenManifestList list, co_await run_charged(job, encode));
  const std::string path =
      fmt::format("{}/metadata/snap-{}-1-{}.avro", table.location(), snapshot.id, to_string(random_uuid()));
  CO_TRY(co_await write_file(job, path, std::move(list.bytes), std::move(encryption)));

  json::object head{{"type", "assert-ref-snapshot-id"}, {"ref", "main"}, {"snapshot-id", nullptr}};
  if (options.parent_snapshot_id) head["snapshot-id"] = *options.parent_snapshot_id;
  json::array requirements;
  requirements.push_back(std::move(head));
  const json::array updates = snapshot_updates(table, snapshot, options, path);
  Result<TableVersion> committed = co_await job.table.commit(requirements, updates);
  if (!committed && committed.code() != Errc::ambiguous) {
    std::vector<std::string> unused(1, path);
    CO_TRY(co_await discard_files(job, std::move(unused)));
  }
  co_return committed;
}

}  // namespace firn::iceberg::system
