#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/iceberg/partition_periods.h"
#include "snapshot_ages.h"

namespace firn::iceberg::tiering {
namespace {
namespace tiering_test {

using testing::ElementsAre;
using testing::Pair;

constexpr UnixMs kHour = 3'600'000;
constexpr UnixMs kDay = 24 * kHour;

TableMetadata table_with(const std::string& members) {
  return TableMetadata::parse(R"({"format-version": 2, "table-uuid": "9c12d441-03fe-4693-9a96-a0705ddf69c1",
      "location": "s3://b/t", "last-sequence-number": 0, "last-updated-ms": 0, "last-column-id": 4,
      "current-schema-id": 0, "schemas": [{"type": "struct", "schema-id": 0, "fields": [
        {"id": 1, "name": "at", "required": false, "type": "timestamptz"},
        {"id": 2, "name": "n", "required": false, "type": "int"},
        {"id": 3, "name": "s", "required": false, "type": {"type": "struct", "fields": [
          {"id": 4, "name": "on", "required": false, "type": "date"}]}}]}],
      "default-sort-order-id": 0, "sort-orders": [{"order-id": 0, "fields": []}],
      "default-spec-id": 0, "last-partition-id": 1009, )" +
                              members + "}")
      .value();
}

/// `fields` are pairs of a source column and a transform.
std::optional<UnixMs> end_of(const std::vector<std::pair<int, std::string>>& fields,
                             const std::vector<PartitionValue>& values) {
  std::string list;
  for (int id = 1000; const auto& [source, transform] : fields) {
    list += std::string(list.empty() ? "" : ",") + R"({"name": "p)" + std::to_string(id) + R"(", "field-id": )" +
            std::to_string(id) + R"(, "source-id": )" + std::to_string(source) + R"(, "transform": ")" + transform +
            "\"}";
    ++id;
  }
  return PartitionPeriods(table_with(R"("partition-specs": [{"spec-id": 0, "fields": [)" + list + "]}]"))
      .end_of(0, values);
}

PartitionValue number(std::int64_t value) { return value; }

TEST(PartitionPeriods, EndWithTheirUnit) {
  EXPECT_EQ(end_of({{1, "year"}}, {number(2)}), (365 + 365 + 366) * kDay);
  EXPECT_EQ(end_of({{1, "month"}}, {number(1)}), (31 + 28) * kDay);
  EXPECT_EQ(end_of({{1, "month"}}, {number(-2)}), -31 * kDay);
  EXPECT_EQ(end_of({{1, "day"}}, {number(10)}), 11 * kDay);
  EXPECT_EQ(end_of({{1, "hour"}}, {number(10)}), 11 * kHour);
  EXPECT_EQ(end_of({{1, "identity"}}, {number(5'000)}), 6);
  EXPECT_EQ(end_of({{4, "identity"}}, {number(10)}), 11 * kDay);
}

TEST(PartitionPeriods, TakeTheLatestOfAllTimeFields) {
  EXPECT_EQ(end_of({{2, "identity"}, {1, "day"}, {4, "day"}}, {number(99), number(20), number(10)}), 21 * kDay);
  EXPECT_EQ(end_of({{1, "day"}, {4, "day"}}, {number(20), PartitionValue()}), std::nullopt);
  EXPECT_EQ(end_of({{2, "identity"}, {1, "bucket[4]"}}, {number(1), number(1)}), std::nullopt);
  EXPECT_EQ(end_of({{1, "day"}}, {}), std::nullopt);
}

TEST(PartitionPeriods, KeepAbsurdValuesInTheFuture) {
  for (const char* transform : {"year", "month", "day", "hour", "identity"}) {
    EXPECT_GT(end_of({{1, transform}}, {number(std::numeric_limits<std::int64_t>::max())}), 1'000'000 * kDay);
  }
}

/// Snapshot N was created at 100 N. 1 has the children 2 and 3. The child of 2 has expired. 5 is staged.
TableMetadata branched_table(const std::string& more_refs) {
  std::string snapshots;
  for (const auto& [id, parent] : {std::pair(1, 0), {2, 1}, {3, 1}, {5, 3}, {6, 3}}) {
    snapshots += std::string(snapshots.empty() ? "" : ",") + R"({"manifest-list": "l", "snapshot-id": )" +
                 std::to_string(id) + R"(, "parent-snapshot-id": )" + std::to_string(parent) + R"(, "timestamp-ms": )" +
                 std::to_string(100 * id) + "}";
  }
  return table_with(R"("partition-specs": [{"spec-id": 0, "fields": []}], "current-snapshot-id": 3,
      "snapshot-log": [{"snapshot-id": 6, "timestamp-ms": 600}, {"snapshot-id": 3, "timestamp-ms": 900}],
      "refs": {"t": {"type": "tag", "snapshot-id": 2})" +
                    more_refs + R"(}, "snapshots": [)" + snapshots + "]");
}

std::vector<std::pair<std::int64_t, UnixMs>> ages(const TableMetadata& table, const TieringState& state) {
  std::vector<std::pair<std::int64_t, UnixMs>> pairs;
  for (const AgedSnapshot& each : snapshots_by_recency(table, state.departures))
    pairs.emplace_back(each.files.id, each.left_ms);
  return pairs;
}

TEST(SnapshotAges, FollowFromChildrenRollbacksAndLaterCommits) {
  EXPECT_THAT(ages(branched_table(""), {}),
              ElementsAre(Pair(3, kNever), Pair(6, 900), Pair(5, 600), Pair(1, 300), Pair(2, 300)));
}

TEST(SnapshotAges, UseTheOriginalTimeOfAMovedCompaction) {
  const TableMetadata table = table_with(R"("partition-specs": [{"spec-id": 0, "fields": []}], "current-snapshot-id": 2,
      "snapshots": [{"snapshot-id": 1, "timestamp-ms": 100, "manifest-list": "l"},
                    {"snapshot-id": 2, "timestamp-ms": 200, "manifest-list": "l", "parent-snapshot-id": 1,
                     "summary": {"operation": "replace", "firn.original-timestamp-ms": "900"}}])");
  EXPECT_THAT(ages(table, {}), ElementsAre(Pair(2, kNever), Pair(1, 900)));
}

TEST(SnapshotAges, RememberWhenABranchWasDeleted) {
  TieringState state;
  note_heads(branched_table(R"(, "b": {"type": "branch", "snapshot-id": 1})"), 1'000, {}, state);
  EXPECT_THAT(state.heads, ElementsAre(1, 3));
  for (const UnixMs now : {2'000, 3'000}) {
    note_heads(branched_table(""), now, {}, state);
    EXPECT_THAT(ages(branched_table(""), state)[1], Pair(1, 2'000));
  }
}

}  // namespace tiering_test
}  // namespace
}  // namespace firn::iceberg::tiering
