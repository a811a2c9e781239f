#include "firn/iceberg/scan_log.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg {
namespace {

constexpr std::size_t kUsedTablesMax = 10'000, kUsedColumnsMax = 64, kShapesMax = 64, kShapeColumnsMax = 8;
constexpr UnixMs kHourMs = 3'600'000;
constexpr double kHalfLifeHours = 7 * 24;
/// Keeps sums far from overflowing.
constexpr std::uint64_t kScanBytesMax = std::uint64_t{1} << 44;

/// The columns that every matching row is restricted in, and whether only by equality.
std::map<std::int32_t, bool> restricted_columns(const Filter& filter) {
  using enum Filter::Operation;
  std::map<std::int32_t, bool> columns;
  if (filter.is_predicate()) {
    const bool is_range = filter.operation >= less && filter.operation <= less_or_equal;
    const bool selects = is_range || filter.operation == in || filter.operation == starts_with;
    if (selects && filter.transform.keeps_order()) columns[filter.column] = filter.operation == in;
    return columns;
  }
  for (const Filter& child : filter.children) {
    const auto inner = restricted_columns(child);
    if (filter.operation == all || &child == &filter.children.front()) {
      for (const auto& [column, is_equality] : inner) columns[column] |= is_equality;
      continue;
    }
    std::erase_if(columns, [&](const auto& each) { return !inner.contains(each.first); });
    for (auto& [column, is_equality] : columns) is_equality &= inner.at(column);
  }
  return columns;
}

}  // namespace

void TableUsage::decay(UnixMs now) {
  // In whole hours, because rounding would add up over many small steps.
  const UnixMs hours = (now - decayed_ms) / kHourMs;
  decayed_ms = std::min(now, decayed_ms + hours * kHourMs);
  if (hours <= 0) return;
  const double factor = std::exp2(-static_cast<double>(hours) / kHalfLifeHours);
  const auto scale = [factor](std::uint64_t& count) {
    count = static_cast<std::uint64_t>(static_cast<double>(count) * factor);
  };
  scale(weight);
  for (ColumnUse& use : columns) {
    for (std::uint64_t* count : {&use.equality_weight, &use.range_weight, &use.kibibytes}) scale(*count);
  }
  for (ScanShape& shape : shapes) {
    for (std::uint64_t* count : {&shape.weight, &shape.kibibytes, &shape.table_kibibytes}) scale(*count);
  }
  std::erase_if(shapes, [](const ScanShape& shape) { return shape.weight == 0; });
  std::erase_if(columns, [](const ColumnUse& use) { return use.weight() == 0; });
}

void TableUsage::add(const TableUsage& more) {
  weight += more.weight;
  for (const ColumnUse& added : more.columns) {
    auto use = std::ranges::find(columns, added.column, &ColumnUse::column);
    if (use == columns.end()) use = columns.insert(use, {added.column});
    use->equality_weight += added.equality_weight;
    use->range_weight += added.range_weight;
    use->kibibytes += added.kibibytes;
  }
  std::ranges::stable_sort(columns, std::greater(), &ColumnUse::weight);
  columns.resize(std::min(columns.size(), kUsedColumnsMax));
  for (const ScanShape& added : more.shapes) {
    auto shape = std::ranges::find_if(shapes, std::bind_front(&ScanShape::is_like, &added));
    if (shape == shapes.end()) shape = shapes.insert(shape, {added.equalities, added.ranges});
    shape->weight += added.weight;
    shape->kibibytes += added.kibibytes;
    shape->table_kibibytes += added.table_kibibytes;
  }
  std::ranges::stable_sort(shapes, std::greater(), &ScanShape::weight);
  shapes.resize(std::min(shapes.size(), kShapesMax));
}

Result<ScanReport> ScanReport::parse(const json::object& body, const TableMetadata& table) {
  constexpr std::string_view kSize = "total-file-size-in-bytes";
  TRY(check_shape(body, "report", {{"schema-id", Shape::int32, kOptional}, {"metrics", Shape::object, kOptional}}));
  TRY(check_shape(child(body, "metrics"), "metrics", {{kSize, Shape::object, kOptional}}));
  const json::object& size = child(child(body, "metrics"), kSize);
  TRY(check_shape(size, kSize, {{"value", Shape::count, kOptional}}));
  ScanReport report{.bytes = static_cast<std::uint64_t>(optional_number(size, "value").value_or(0))};
  if (const json::value* filter = find_member(body, "filter")) {
    const SchemaColumns columns = SchemaColumns::of(table, optional_number(body, "schema-id"));
    TRY_LET(report.filter, parse_filter(*filter, columns, {.case_sensitive = false, .only_shape = true}));
  }
  return report;
}

void ScanLog::record(BucketId warehouse, Uuid id, const TableMetadata& table, const Filter& filter,
                     std::uint64_t bytes) {
  TableUsage scan{.weight = kScanWeight};
  ScanShape& shape = scan.shapes.emplace_back(ScanShape{.weight = kScanWeight});
  shape.kibibytes = std::min(bytes, kScanBytesMax) >> 10;
  if (const HistoryItem* head = table.history().find_snapshot(table.current_snapshot_id())) {
    const auto size = parse_number(optional_text(child(head->as_object(), "summary"), "total-files-size").value_or(""));
    shape.table_kibibytes = std::min(size.value_or(0), kScanBytesMax) >> 10;
  }
  for (const auto& [column, is_equality] : restricted_columns(filter)) {
    auto& ids = is_equality ? shape.equalities : shape.ranges;
    if (ids.size() < kShapeColumnsMax) ids.push_back(static_cast<std::uint64_t>(column));
    scan.columns.push_back({.column = static_cast<std::uint64_t>(column),
                            .equality_weight = is_equality ? kScanWeight : 0,
                            .range_weight = is_equality ? 0 : kScanWeight,
                            .kibibytes = std::min(bytes, kScanBytesMax) >> 10});
  }
  const MutexLock lock(mutex_);
  if (usages_.size() < kUsedTablesMax || usages_.contains({warehouse, id})) usages_[{warehouse, id}].add(scan);
}

ScanLog::Usages ScanLog::take() {
  const MutexLock lock(mutex_);
  return std::exchange(usages_, {});
}

}  // namespace firn::iceberg
