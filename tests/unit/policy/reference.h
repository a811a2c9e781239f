#pragma once

#include <boost/json/value.hpp>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "firn/policy/policy.h"

/// A slow evaluator that interprets the JSON of valid policies. It shares no code with the product's.
namespace firn::policy::reference {

using Keys = std::multimap<std::string, std::string>;

/// The product's view of the same keys.
class KeysContext final : public Context {
 public:
  explicit KeysContext(Keys keys) : keys_(std::move(keys)) {}
  void find(std::string_view key, std::vector<std::string>& values) const override {
    const auto [first, last] = keys_.equal_range(std::string(key));
    for (auto entry = first; entry != last; ++entry) values.push_back(entry->second);
  }

 private:
  Keys keys_;
};

struct Table {
  std::string bucket, prefix, arn;
  bool write = false;
};

struct Request {
  enum class Who { anonymous, server_root, account_root, user, role };
  Who who = Who::anonymous;
  std::string account, arn, role_arn, canonical_id;
  std::vector<boost::json::value> policies;
  std::vector<std::vector<boost::json::value>> limits;
  std::optional<Table> table;

  std::string owner;
  std::optional<boost::json::value> bucket_policy;
  bool acl_account = false, acl_public = false, policy_only_denies = false;

  std::string action, resource;
  Keys keys;
};

enum class Outcome { allowed, denied_explicitly, denied };
Outcome decide(const Request& request);

}  // namespace firn::policy::reference
