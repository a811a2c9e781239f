#include "long_term_points.h"

#include <algorithm>
#include <utility>

#include "firn/iceberg/json_shape.h"

namespace firn::iceberg::cleanup {

LongTermPoints plan_long_term_points(const TableMetadata& table, PointPeriod period, std::uint32_t count, UnixMs now) {
  const UnixMs oldest_end = period_start(period, now, 1 - std::int64_t{count});
  const json::object& refs = child(table.json(), "refs");
  LongTermPoints points;
  for (const auto& ref : refs) {
    if (!is_restore_point(period, ref.key(), ref.value().as_object())) continue;
    if (restore_point_time(period, ref.key()) < oldest_end) {
      points.expired.emplace_back(ref.key());
    } else {
      points.kept.emplace(ref.key(), number(ref.value().as_object(), "snapshot-id"));
    }
  }
  const HistoryList& log = table.history().log;
  for (std::size_t next = 1; next < log.size(); ++next) {
    const UnixMs replaced = std::min(log[next].time(), now);
    UnixMs end = std::max(period_start(period, std::clamp<UnixMs>(log[next - 1].time(), 0, now), 1), oldest_end);
    if (end > replaced || !table.history().find_snapshot(log[next - 1].snapshot_id())) continue;
    for (; end <= replaced; end = period_start(period, end, 1)) {
      std::string name = restore_point_name(period, end - 1);
      if (!refs.contains(name)) points.kept.emplace(std::move(name), log[next - 1].snapshot_id());
    }
  }
  return points;
}

}  // namespace firn::iceberg::cleanup
