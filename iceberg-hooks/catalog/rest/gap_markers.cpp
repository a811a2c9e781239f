#include "rest/gap_markers.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"

namespace firn::iceberg::rest {

std::set<UnixMs> find_gaps(const TableMetadata& table) {
  const HistoryList& log = table.history().log;
  if (log.empty()) return {};
  std::set<UnixMs> gaps;
  for (const HistoryItem& snapshot : table.history().snapshots) {
    const UnixMs after = time_after(snapshot.time());
    if (after < log.front().time()) gaps.insert(after);
  }
  return gaps;
}

std::string serialize_with_gap_markers(const TableMetadata& table, const std::set<UnixMs>& gaps) {
  const SnapshotsById snapshots = snapshots_by_id(table);
  json::array markers, entries;
  std::int64_t id = 0;
  for (const UnixMs time : gaps) {
    do ++id;
    while (snapshots.contains(id));
    json::object marker{{"snapshot-id", id}, {"timestamp-ms", time}};
    entries.push_back(marker);
    marker["sequence-number"] = 0;
    marker["schema-id"] = number(table.json(), "current-schema-id");
    marker["manifest-list"] = fmt::format("{}/metadata/the-snapshot-of-this-time-has-expired.avro", table.location());
    marker["summary"].emplace_object()["operation"] = "append";
    markers.push_back(std::move(marker));
  }
  json::object marked = table.complete_json();
  for (const auto& [name, added] : {std::pair("snapshots", &markers), std::pair("snapshot-log", &entries)}) {
    json::array& list = marked[name].as_array();
    list.insert(list.begin(), added->begin(), added->end());
  }
  return json::serialize(marked);
}

}  // namespace firn::iceberg::rest
