#include "firn/admin/status_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace firn::server {
namespace {
namespace status_metrics_test {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr DriveIndex kFirst{0};
constexpr DriveIndex kSecond{1};

StatusReading two_drives() {
  StatusReading reading{.write_quorum = true, .drives_in = 2};
  reading.drives = {{.index = kFirst, .in = true, .well = true}, {.index = kSecond, .in = true, .well = true}};
  reading.groups = {{.leads = true, .has_leader = true}};
  return reading;
}

class StatusMetricsTest : public testing::Test {
 protected:
  MetricRegistry registry_;
  StatusMetrics metrics_{registry_};
};

TEST_F(StatusMetricsTest, TellsADriveThatIsOutAndNothingOfItsSpace) {
  auto reading = two_drives();
  metrics_.show(reading);
  EXPECT_THAT(registry_.text(), Not(HasSubstr("firn_drive_free_bytes{"))) << "nobody knows it yet";
  metrics_.show_space(kFirst, {.capacity_bytes = 100, .allocated_bytes = 30});
  metrics_.show_space(kSecond, {.capacity_bytes = 100, .allocated_bytes = 101});
  EXPECT_THAT(registry_.text(), HasSubstr("firn_drive_free_bytes{drive=\"1\"} 70\n"));
  EXPECT_THAT(registry_.text(), HasSubstr("firn_drive_free_bytes{drive=\"2\"} 0\n"));

  reading.drives_in = reading.drives_out = 1;
  reading.drives[1].in = reading.drives[1].well = false;
  metrics_.show(reading);
  const std::string text = registry_.text();
  EXPECT_THAT(text, HasSubstr("firn_drives{state=\"out\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("firn_drive_in{drive=\"2\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("firn_drive_free_bytes{drive=\"1\"} 70\n"));
  EXPECT_THAT(text, Not(HasSubstr("firn_drive_free_bytes{drive=\"2\"}")));
}

TEST_F(StatusMetricsTest, SaysNoMoreOfARetiredDriveThatItIsOut) {
  auto reading = two_drives();
  reading.drives[1].in = false;
  metrics_.show(reading);
  EXPECT_THAT(registry_.text(), HasSubstr("firn_drive_in{drive=\"2\"} 0\n"));
  reading.drives.pop_back();
  metrics_.show(reading);
  EXPECT_THAT(registry_.text(), Not(HasSubstr("firn_drive_in{drive=\"2\"}")));
}

TEST_F(StatusMetricsTest, CountsOnWhereRepairBeginsToCountAnew) {
  auto reading = two_drives();
  for (const std::uint64_t repaired : {5, 7, 7, 0, 3}) {
    reading.repair.extents_repaired = repaired;
    metrics_.show(reading);
  }
  EXPECT_THAT(registry_.text(), HasSubstr("firn_repaired_extents_total 10\n"));
}

TEST_F(StatusMetricsTest, TellsOfNodesInAClusterAlone) {
  auto reading = two_drives();
  metrics_.show(reading);
  EXPECT_THAT(registry_.text(), Not(HasSubstr("firn_nodes")));
  reading.nodes = StatusReading::Nodes{.reached = 3, .lost = 1, .clocks_apart_seconds = 3600};
  metrics_.show(reading);
  EXPECT_THAT(registry_.text(), HasSubstr("firn_nodes{state=\"lost\"} 1\n"));
  EXPECT_THAT(registry_.text(), HasSubstr("firn_clock_difference_seconds 3600\n"));
}

}  // namespace status_metrics_test
}  // namespace
}  // namespace firn::server
