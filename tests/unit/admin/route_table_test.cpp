#include "route_table.h"

#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <sstream>

namespace firn::server {
namespace {

std::string_view action_of(std::string_view method, std::string_view path) {
  const auto match = find_route(method, path);
  return match ? match->route->action : "none";
}

TEST(APathPattern, CapturesItsPlaceholders) {
  const auto values = match_path("tiers/{name}/drives/{id}", "tiers/cold/drives/65535");
  ASSERT_TRUE(values);
  EXPECT_EQ(values->name, "cold");
  EXPECT_EQ(values->id, 65535);
}

TEST(APathPattern, RejectsOtherSegmentsAndInvalidIds) {
  for (const char* path :
       {"", "nodes", "nodes/1", "nodes//drain", "nodes/0/drain", "nodes/65537/drain", "nodes/-1/drain",
        "nodes/1x/drain", "nodes/1/drain/", "/nodes/1/drain", "nodes/1/2/drain", "nodes/{id}/drain"}) {
    EXPECT_FALSE(match_path("nodes/{id}/drain", path)) << path;
  }
  EXPECT_FALSE(match_path("jobs/{name}", "jobs/"));
}

TEST(TheRouteTable, SelectsByMethodAndPath) {
  EXPECT_EQ(action_of("GET", "jobs/scrub"), "firn:GetJob");
  EXPECT_EQ(action_of("POST", "jobs/scrub"), "firn:Scrub");
  EXPECT_EQ(action_of("POST", "nodes/2/retire"), "firn:RetireNode");
  EXPECT_EQ(action_of("POST", "jobs/other"), "none");
  EXPECT_EQ(action_of("GET", "level"), "none");
}

TEST(TheRouteTable, HasNoRowThatAnEarlierOneHides) {
  for (const Route& route : admin_routes()) {
    std::string path(route.path);
    if (const auto at = path.find("{id}"); at != std::string::npos) path.replace(at, 4, "1");
    EXPECT_EQ(action_of(route.method, path), route.action) << path;
  }
}

TEST(TheRouteTable, GivesEachRouteItsOwnDocumentedAction) {
  std::ostringstream page;
  page << std::ifstream(FIRN_REPOSITORY "/docs/operations/admin-api.md").rdbuf();
  std::set<std::string_view> actions;
  for (const Route& route : admin_routes()) {
    // LDAP users and groups need the same rights as local ones, so that one Deny covers both.
    // A table's review reveals its grants, so it needs the right to list those.
    // The limits of buckets, users and groups have one right to set them, and one to clear them.
    const bool shares_action =
        route.path.starts_with("ldap/") || route.path == "tables/access" || route.path.starts_with("limits/");
    EXPECT_TRUE(shares_action || actions.insert(route.action).second) << route.action;
    EXPECT_NE(page.str().find("`" + std::string(route.action) + "`"), std::string::npos) << route.action;
  }
}

}  // namespace
}  // namespace firn::server
