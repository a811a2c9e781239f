#include "reach.h"

#include <algorithm>
#include <array>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "allowed.h"
#include "firn/base/try.h"

namespace firn::console {
namespace {

constexpr std::size_t kReachableMax = 1000;

/// Each page is useful with any of its actions.
constexpr auto kPageActions = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"all-buckets", "s3:ListAllMyBuckets"},
    {"load", "firn:GetLoad"},
    {"load", "firn:ListLimits"},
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

/// Whether the caller has the right, and not only because everybody has it.
Task<bool> has_own_right(gateway::ConsoleRequest& request, std::string_view action, gateway::Resource resource) {
  CO_TRY_LET(const bool allowed, as_verdict(co_await request.access().check(action, resource)));
  if (!allowed || !request.is_public(action, resource)) co_return allowed;
  // Named by its ARN alone, the bucket takes no part in the decision with its policy and its ACL.
  const std::string arn = "arn:aws:s3:::" + std::string(resource.bucket);
  co_return request.access().check_policies(action, {.any_key = resource.any_key, .arn = arn}).has_value();
}

Task<bool> has_objects(gateway::ConsoleRequest& request, std::string_view bucket) {
  for (const std::string_view action : {"s3:ListBucket", "s3:GetObject", "s3:PutObject"}) {
    const gateway::Resource resource{.bucket = bucket, .any_key = action != "s3:ListBucket"};
    CO_TRY_LET(const bool has_right, co_await has_own_right(request, action, resource));
    if (has_right) co_return true;
  }
  co_return false;
}

}  // namespace

boost::json::array usable_pages(const gateway::Access& access, const boost::json::array& key_actions) {
  boost::json::array pages;
  for (const auto& [page, action] : kPageActions) {
    const bool is_listed = !pages.empty() && pages.back().get_string() == page;
    if (!is_listed && access.check_policies(action, {})) pages.emplace_back(page);
  }
  const auto lists = [](const boost::json::value& action) {
    return action.get_string().find(":List") != std::string::npos;
  };
  if (std::ranges::any_of(key_actions, lists)) pages.emplace_back("my-keys");
  if (access.check_policies("firn:ListTables", {.any_key = true})) pages.emplace_back("tables");
  return pages;
}

Task<boost::json::object> find_reachable(metadata::Client& metadata, gateway::ConsoleRequest& request) {
  CO_TRY_LET(const auto all, co_await metadata.list_buckets({}, {}, std::numeric_limits<std::size_t>::max()));
  boost::json::array buckets, warehouses;
  for (const metadata::Bucket& bucket : all) {
    if (std::max(buckets.size(), warehouses.size()) == kReachableMax) break;
    const Need namespaces{.action = "s3tables:ListNamespaces", .bucket = bucket.name};
    CO_TRY_LET(const bool has_tables, co_await is_allowed(request.access(), namespaces));
    if (has_tables) warehouses.emplace_back(bucket.name);
    CO_TRY_LET(const bool is_own, co_await has_objects(request, bucket.name));
    if (!is_own) continue;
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
