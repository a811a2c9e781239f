#include "expired_files.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <set>
#include <string_view>
#include <variant>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/partition_periods.h"
#include "firn/iceberg/schema_columns.h"

namespace firn::iceberg {
namespace {

/// A local day ends last at UTC-12.
constexpr std::chrono::hours kLatestZoneOffset{12};

bool is_time_column(const SchemaColumn* column) {
  return column != nullptr &&
         (column->type.kind == ValueType::Kind::date || column->type.kind == ValueType::Kind::timestamp);
}

/// The columns that partition new files by time.
std::set<std::int32_t> current_time_columns(const TableMetadata& table, const SchemaColumns& columns) {
  const std::int64_t spec_id = number(table.json(), "default-spec-id");
  std::set<std::int32_t> found;
  for (const json::value& spec : items(table.json(), "partition-specs")) {
    if (number(spec.as_object(), "spec-id") != spec_id) continue;
    for (const json::value& field : items(spec.as_object(), "fields")) {
      const SchemaColumn* column = columns.find(optional_number(field.as_object(), "source-id").value_or(-1));
      if (is_time_column(column) && PartitionPeriods(table, column->id).covers(spec_id)) found.insert(column->id);
    }
  }
  return found;
}

/// Whether the file's statistics show a null, or a time at or after `end`. A malformed bound counts as such a time.
bool contradicts_partition(const DataFile& file, const SchemaColumn& column, UnixMs end) {
  const std::int64_t* const nulls = find_statistic(file.null_value_counts, column.id);
  if (nulls != nullptr && *nulls > 0) return true;
  const std::string* const bytes = find_statistic(file.upper_bounds, column.id);
  if (bytes == nullptr) return false;
  const std::optional<Value> upper = decode_bound(column.type, *bytes);
  if (!upper) return true;
  const WideInteger value = std::get<WideInteger>(*upper);
  if (column.type.kind == ValueType::Kind::date) return value * 86'400'000 >= end;
  return value >= WideInteger{end} * (column.type.ticks_per_second() / 1000);
}

}  // namespace

Result<std::int32_t> find_retention_column(const TableMetadata& table, std::string_view name) {
  const SchemaColumns columns = SchemaColumns::of(table);
  if (name.empty()) {
    const std::set<std::int32_t> found = current_time_columns(table, columns);
    if (found.size() == 1) return *found.begin();
    if (found.empty()) return invalid("Row retention needs a table that is partitioned by a date or a timestamp.");
    return invalid("The table is partitioned by {} time columns. Name one with retain_by.", found.size());
  }
  const SchemaColumn* const column = columns.find(name);
  if (column == nullptr) return invalid("The table has no column {}.", name);
  if (is_time_column(column) && PartitionPeriods(table, column->id).any()) return column->id;
  return invalid("The column {} does not partition the table by time.", name);
}

Result<std::string> check_row_retention(const TableMetadata& table, const RowRetention& rule) {
  const auto stopped = [](std::string_view cause) {
    return client_error(Errc::unprocessable,
                        fmt::format("Row retention has stopped, because {}. Set it again, or turn it off.", cause));
  };
  if (table.uuid() != rule.table_uuid) return stopped("the table has another UUID");
  const SchemaColumns columns = SchemaColumns::of(table);
  const SchemaColumn* const column = columns.find(rule.column);
  if (!is_time_column(column)) return stopped("the table no longer has its time column");
  if (!PartitionPeriods(table, rule.column).any()) return stopped("its column no longer partitions the table");
  return column->name;
}

namespace compaction {

Task<ExpiredFiles> find_expired_files(Inventory& inventory, const View& view, const RowRetention& rule, UnixMs now) {
  ExpiredFiles expired;
  CO_TRY_LET(expired.column, check_row_retention(view.table(), rule));
  const SchemaColumn column = *SchemaColumns::of(view.table()).find(rule.column);
  const PartitionPeriods periods(view.table(), rule.column);
  const std::chrono::milliseconds age = column.type.utc ? rule.age : rule.age + kLatestZoneOffset;
  expired.cutoff_ms = now - age.count();
  expired.has_short_periods = periods.has_short_periods();

  const Inventory::Visitor choose = [&](const LiveFile& file, const ManifestEntry& entry) -> Result<> {
    const auto keep = [&expired](const char* reason) { return ++expired.skipped[reason], Unit{}; };
    const std::int32_t spec_id = file.manifest->file.partition_spec_id;
    if (!periods.covers(spec_id)) return keep("is not partitioned by the column");
    if (!file.manifest->fits_spec) return keep("has a partition value of another type");
    const std::optional<UnixMs> end = periods.end_of(spec_id, entry.file.partition);
    if (!end) return keep("has a null partition");
    if (*end > expired.cutoff_ms) return Unit{};
    if (contradicts_partition(entry.file, column, *end)) return keep("has rows outside its partition");
    if (view.is_listed_twice(file.id)) return keep("is listed twice");
    expired.by_partition[file.partition].push_back(&file);
    expired.by_end[*end].push_back(&file);
    return Unit{};
  };
  for (const auto& manifest : view.manifests()) {
    if (manifest->file.content != ManifestContent::data || manifest->files.empty()) continue;
    CO_TRY(co_await inventory.for_each_entry(*manifest, choose));
  }
  co_return expired;
}

}  // namespace compaction
}  // namespace firn::iceberg
