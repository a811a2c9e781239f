#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/identity/principal.h"

namespace firn::identity {

/// The resource's side of a decision.
struct Target {
  std::string_view account;                ///< The owner. Empty: the caller's own account.
  const policy::Policy* policy = nullptr;  ///< The bucket policy or the trust policy.
  bool is_role = false;                    ///< The trust policy must allow, even within the account.
  bool acl_grants_account = false;         ///< An ACL grants the action to the caller's account.
  bool acl_grants_public = false;          ///< An ACL grants it to a group that includes the caller.
  bool policy_only_denies = false;         ///< The bucket policy cannot allow this caller.
  /// For vended credentials: the current state of their table.
  enum class Table : std::uint8_t { live, dropped, replaced };
  Table table = Table::live;
  std::string_view table_arn = {};  ///< Its present name. Empty: the name in the credentials.
};

/// The views last as long as the principal and the target's policy.
struct Decision {
  enum class Reason : std::uint8_t { owner, statement, acl, explicit_deny, no_allow, outside_limit };
  bool allowed = false;
  Reason reason = Reason::no_allow;
  std::string_view policy = {};  ///< The name of the policy that decided, if one did.
  std::string_view sid = {};
  std::uint32_t statement = 0;
  policy::Dialect dialect = policy::Dialect::aws;  ///< That policy's dialect.
  bool is_over_budget = false;                     ///< With `explicit_deny`: the matching took too long.
};

/// Decision::policy of a request that lacks an S3 right in a shared location.
inline constexpr std::string_view kSharedLocationRule = "the table's shared location";

// Context keys that no client can set.
/// Makes a question about a bucket, or a key that ends with '/', one about every key below it.
inline constexpr std::string_view kEveryKeyBelow = "firn:everykeybelow";
/// The ARN of the table whose location holds the key. Rights to the table's data then count as rights to the key.
inline constexpr std::string_view kTableOfKey = "firn:tableofkey";

/// The name of the S3 operation, which the gateway sets.
inline constexpr std::string_view kOperationKey = "firn:operation";

/// AWS's evaluation logic. `principal` is null for an anonymous caller. Adds the principal's names and condition keys
/// to the question. Pure.
Decision decide(const Principal* principal, const policy::Question& question, const Target& target);

/// Decides a "firn:" action on a bucket or table. A Deny of the resource always holds. An Allow must be for the whole
/// server, unless its policy has the resource mark and `may_delegate` is set.
Decision decide_scoped(const Principal* principal, const policy::Question& question, bool may_delegate);
/// Whether one of its own or its groups' policies has that mark.
bool has_resource_mark(const Principal* principal);

/// Allows, unless a statement that names tables denies the question.
Decision decide_table_denies(const Principal* principal, const policy::Question& question, const Target& target);
bool has_table_denies(const Principal* principal, const policy::Policy* bucket_policy);

/// Denies if a resource's move from `former_arn` to the question's resource gives the action to the caller, or to any
/// credential that the caller derives from.
Decision decide_move(const Principal& principal, const policy::Question& question, std::string_view former_arn,
                     const Target& target);

/// One sentence for people.
std::string describe(const Decision& decision);

/// The ARN of a resource for the service of `action`. `name` is a key for "s3:", and "namespace/NAMESPACE" or
/// "table/NAMESPACE/TABLE" for actions on tables. Others have the bucket's ARN, or "*". Appends to `out`.
void append_resource_arn(std::string& out, std::string_view action, std::string_view bucket, std::string_view name);

}  // namespace firn::identity
