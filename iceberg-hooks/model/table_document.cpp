#include "table_document.h"

#include <algorithm>
#include <set>

#include "document.h"
#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "partitioning.h"
#include "schema.h"

namespace firn::iceberg {
namespace {

Result<> normalize_each(json::object& table, std::string_view list, Result<> (*normalize)(json::object&)) {
  for (json::value& item : list_in(table, list)) TRY(normalize(item.as_object()));
  return {};
}

Result<> check_members(const json::object& table) {
  const bool since_2 = number(table, "format-version") >= 2;
  return check_shape(table, "table metadata",
                     {{"table-uuid", Shape::string, since_2},
                      {"location", Shape::string},
                      {"last-sequence-number", Shape::count, since_2},
                      {"last-updated-ms", Shape::count},
                      {"last-column-id", Shape::int32},
                      {"schemas", Shape::object_list, since_2},
                      {"schema", Shape::object, !table.contains("schemas")},
                      {"current-schema-id", Shape::int32, table.contains("schemas")},
                      {"partition-specs", Shape::object_list, since_2},
                      {"partition-spec", Shape::object_list, !table.contains("partition-specs")},
                      {"default-spec-id", Shape::int32, table.contains("partition-specs")},
                      {"last-partition-id", Shape::int32, since_2},
                      {"sort-orders", Shape::object_list, since_2},
                      {"default-sort-order-id", Shape::int32, table.contains("sort-orders")},
                      {"next-row-id", Shape::count, number(table, "format-version") >= 3},
                      {"properties", Shape::string_map, kOptional},
                      {"current-snapshot-id", Shape::int64, kOptional},
                      {"refs", Shape::object, kOptional},
                      {"snapshots", Shape::object_list, kOptional},
                      {"snapshot-log", Shape::object_list, kOptional},
                      {"metadata-log", Shape::object_list, kOptional},
                      {"statistics", Shape::object_list, kOptional},
                      {"partition-statistics", Shape::object_list, kOptional},
                      {"encryption-keys", Shape::object_list, kOptional}});
}

/// Early format 1 has one schema, one spec and no sort order.
void add_missing_lists(json::object& table) {
  if (!table.contains("schemas")) {
    json::object schema = child(table, "schema");
    schema.emplace("schema-id", 0);
    const json::value id = schema.at("schema-id");
    table["current-schema-id"] = id.is_int64() ? id.get_int64() : 0;
    list_in(table, "schemas").push_back(std::move(schema));
  }
  if (!table.contains("partition-specs")) {
    json::object spec{{"spec-id", 0}, {"fields", items(table, "partition-spec")}};
    list_in(table, "partition-specs").push_back(std::move(spec));
    table["default-spec-id"] = 0;
  }
  if (!table.contains("sort-orders")) {
    list_in(table, "sort-orders").push_back(json::object{{"order-id", 0}, {"fields", json::array()}});
    table["default-sort-order-id"] = 0;
  }
}

Result<> normalize_specs(json::object& table) {
  TRY(normalize_each(table, "partition-specs", normalize_spec));
  std::int64_t last_id = optional_number(table, "last-partition-id").value_or(kFirstPartitionFieldId - 1);
  for (json::value& spec : list_in(table, "partition-specs")) {
    std::int64_t position_id = kFirstPartitionFieldId;
    for (json::value& field : list_in(spec.as_object(), "fields")) {
      field.as_object().emplace("field-id", position_id++);
      last_id = std::max(last_id, number(field.as_object(), "field-id"));
    }
  }
  table["last-partition-id"] = last_id;
  return {};
}

Result<> check_selected(const json::object& table, std::string_view list, std::string_view id_name,
                        std::string_view selector) {
  TRY(check_unique_ids(items(table, list), id_name));
  if (find_by_id(items(table, list), id_name, number(table, selector))) return {};
  return invalid("Invalid table metadata: {} {} is not in {}", selector, number(table, selector), list);
}

Result<> normalize_history(json::object& table) {
  TRY(normalize_each(table, "snapshots", normalize_snapshot));
  const std::int64_t last_sequence = optional_number(table, "last-sequence-number").value_or(0);
  std::set<std::int64_t> ids;
  for (const json::value& item : items(table, "snapshots")) {
    const std::int64_t id = number(item.as_object(), "snapshot-id");
    if (!ids.insert(id).second) return invalid("Duplicate snapshot-id: {}", id);
    if (optional_number(item.as_object(), "sequence-number").value_or(0) > last_sequence) {
      return invalid("Snapshot {} has a sequence number above last-sequence-number", id);
    }
  }
  const std::int64_t current = optional_number(table, "current-snapshot-id").value_or(-1);
  json::object& refs = map_in(table, "refs");
  if (current != -1) refs.emplace(kMainBranch, json::object{{"snapshot-id", current}, {"type", "branch"}});
  for (auto& ref : refs) {
    const std::string_view name = ref.key();
    if (!ref.value().is_object()) return invalid("Invalid ref {}: expected an object", name);
    TRY(normalize_ref(name, ref.value().get_object()));
    if (!ids.contains(number(ref.value().get_object(), "snapshot-id"))) {
      return invalid("Ref {} names a snapshot that does not exist", name);
    }
  }
  if (ref_snapshot_id(table, kMainBranch).value_or(-1) != current) {
    return invalid("current-snapshot-id does not match the main branch");
  }
  for (const json::value& entry : list_in(table, "snapshot-log")) {
    TRY(check_shape(entry.as_object(), "snapshot log",
                    {{"snapshot-id", Shape::int64}, {"timestamp-ms", Shape::count}}));
  }
  for (const json::value& entry : list_in(table, "metadata-log")) {
    TRY(check_shape(entry.as_object(), "metadata log",
                    {{"metadata-file", Shape::string}, {"timestamp-ms", Shape::count}}));
  }
  return {};
}

}  // namespace

Result<> check_format_version(std::int64_t version) {
  if (version >= 1 && version <= kFormatVersionMax) return {};
  return invalid("Unsupported format version: v{} (supported: v1 to v{})", version, kFormatVersionMax);
}

Result<> normalize_table(json::object& table) {
  drop_nulls(table);
  TRY(check_shape(table, "table metadata", {{"format-version", Shape::int32}}));
  TRY(check_format_version(number(table, "format-version")));
  TRY(check_members(table));
  if (const auto uuid = optional_text(table, "table-uuid")) TRY(check_uuid(*uuid));
  if (number(table, "format-version") == 1) table.erase("last-sequence-number");
  add_missing_lists(table);
  TRY(normalize_schemas(list_in(table, "schemas")));
  TRY(normalize_specs(table));
  TRY(normalize_each(table, "sort-orders", normalize_sort_order));
  TRY(check_selected(table, "schemas", "schema-id", "current-schema-id"));
  TRY(check_selected(table, "partition-specs", "spec-id", "default-spec-id"));
  TRY(check_selected(table, "sort-orders", "order-id", "default-sort-order-id"));
  TRY(normalize_history(table));
  TRY(normalize_each(table, "statistics", normalize_statistics));
  TRY(normalize_each(table, "partition-statistics", normalize_partition_statistics));
  if (table.contains("encryption-keys")) TRY(normalize_each(table, "encryption-keys", normalize_encryption_key));
  map_in(table, "properties");
  derive_members(table);
  return {};
}

void derive_members(json::object& table) {
  const std::int64_t version = number(table, "format-version");
  if (version == 1) {
    json::object schema = *find_by_id(items(table, "schemas"), "schema-id", number(table, "current-schema-id"));
    json::array fields =
        items(*find_by_id(items(table, "partition-specs"), "spec-id", number(table, "default-spec-id")), "fields");
    table["schema"] = std::move(schema);
    table["partition-spec"] = std::move(fields);
  } else {
    table.erase("schema");
    table.erase("partition-spec");
  }
  const auto current = ref_snapshot_id(table, kMainBranch);
  if (current || version < 3) {
    table["current-snapshot-id"] = current.value_or(-1);  // Older readers need the -1.
  } else {
    table["current-snapshot-id"] = nullptr;
  }
}

std::optional<std::int64_t> ref_snapshot_id(const json::object& table, std::string_view ref) {
  return optional_number(child(child(table, "refs"), ref), "snapshot-id");
}

Result<> normalize_snapshot(json::object& snapshot) {
  drop_nulls(snapshot);
  TRY(check_shape(snapshot, "snapshot",
                  {{"snapshot-id", Shape::int64},
                   {"parent-snapshot-id", Shape::int64, kOptional},
                   {"sequence-number", Shape::count, kOptional},
                   {"timestamp-ms", Shape::count},
                   {"manifest-list", Shape::string, !snapshot.contains("manifests")},
                   {"manifests", Shape::string_list, kOptional},
                   {"summary", Shape::string_map, kOptional},
                   {"schema-id", Shape::int32, kOptional},
                   {"first-row-id", Shape::count, kOptional},
                   {"added-rows", Shape::count, snapshot.contains("first-row-id")},
                   {"key-id", Shape::string, kOptional}}));
  if (number(snapshot, "snapshot-id") == -1) return invalid("Invalid snapshot: the id -1 means no snapshot");
  return {};
}

Result<> normalize_ref(std::string_view name, json::object& ref) {
  drop_nulls(ref);
  TRY(check_shape(ref, "ref",
                  {{"snapshot-id", Shape::int64},
                   {"type", Shape::string},
                   {"min-snapshots-to-keep", Shape::int32, kOptional},
                   {"max-snapshot-age-ms", Shape::int64, kOptional},
                   {"max-ref-age-ms", Shape::int64, kOptional}}));
  const std::string type = lower_case(text(ref, "type"));
  if (type != "branch" && type != "tag") return invalid("Invalid ref {}: unknown type {}", name, type);
  ref["type"] = type;
  if (type == "tag" && name == kMainBranch) return invalid("Invalid ref main: it must be a branch");
  for (const std::string_view limit : {"min-snapshots-to-keep", "max-snapshot-age-ms", "max-ref-age-ms"}) {
    const auto value = optional_number(ref, limit);
    if (value && *value <= 0) return invalid("Invalid ref {}: {} must be positive", name, limit);
    if (value && type == "tag" && limit != "max-ref-age-ms") return invalid("Tag {} cannot have {}", name, limit);
  }
  return {};
}

Result<> normalize_statistics(json::object& file) {
  TRY(normalize_partition_statistics(file));
  TRY(check_shape(file, "statistics file",
                  {{"file-footer-size-in-bytes", Shape::count}, {"blob-metadata", Shape::object_list}}));
  for (json::value& blob : list_in(file, "blob-metadata")) {
    drop_nulls(blob.as_object());
    TRY(check_shape(blob.as_object(), "blob metadata",
                    {{"type", Shape::string},
                     {"snapshot-id", Shape::int64},
                     {"sequence-number", Shape::int64},
                     {"fields", Shape::int32_list},
                     {"properties", Shape::string_map, kOptional}}));
  }
  return {};
}

Result<> normalize_partition_statistics(json::object& file) {
  drop_nulls(file);
  return check_shape(
      file, "statistics file",
      {{"snapshot-id", Shape::int64}, {"statistics-path", Shape::string}, {"file-size-in-bytes", Shape::count}});
}

Result<> normalize_encryption_key(json::object& key) {
  drop_nulls(key);
  return check_shape(key, "encryption key",
                     {{"key-id", Shape::string},
                      {"encrypted-key-metadata", Shape::string},
                      {"encrypted-by-id", Shape::string, kOptional},
                      {"properties", Shape::string_map, kOptional}});
}

}  // namespace firn::iceberg
