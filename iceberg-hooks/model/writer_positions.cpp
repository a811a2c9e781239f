#include "firn/iceberg/writer_positions.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "firn/base/numbers.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"

namespace firn::iceberg {
namespace {

constexpr std::string_view kFlinkJobKey = "flink.job-id", kFlinkOperatorKey = "flink.operator-id";
constexpr std::string_view kFlinkCheckpointKey = "flink.max-committed-checkpoint-id";
constexpr std::string_view kSparkQueryKey = "spark.sql.streaming.queryId";
constexpr std::string_view kSparkEpochKey = "spark.sql.streaming.epochId";
/// The rest of the key names the control topic and the consumer group.
constexpr std::string_view kKafkaOffsetsPrefix = "kafka.connect.offsets";
constexpr std::string_view kPositionTimeKey = "firn.position-timestamp-ms";

/// The members of the summary that make up the position of one of its writers.
std::vector<std::string_view> keys_of_position(const std::string& writer) {
  if (writer.starts_with("flink ")) return {kFlinkJobKey, kFlinkOperatorKey, kFlinkCheckpointKey};
  if (writer.starts_with("spark ")) return {kSparkQueryKey, kSparkEpochKey};
  return {writer};
}

/// Empty unless the position is complete. Without an operator, a Flink position would hide those of all operators.
json::object copy_position(const json::object& summary, const std::string& writer) {
  json::object position;
  for (const std::string_view key : keys_of_position(writer)) {
    const auto value = optional_text(summary, key);
    if (!value) return {};
    position[key] = *value;
  }
  return position;
}

}  // namespace

std::vector<std::string> writers_of(const json::object& summary) {
  std::vector<std::string> writers;
  if (summary.contains(kFlinkCheckpointKey)) {
    writers.push_back(fmt::format("flink {} {}", optional_text(summary, kFlinkJobKey).value_or(""),
                                  optional_text(summary, kFlinkOperatorKey).value_or("")));
  }
  if (const auto query = optional_text(summary, kSparkQueryKey)) writers.push_back(fmt::format("spark {}", *query));
  for (const auto& member : summary) {
    if (member.key().starts_with(kKafkaOffsetsPrefix)) writers.emplace_back(member.key());
  }
  return writers;
}

UnixMs position_time(const json::object& summary, UnixMs time) {
  const auto stated = parse_number<UnixMs>(optional_text(summary, kPositionTimeKey).value_or(""));
  return stated && *stated >= 0 ? *stated : time;
}

json::object position_to_carry(const TableMetadata& table, std::size_t depth_min, UnixMs now) {
  if (table.history().snapshots.size() <= depth_min) return {};
  const std::int64_t age_ms =
      parse_number<std::int64_t>(table.property(kWriterAgeProperty).value_or("")).value_or(kDefaultWriterAgeMs);
  const std::vector<const json::object*> chain = ancestors_of(table, table.current_snapshot_id());
  std::set<std::string> seen;
  json::object deepest;
  for (std::size_t depth = 0; depth < chain.size(); ++depth) {
    const json::object& summary = child(*chain[depth], "summary");
    for (const std::string& writer : writers_of(summary)) {
      if (!seen.insert(writer).second || depth < depth_min) continue;
      const UnixMs time = position_time(summary, original_time(*chain[depth]));
      json::object position = copy_position(summary, writer);
      if (position.empty() || now - time > age_ms) continue;
      position[kPositionTimeKey] = std::to_string(time);
      deepest = std::move(position);
    }
  }
  return deepest;
}

}  // namespace firn::iceberg
