#include "firn/node/resources/open_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace firn::server {
namespace {

config::Config configured(std::size_t drives, std::size_t nodes = 1) {
  config::Config config;
  config.connections_max = 16'384;
  config.drives.resize(drives);
  if (nodes == 1) return config;
  config.cluster = config::Config::Cluster{};
  config.cluster->nodes.resize(nodes);
  return config;
}

TEST(OpenFiles, SufficeForAllClientsUnderTheUsualLimit) {
  const auto files = share_open_files(1 << 19, configured(24, 16));
  ASSERT_TRUE(files);
  EXPECT_EQ(files->connections, 16'384U);
  EXPECT_EQ(files->segments, 1024U);
  EXPECT_GE(files->peers, 4096U);
}

TEST(OpenFiles, AdmitEveryIoThreadOfEveryPeerOfALargeCluster) {
  config::Config config = configured(12, 79);
  config.io_threads = 64;
  for (const std::uint64_t limit : {32'768U, 65'536U, 1U << 19}) {
    const auto files = share_open_files(limit, config);
    ASSERT_TRUE(files) << files.error().message;
    constexpr std::size_t kEachWay = 78 * 64;
    EXPECT_GE(files->peers, 2 * kEachWay);
    EXPECT_LT(files->connections + 12 * files->segments + files->peers + kEachWay, limit);
  }
}

TEST(OpenFiles, AreLeftToDrivesAndMetadataHoweverManyClientsCome) {
  constexpr std::size_t kIndexAndMetadata = 64 + 512;
  for (const std::uint64_t limit : {2'000U, 4'096U, 20'000U}) {
    const auto files = share_open_files(limit, configured(6));
    ASSERT_TRUE(files) << files.error().message;
    EXPECT_GE(files->connections, 64U);
    EXPECT_LT(files->connections + 6 * files->segments + kIndexAndMetadata, limit);
  }
}

TEST(OpenFiles, AreLeftToTheLogsThatAClusterKeepsForANodeThatIsAway) {
  constexpr std::size_t kGroups = 4;
  constexpr std::size_t kTablesAndLogs = kGroups * (512 + 2 * 384);
  constexpr std::size_t kLimit = 20'000;
  config::Config config = configured(6, 4);
  config.cluster->metadata_groups = kGroups;
  const auto files = share_open_files(kLimit, config);
  ASSERT_TRUE(files) << files.error().message;
  EXPECT_LT(files->connections + 6 * files->segments + files->peers + kTablesAndLogs, kLimit);
}

TEST(OpenFiles, ThatDoNotSufficeEndTheStartWithTheNumberNeeded) {
  EXPECT_EQ(share_open_files(1024, configured(6))->connections, 256U) << "fewer than needed, and it may do";
  const auto files = share_open_files(800, configured(6));
  ASSERT_EQ(files.code(), Errc::invalid_argument);
  EXPECT_THAT(files.error().message, testing::HasSubstr("may have 800 files open, and needs 1696 with 6 drives"));
}

}  // namespace
}  // namespace firn::server
