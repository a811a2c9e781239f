#include "folders.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string_view>
#include <vector>

#include "allowed.h"
#include "firn/identity/principal.h"
#include "firn/policy/named_resources.h"

namespace firn::console {
namespace {

constexpr const char* kBucketArn = "arn:aws:s3:::";
/// Each is one decision, which may ask the external authoriser.
constexpr std::size_t kPrefixChecksMax = 200;

class CallerVariables final : public policy::Context {
 public:
  explicit CallerVariables(const identity::Principal& caller) : caller_(caller) {}
  void find(std::string_view key, std::vector<std::string>& values) const override {
    for (const auto& [name, value] : caller_.context) {
      if (name == key) values.push_back(value);
    }
  }

 private:
  const identity::Principal& caller_;
};

/// The resources of the caller's policies that begin with `top`, without it.
std::set<std::string> named_prefixes(const identity::Principal& caller, const std::string& top) {
  std::set<std::string> prefixes;
  const auto add = [&](const std::vector<identity::NamedPolicy>& policies) {
    for (const identity::NamedPolicy& each : policies) {
      if (!each.policy) continue;
      for (const std::string& arn : policy::resource_prefixes(*each.policy, CallerVariables(caller))) {
        if (arn.starts_with(top)) prefixes.insert(arn.substr(top.size()));
      }
    }
  };
  add(caller.policies);
  for (const auto& limit : caller.limits) add(limit);
  return prefixes;
}

}  // namespace

Task<boost::json::array> find_listable_prefixes(const identity::Principal& caller, gateway::Access& access,
                                                std::string bucket) {
  boost::json::array listable;
  std::size_t checks = 0;
  for (const std::string& prefix : named_prefixes(caller, kBucketArn + bucket + '/')) {
    if (!listable.empty() && prefix.starts_with(std::string_view(listable.back().get_string()))) continue;
    if (++checks > kPrefixChecksMax) break;
    const Need listing{.action = "s3:ListBucket", .bucket = bucket, .key = prefix};
    CO_TRY_LET(const bool allowed, co_await is_allowed(access, listing));
    if (allowed) listable.emplace_back(prefix);
  }
  co_return listable;
}

bool may_create_some_bucket(const identity::Principal& caller, const gateway::Access& access) {
  const auto may_create = [&access](const std::string& name) {
    const std::string arn = kBucketArn + name;
    return name.find('/') == std::string::npos && access.check_policies("s3:CreateBucket", {.arn = arn}).has_value();
  };
  return may_create("*") || std::ranges::any_of(named_prefixes(caller, kBucketArn), may_create);
}

}  // namespace firn::console
