#include "firn/iceberg/table_metadata.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <set>

#include "document.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/iceberg/expired_history.h"
#include "firn/iceberg/snapshot_index.h"
#include "partitioning.h"
#include "schema.h"
#include "table_document.h"
#include "table_editor.h"

namespace firn::iceberg {
namespace {

constexpr std::int64_t kDefaultFormatVersion = 2;
/// The default of write.metadata.previous-versions-max.
constexpr std::int64_t kDefaultMetadataLogSize = 100;

/// Engines show these as properties, but they are derived from the metadata and never stored.
constexpr auto kReservedProperties = std::to_array<std::string_view>(
    {"format-version", "uuid", "snapshot-count", "current-snapshot-id", "current-snapshot-summary",
     "current-snapshot-timestamp-ms", "current-schema", "default-partition-spec", "default-sort-order"});

/// A requirement that compares one number of the table. Clients match on the text of `label`.
struct IdRequirement {
  std::string_view type;
  std::string_view stated;
  std::string_view member;
  std::string_view label;
};
constexpr auto kIdRequirements = std::to_array<IdRequirement>({
    {"assert-last-assigned-field-id", "last-assigned-field-id", "last-column-id", "last assigned field id"},
    {"assert-current-schema-id", "current-schema-id", "current-schema-id", "current schema"},
    {"assert-last-assigned-partition-id", "last-assigned-partition-id", "last-partition-id",
     "last assigned partition id"},
    {"assert-default-spec-id", "default-spec-id", "default-spec-id", "default partition spec"},
    {"assert-default-sort-order-id", "default-sort-order-id", "default-sort-order-id", "default sort order"},
});

/// Follows only parents that are listed before their children, as those of appended snapshots are.
bool descends_from(const HistoryList& snapshots, std::optional<std::int64_t> id, std::int64_t ancestor) {
  for (auto each = snapshots.rbegin(); each != snapshots.rend() && id != ancestor; ++each) {
    if (each->snapshot_id() == id) id = each->parent_id();
  }
  return id == ancestor;
}

Result<> require_ref(const TableMetadata& metadata, const json::object& requirement) {
  TRY(check_shape(requirement, "requirement",
                  {{"ref", Shape::string},
                   {"snapshot-id", Shape::int64, kOptional},
                   {kOrDescendantMember, Shape::boolean, kOptional}}));
  const json::object& table = metadata.json();
  const std::string_view name = text(requirement, "ref");
  const auto expected = optional_number(requirement, "snapshot-id");
  const auto found = ref_snapshot_id(table, name);
  if (expected == found) return {};
  const bool may_advance = expected && flag(requirement, kOrDescendantMember);
  if (may_advance && descends_from(metadata.history().snapshots, found, *expected)) return {};
  if (!found) return conflict("Requirement failed: branch or tag {} is missing, expected {}", name, *expected);
  const std::string_view type = text(child(child(table, "refs"), name), "type");
  if (!expected) return conflict("Requirement failed: {} {} was created concurrently", type, name);
  return conflict("Requirement failed: {} {} has changed: expected id {}, found {}", type, name, *expected, *found);
}

Result<> require(const TableMetadata& table, std::string_view type, const json::object& requirement) {
  if (type == "assert-create") return conflict("Requirement failed: table already exists");
  if (type == "assert-table-uuid") return require_uuid(requirement, table.uuid(), "UUID");
  if (type == "assert-ref-snapshot-id") return require_ref(table, requirement);
  const auto* rule = std::ranges::find(kIdRequirements, type, &IdRequirement::type);
  if (rule == kIdRequirements.end()) return invalid("Unknown table requirement: {}", type);
  TRY(check_shape(requirement, type, {{rule->stated, Shape::int32}}));
  const std::int64_t expected = number(requirement, rule->stated);
  const std::int64_t found = number(table.json(), rule->member);
  if (expected == found) return {};
  return conflict("Requirement failed: {} changed: expected id {}, found {}", rule->label, expected, found);
}

json::object empty_table(UnixMs now) {
  json::object table{{"format-version", 1},       {"last-updated-ms", now},
                     {"last-column-id", 0},       {"current-schema-id", 0},
                     {"default-spec-id", 0},      {"last-partition-id", kFirstPartitionFieldId - 1},
                     {"default-sort-order-id", 0}};
  for (const std::string_view list : {"schemas", "partition-specs", "sort-orders", "snapshots", "snapshot-log",
                                      "metadata-log", "statistics", "partition-statistics"}) {
    list_in(table, list);
  }
  map_in(table, "properties");
  map_in(table, "refs");
  return table;
}

/// The version that the first upgrade names. A staged creation may ask for one below the default.
json::value initial_format_version(const json::array& updates) {
  for (const json::value& update : updates) {
    const Result<std::string_view> action = action_of(update);
    if (!action || *action != "upgrade-format-version") continue;
    if (const json::value* version = find_member(update.get_object(), "format-version")) return *version;
  }
  return kDefaultFormatVersion;
}

/// The spec or sort order `name` of a create request, pointed at the fresh column ids.
Result<json::object> with_fresh_sources(const json::object& request, std::string_view name,
                                        Result<> (*normalize)(json::object&), const FieldIds& ids) {
  json::object item = child(request, name);
  item.emplace("fields", json::array());
  TRY(normalize(item));
  TRY(map_source_ids(item, ids));
  for (json::value& field : list_in(item, "fields")) field.as_object().erase("field-id");
  return item;
}

bool are_equal(const HistoryList& first, const HistoryList& second) {
  return std::ranges::equal(first, second, [](const HistoryItem& a, const HistoryItem& b) {
    return &a.as_object() == &b.as_object() || a.as_object() == b.as_object();
  });
}

void log_previous_file(json::object& table, std::string_view file, UnixMs written) {
  const auto stated = optional_text(child(table, "properties"), "write.metadata.previous-versions-max");
  const auto size_max = static_cast<std::size_t>(
      std::max<std::int64_t>(1, parse_number<std::int64_t>(stated.value_or("")).value_or(kDefaultMetadataLogSize)));
  json::array& log = list_in(table, "metadata-log");
  log.push_back(json::object{{"timestamp-ms", written}, {"metadata-file", file}});
  if (log.size() > size_max) log.erase(log.begin(), log.end() - size_max);
}

}  // namespace

bool is_own_compaction(const json::object& snapshot) {
  const json::object& summary = child(snapshot, "summary");
  return optional_text(summary, "operation") == "replace" && optional_text(summary, "firn.job") == "compact";
}

bool changes_files(const json::object& snapshot) {
  const json::object& summary = child(snapshot, "summary");
  const auto operation = optional_text(summary, "operation");
  return (operation == "delete" || operation == "overwrite") && !summary.contains("firn.job") &&
         optional_text(summary, "added-equality-deletes").value_or("0") == "0";
}

TableMetadata::TableMetadata(json::object document, SnapshotHistory earlier, bool extends_snapshots)
    : document_(std::move(document)), history_(std::move(earlier)), extends_snapshots_(extends_snapshots) {
  history_.take_from(document_);
}

Result<TableMetadata> TableMetadata::parse(std::string_view file) {
  TRY_LET(json::object document, parse_metadata_file(file));
  TRY(normalize_table(document));
  return TableMetadata(std::move(document));
}

Result<TableMetadata> TableMetadata::create(const json::object& request, const Creation& creation) {
  TRY(check_shape(request, "request",
                  {{"schema", Shape::object},
                   {"location", Shape::string, kOptional},
                   {"partition-spec", Shape::object, kOptional},
                   {"write-order", Shape::object, kOptional},
                   {"properties", Shape::string_map, kOptional}}));
  TRY_LET(const Schema given, Schema::parse(child(request, "schema")));
  FieldIds ids;
  const json::object schema = given.with_fresh_ids(ids);
  TRY_LET(const json::object spec, with_fresh_sources(request, "partition-spec", normalize_spec, ids));
  TRY_LET(const json::object order, with_fresh_sources(request, "write-order", normalize_sort_order, ids));

  json::object properties = child(request, "properties");
  const auto stated_version = optional_text(properties, "format-version");
  const auto version = stated_version ? parse_number<std::int64_t>(*stated_version) : kDefaultFormatVersion;
  if (!version) return invalid("Invalid format-version: {}", *stated_version);
  for (const std::string_view name : kReservedProperties) properties.erase(name);
  properties.emplace("write.parquet.compression-codec", "zstd");  // Without it Java writes gzip.
  if (!properties.contains(kDeleteAfterCommitProperty)) properties.emplace(kExpireMetadataProperty, "true");

  json::array updates{
      {{"action", "upgrade-format-version"}, {"format-version", *version}},
      {{"action", "add-schema"}, {"schema", schema}},
      {{"action", "add-spec"}, {"spec", spec}},
      {{"action", "add-sort-order"}, {"sort-order", order}},
      {{"action", "set-default-sort-order"}, {"sort-order-id", kLastAdded}},
      {{"action", "set-properties"}, {"updates", properties}},
  };
  if (const auto location = optional_text(request, "location")) {
    updates.push_back(json::object{{"action", "set-location"}, {"location", *location}});
  }
  return create_from_updates(updates, creation);
}

Result<TableMetadata> TableMetadata::create_from_updates(const json::array& updates, const Creation& creation) {
  json::object document = empty_table(creation.now);
  json::array all;
  all.push_back(
      json::object{{"action", "upgrade-format-version"}, {"format-version", initial_format_version(updates)}});
  all.insert(all.end(), updates.begin(), updates.end());
  SnapshotHistory none;
  TRY(TableEditor(document, none, creation.now).apply(all));
  document.emplace("table-uuid", creation.uuid);
  document.emplace("location", creation.location);
  return TableMetadata(std::move(document));
}

Result<> TableMetadata::check(const TableMetadata* table, const json::array& requirements) {
  for (const json::value& requirement : requirements) {
    TRY_LET(const std::string_view type, type_of(requirement));
    if (table) {
      TRY(require(*table, type, requirement.get_object()));
    } else if (type != "assert-create") {
      return invalid("A commit that creates a table cannot have the requirement {}", type);
    }
  }
  return {};
}

Result<std::optional<TableMetadata>> TableMetadata::apply(const json::array& updates, std::string_view own_file,
                                                          UnixMs now, bool is_by_job) const {
  json::object edited = document_;
  SnapshotHistory().copy_into(edited);
  SnapshotHistory unedited = history_;
  TableEditor editor(edited, unedited, now, is_by_job);
  TRY(editor.apply(updates));
  TableMetadata next(std::move(edited), std::move(unedited), editor.has_kept_snapshots());
  if (are_equal(next.history_.snapshots, history_.snapshots) && are_equal(next.history_.log, history_.log) &&
      next.document_ == document_) {
    return std::optional<TableMetadata>();
  }
  const UnixMs written = number(next.document_, "last-updated-ms");  // The editor may have repaired it.
  next.document_["last-updated-ms"] = std::max(now, written);        // The clocks of two nodes may differ.
  log_previous_file(next.document_, own_file, written);
  return std::optional(std::move(next));
}

int TableMetadata::format_version() const { return static_cast<int>(number(document_, "format-version")); }

std::string_view TableMetadata::uuid() const { return optional_text(document_, "table-uuid").value_or(""); }

std::string_view TableMetadata::location() const { return without_trailing_slashes(text(document_, "location")); }

std::optional<std::string_view> TableMetadata::property(std::string_view name) const {
  return optional_text(child(document_, "properties"), name);
}

std::optional<std::int64_t> TableMetadata::current_snapshot_id() const {
  return ref_snapshot_id(document_, kMainBranch);
}

std::vector<SnapshotFiles> TableMetadata::snapshots() const {
  std::vector<SnapshotFiles> all;
  for (const HistoryItem& item : history_.snapshots) all.push_back(files_of_snapshot(item.as_object()));
  return all;
}

std::vector<std::string> TableMetadata::statistics_files() const {
  std::vector<std::string> paths;
  for (const std::string_view list : {"statistics", "partition-statistics"}) {
    for (const json::value& file : items(document_, list))
      paths.emplace_back(text(file.as_object(), "statistics-path"));
  }
  return paths;
}

std::vector<std::string> TableMetadata::previous_metadata_files() const {
  std::vector<std::string> paths;
  for (const json::value& entry : items(document_, "metadata-log")) {
    paths.emplace_back(text(entry.as_object(), "metadata-file"));
  }
  return paths;
}

json::object TableMetadata::complete_json() const {
  json::object complete = document_;
  history_.copy_into(complete);
  return complete;
}

std::string TableMetadata::serialize() const { return json::serialize(complete_json()); }

Result<std::string> TableMetadata::serialize_referenced() const {
  std::set<std::int64_t> named;
  for (const auto& ref : child(document_, "refs")) named.insert(number(ref.value().as_object(), "snapshot-id"));
  SnapshotHistory referenced{.log = history_.log};
  for (const HistoryItem& snapshot : history_.snapshots) {
    if (named.contains(snapshot.snapshot_id())) referenced.snapshots.push_back(snapshot);
  }
  return write_metadata_file(document_, &referenced);
}

}  // namespace firn::iceberg
