#include "firn/base/time_formats.h"
#include "firn/iceberg/restore_points.h"
#include "model_table.h"
#include "retention.h"

namespace firn::iceberg::compaction {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

UnixMs at(std::string_view time) { return parse_rfc3339(time).value(); }

/// Snapshot N is committed at the Nth time.
ModelTable table_with_commits(std::initializer_list<std::string_view> times) {
  ModelTable table;
  for (const std::string_view time : times) {
    table.now = at(time);
    table.append();
  }
  return table;
}

cleanup::ExpiryPlan plan_points(const ModelTable& table, std::uint32_t days, std::uint32_t months) {
  const ExpiryOptions options{
      .older_than = std::chrono::milliseconds(0), .daily_points = days, .monthly_points = months};
  return cleanup::plan_expiry(*table.metadata, options, table.now + 1).value();
}

TEST(RestorePointName, EndsWithItsPeriod) {
  EXPECT_EQ(restore_point_time(PointPeriod::month, "firn-2028-02"), at("2028-03-01T00:00:00Z"));
  EXPECT_EQ(restore_point_time(PointPeriod::month, "firn-2027-12"), at("2028-01-01T00:00:00Z"));
  EXPECT_EQ(restore_point_time(PointPeriod::day, "firn-2028-02-29"), at("2028-03-01T00:00:00Z"));
  for (const char* name : {"firn-2027-02-29", "firn-2027-13", "firn-2027-1", "firn-2027", "firn-release", "2027-01"}) {
    for (const PointPeriod period : kPointPeriods) EXPECT_EQ(restore_point_time(period, name), std::nullopt) << name;
  }
}

TEST(LongTermPoints, HaveTheLastCommitBeforeMidnight) {
  const ModelTable table = table_with_commits({"2027-12-31T23:59:59.999Z", "2028-01-01T00:00:00Z",
                                               "2028-02-28T12:00:00Z", "2028-02-29T23:59:59Z", "2028-03-01T00:00:00Z"});
  const cleanup::ExpiryPlan plan = plan_points(table, 1, 3);
  EXPECT_THAT(plan.restore_points, ElementsAre(Pair("firn-2027-12", 1), Pair("firn-2028-01", 2),
                                               Pair("firn-2028-02", 4), Pair("firn-2028-02-29", 4)));
  EXPECT_THAT(plan.snapshots, ElementsAre(3));
}

TEST(LongTermPoints, CoverAnIdleGapOnceTheHeadIsReplaced) {
  ModelTable table = table_with_commits({"2027-01-10T10:00:00Z"});
  table.now = at("2027-06-02T10:00:00Z");
  EXPECT_TRUE(plan_points(table, 2, 2).empty());
  table.append();
  EXPECT_THAT(plan_points(table, 2, 2).restore_points,
              ElementsAre(Pair("firn-2027-04", 1), Pair("firn-2027-05", 1), Pair("firn-2027-05-31", 1),
                          Pair("firn-2027-06-01", 1)));
}

TEST(LongTermPoints, ExpireWithTheirSnapshotsButLeaveTheTagsOfUsers) {
  ModelTable table = table_with_commits({"2027-03-01T10:00:00Z", "2027-03-02T10:00:00Z", "2027-03-03T10:00:00Z",
                                         "2027-03-04T10:00:00Z", "2027-03-05T10:00:00Z"});
  table.set_ref("firn-2027-03-01", "tag", 1);
  table.apply(R"({"action":"set-snapshot-ref","ref-name":"firn-2027-03-02","type":"tag","snapshot-id":2,
                  "max-ref-age-ms":9999999999})");
  table.set_ref("firn-2027-03-04", "branch", 5);
  table.set_ref("release", "tag", 3);
  const cleanup::ExpiryPlan plan = plan_points(table, 1, 0);
  EXPECT_THAT(plan.refs, ElementsAre("firn-2027-03-01"));
  EXPECT_THAT(plan.restore_points, IsEmpty());
  EXPECT_THAT(plan.snapshots, ElementsAre(1, 4));
  EXPECT_THAT(plan_points(table, 0, 0).refs, IsEmpty());
}

TEST(LongTermPoints, FollowARollback) {
  ModelTable table = table_with_commits({"2027-03-01T10:00:00Z", "2027-03-01T11:00:00Z"});
  table.now = at("2027-03-02T10:00:00Z");
  table.set_ref("main", "branch", 1);
  table.now = at("2027-03-03T10:00:00Z");
  table.append();
  EXPECT_THAT(plan_points(table, 5, 0).restore_points,
              ElementsAre(Pair("firn-2027-03-01", 2), Pair("firn-2027-03-02", 1)));
}

}  // namespace
}  // namespace firn::iceberg::compaction
