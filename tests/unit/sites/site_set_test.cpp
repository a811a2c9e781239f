#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "control/peer_rights.h"
#include "firn/base/random_bytes.h"

namespace firn::replication {
namespace {

using ::testing::ElementsAre;

/// West takes all buckets, and north only "lake".
class BucketList : public ::testing::Test {
 protected:
  static Member& north(SiteSet& set) { return set.members[1]; }
  SiteSet with_list(const std::string& bucket, std::uint64_t revision) const {
    SiteSet set = start_;
    north(set).buckets = {bucket};
    north(set).revision = north(set).list_revision = revision;
    return set;
  }

  const Uuid west_ = random_uuid(), north_ = random_uuid();
  const SiteSet start_{.members = {{.id = west_}, {.id = north_, .all_buckets = false, .buckets = {"lake"}}}};
};

TEST_F(BucketList, ChangeSurvivesWhenTheListedSiteReportsItFirst) {
  SiteSet east = start_;
  const SiteSet changed = with_list("logs", 1);
  merge_from_peer(east, north_, changed);
  EXPECT_THAT(north(east).buckets, ElementsAre("lake"));

  SiteSet west = changed;
  merge_site_sets(west, east);
  merge_from_peer(east, west_, west);
  EXPECT_THAT(north(west).buckets, ElementsAre("logs"));
  EXPECT_THAT(north(east).buckets, ElementsAre("logs"));
}

TEST_F(BucketList, ChangeSurvivesConcurrentChangesOfOtherSettings) {
  SiteSet west = with_list("logs", 1), own = start_;
  north(own).url = "https://north";
  north(own).revision = 2;
  merge_from_peer(west, north_, own);
  merge_from_peer(own, west_, west);
  for (SiteSet* set : {&west, &own}) {
    EXPECT_EQ(north(*set).url, "https://north");
    EXPECT_THAT(north(*set).buckets, ElementsAre("logs"));
  }
}

}  // namespace
}  // namespace firn::replication
