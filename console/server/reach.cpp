#include "reach.h"

#include <algorithm>
#include <array>
#include <limits>
#include <span>
#include <string_view>
#include <utility>

#include "firn/base/try.h"

namespace firn::console {
namespace {

constexpr std::size_t kReachableMax = 1000;

/// Each page is useful with any of its actions.
constexpr auto kPageActions = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"tiers", "firn:ListTiers"},
    {"sites", "firn:GetSiteStatus"},
    {"sites", "firn:ListReplicationTargets"},
    {"sites", "firn:GetImport"},
    {"users", "firn:ListUsers"},
    {"groups", "firn:ListGroups"},
    {"roles", "firn:ListRoles"},
    {"keys", "firn:ListKeys"},
    {"policies", "firn:ListPolicies"},
    {"explain", "firn:ExplainPolicy"},
});

Task<bool> allows_any(gateway::Access& access, std::span<const std::string_view> actions, gateway::Resource resource) {
  for (const std::string_view action : actions) {
    const Result<> allowed = co_await access.check(action, resource);
    if (allowed) co_return true;
    if (allowed.code() != Errc::access_denied) co_return allowed.error();
  }
  co_return false;
}

}  // namespace

boost::json::array usable_pages(const gateway::Access& access, std::string_view caller_arn) {
  boost::json::array pages;
  for (const auto& [page, action] : kPageActions) {
    const bool is_listed = !pages.empty() && pages.back().get_string() == page;
    if (!is_listed && access.check_policies(action, {})) pages.emplace_back(page);
  }
  if (access.check_policies("iam:ListAccessKeys", {.arn = caller_arn})) pages.emplace_back("my-keys");
  if (access.check_policies("firn:ReviewAccess", {.any_key = true})) pages.emplace_back("table-access");
  return pages;
}

Task<boost::json::object> find_reachable(metadata::Client& metadata, gateway::Access& access) {
  static constexpr auto kListing = std::to_array<std::string_view>({"s3:ListBucket"});
  static constexpr auto kOnObjects = std::to_array<std::string_view>({"s3:GetObject", "s3:PutObject"});
  static constexpr auto kOnWarehouse = std::to_array<std::string_view>({"s3tables:ListNamespaces"});
  CO_TRY_LET(const auto all, co_await metadata.list_buckets({}, {}, std::numeric_limits<std::size_t>::max()));
  boost::json::array buckets, warehouses;
  for (const metadata::Bucket& bucket : all) {
    if (std::max(buckets.size(), warehouses.size()) == kReachableMax) break;
    const gateway::Resource whole{.bucket = bucket.name}, any_object{.bucket = bucket.name, .any_key = true};
    CO_TRY_LET(const bool lists, co_await allows_any(access, kListing, whole));
    CO_TRY_LET(const bool has_objects, co_await allows_any(access, kOnObjects, any_object));
    CO_TRY_LET(const bool has_tables, co_await allows_any(access, kOnWarehouse, whole));
    if (has_tables) warehouses.emplace_back(bucket.name);
    if (!lists && !has_objects) continue;
    boost::json::object& row = buckets.emplace_back(boost::json::object()).get_object();
    row["name"] = bucket.name;
    row["created_ms"] = bucket.created_ms;
  }
  boost::json::object reachable;
  reachable["buckets"] = std::move(buckets);
  reachable["warehouses"] = std::move(warehouses);
  co_return reachable;
}

}  // namespace firn::console
