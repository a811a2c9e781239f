#include "workload.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>

namespace firn::iceberg {
namespace {

/// A line through a Hilbert curve of N equal parts meets about this many times the square root of N.
constexpr double kCurveFactor = 1.5;
/// The most that one sort orders.
constexpr double kSortedRunBytes = 4.0 * (1 << 30);
/// The estimates are rough, so a smaller saving is no reason to sort.
constexpr double kSavedShareMin = 0.2;
constexpr double kComparedScansMin = 20;

double scans_of(const ScanShape& shape) { return static_cast<double>(shape.weight) / kScanWeight; }

double mean_bytes(const ScanShape& shape) { return 1024 * static_cast<double>(shape.kibibytes) / scans_of(shape); }

double size_of(const Workload& workload) {
  double largest = 1;
  for (const ScanShape& shape : workload.shapes) largest = std::max(largest, mean_bytes(shape));
  return workload.table_bytes > 0 ? workload.table_bytes : largest;
}

double planned_share(const ScanShape& shape, double table_bytes) {
  if (shape.table_kibibytes > 0) table_bytes = 1024 * static_cast<double>(shape.table_kibibytes) / scans_of(shape);
  return std::min(mean_bytes(shape) / table_bytes, 1.0);
}

ColumnIds columns_of(const ScanShape& shape) {
  ColumnIds ids(shape.equalities.begin(), shape.equalities.end());
  ids.insert(shape.ranges.begin(), shape.ranges.end());
  return ids;
}

/// The share of the table that such a scan reads once each partition is sorted by `order`, if it can skip units of that
/// size. A sort destroys any other order, such as that in which the rows arrived.
double share_under(const Workload& workload, const ScanShape& shape, const ColumnIds& order, double unit_bytes) {
  const double size = size_of(workload), planned = planned_share(shape, size);
  const ColumnIds columns = columns_of(shape);
  if (columns.empty()) return planned;
  const auto partitions_by = [&](std::uint64_t id) { return workload.partition_columns.contains(id); };
  const double reach = std::ranges::any_of(columns, partitions_by) ? std::max(planned, 1 / workload.partitions) : 1;
  // A scan that skips files today shows how much its filter matches, but not which of its columns does that.
  const double seen = planned / reach;
  const bool keeps_all = std::ranges::all_of(columns, [&](auto id) { return order.contains(id); });
  double matching = keeps_all ? seen : 1;
  for (const std::uint64_t id : order) {
    if (std::ranges::count(shape.equalities, id) != 0) matching = std::min(matching, kEqualityShare);
    if (std::ranges::count(shape.ranges, id) == 0) continue;
    const bool is_served = partitions_by(id) || seen < 0.9;
    matching = std::min(matching, is_served ? std::max(seen, kRangeShare) : kRangeShare);
  }
  const double units = std::min(size / workload.partitions, kSortedRunBytes) / unit_bytes;
  return reach *
         std::min(1.0, order.size() == 1 ? std::max(matching, 1 / units) : matching + kCurveFactor / std::sqrt(units));
}

/// Without an order: today's cost.
double cost_under(const Workload& workload, const std::optional<ColumnIds>& order, double unit_bytes) {
  double cost = 0;
  for (const ScanShape& shape : workload.shapes) {
    double share = share_under(workload, shape, order.value_or(workload.ordered), unit_bytes);
    if (!order) share = std::min(share, planned_share(shape, size_of(workload)));
    cost += scans_of(shape) * share;
  }
  return cost;
}

}  // namespace

std::optional<ColumnIds> Workload::best_order(const std::vector<ColumnIds>& candidates) const {
  const double group_bytes = std::min<double>(file_bytes, kSortedGroupBytes);
  const double read = cost_under(*this, std::nullopt, group_bytes),
               planned = cost_under(*this, std::nullopt, file_bytes);
  double least = read - std::max(kScansPerSort, kSavedShareMin * read);
  std::optional<ColumnIds> best;
  for (const ColumnIds& order : candidates) {
    const double cost = cost_under(*this, order, group_bytes);
    constexpr double kRounding = 1.02;  // A table's size includes its delete files, and sizes are whole kibibytes.
    if (cost >= least || cost_under(*this, order, file_bytes) > kRounding * planned) continue;
    least = cost;
    best = order;
  }
  return best;
}

std::optional<Workload::Comparison> Workload::compare_with(const std::vector<ScanShape>& before) const {
  const double size = size_of(*this);
  double scans = 0, cost = 0, cost_before = 0;
  std::map<std::uint64_t, double> losses;
  for (const ScanShape& shape : shapes) {
    const auto earlier = std::ranges::find_if(before, std::bind_front(&ScanShape::is_like, &shape));
    if (earlier == before.end()) continue;
    const double count = scans_of(shape), now = planned_share(shape, size), then = planned_share(*earlier, size);
    scans += count;
    cost += count * now;
    cost_before += count * then;
    for (const std::uint64_t id : columns_of(shape)) losses[id] += count * (now - then);
  }
  if (scans < kComparedScansMin || cost_before <= 0) return std::nullopt;
  std::erase_if(losses, [this](const auto& loss) { return loss.second <= 0 || constant_columns.contains(loss.first); });
  const auto worst = std::ranges::max_element(losses, {}, [](const auto& loss) { return loss.second; });
  return Comparison{cost / cost_before, worst == losses.end() ? std::nullopt : std::optional(worst->first)};
}

}  // namespace firn::iceberg
