#include "s3/need_decision.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "firn/metadata/table_claims.h"
#include "firn/metadata/trash_keys.h"
#include "firn/policy/minio_actions.h"
#include "s3/other_names.h"
#include "s3/system_tables/protection.h"

namespace firn::gateway {
namespace {

using identity::Decision;
using Reason = identity::Decision::Reason;

struct MinioAction {
  std::string_view firn, minio;
};
constexpr auto kMinioActions = std::to_array<MinioAction>({
    {"firn:GetStatus", "admin:ServerInfo"},
    {"firn:GetTraffic", "admin:Prometheus"},
    {"firn:TraceRequests", "admin:ServerTrace"},
    {"firn:GetUsage", "admin:DataUsageInfo"},
    {"firn:ListJobs", "admin:Heal"},
    {"firn:GetJob", "admin:Heal"},
    {"firn:Scrub", "admin:Heal"},
    {"firn:Verify", "admin:Heal"},
    {"firn:ListTiers", "admin:ListTier"},
    {"firn:CheckTier", "admin:ListTier"},
    {"firn:AddTier", "admin:SetTier"},
    {"firn:RemoveTier", "admin:SetTier"},
    {"firn:GetSiteStatus", "admin:SiteReplicationInfo"},
    {"firn:ListReplicationTargets", "admin:GetBucketTarget"},
    {"firn:AddReplicationTarget", "admin:SetBucketTarget"},
    {"firn:RemoveReplicationTarget", "admin:SetBucketTarget"},
});

/// S3 Tables names the warehouse for these, and Firn the namespace or the table.
constexpr auto kWarehouseActions = std::to_array<std::string_view>(
    {"s3tables:CreateNamespace", "s3tables:GetNamespace", "s3tables:UpdateNamespace", "s3tables:DeleteNamespace",
     "s3tables:ListNamespaces", "s3tables:ListTables", "s3tables:CreateTable"});

/// The identity provider of a caller whose web token STS has verified. No client can set this key.
std::string_view federated_by(const Resource& resource) {
  if (resource.context == nullptr) return {};
  const auto found = std::ranges::find(*resource.context, "aws:federatedprovider", &TextPairs::value_type::first);
  return found == resource.context->end() ? std::string_view() : found->second;
}

/// A MinIO policy may allow an action under another name. A Deny of that name holds by any rules.
Decision decide_s3(const identity::Principal* principal, policy::Question question, const identity::Target& target) {
  const Decision own = identity::decide(principal, question, target);
  if (!own.allowed || own.dialect != policy::Dialect::minio) return own;
  const std::optional<policy::MinioCheck> check = policy::minio_check_for(question.action);
  if (!check) return own;
  question.action = check->action;
  if (check->is_on_bucket) {
    question.resource = question.resource.substr(0, question.resource.find('/'));
    question.any_below = question.all_below = false;
  }
  const Decision other = identity::decide(principal, question, target);
  return other.reason == Reason::explicit_deny ? other : own;
}

/// Table jobs move files into the trash and back, so a key there needs the right to its original key too.
Decision decide_in_trash(const identity::Principal* principal, const Need& need, policy::Question question,
                         const identity::Target& target) {
  const Decision own = decide_s3(principal, question, target);
  if (own.reason == Reason::explicit_deny) return own;
  const std::string_view original = metadata::key_before_trash(need.resource.name);
  const std::string arn = fmt::format("arn:aws:s3:::{}/{}", need.resource.bucket, original);
  question.resource = arn;
  question.all_below = original.empty();
  const Decision before = decide_s3(principal, question, target);
  return before.allowed ? own : before;
}

Decision decide_in_catalog(const identity::Principal* principal, const Need& need, policy::Question question,
                           const identity::Target& target) {
  const Resource& resource = need.resource;
  if (resource.only_table_deny) return identity::decide_table_denies(principal, question, target);
  std::string other;
  identity::append_resource_arn(other, need.action, resource.bucket, resource.renamed_from);
  if (!resource.renamed_from.empty()) {
    return principal != nullptr ? identity::decide_move(*principal, question, other, target) : Decision{};
  }
  const std::array warehouse{policy::OtherName{need.action, other}};
  if (!resource.name.empty() && std::ranges::count(kWarehouseActions, need.action) > 0)
    question.other_names = warehouse;
  return identity::decide(principal, question, target);
}

Decision decide_on_resource(const identity::Principal* principal, const policy::ScopedAction& action,
                            const Resource& resource, policy::Question question, const identity::Target& target) {
  if (resource.bucket.empty()) {
    question.resource = action.on == policy::ScopedAction::On::bucket ? "arn:aws:s3:::" : "arn:aws:s3tables:::bucket/";
  }
  // A team's policy has no say in the bucket of another account.
  const Decision own = identity::decide_scoped(principal, question, target.account == identity::kDefaultAccount);
  if (!own.allowed || !identity::has_table_denies(principal, target.policy)) return own;
  question.other_names = {};
  for (const std::string_view name : action.denied_by) {
    if (name.empty()) continue;
    question.action = name;
    if (const Decision other = identity::decide_table_denies(principal, question, target); !other.allowed) return other;
  }
  return own;
}

Decision decide_administration(const identity::Principal* principal, const Need& need, policy::Question question,
                               const identity::Target& target) {
  const std::span<const policy::OtherName> names =
      names_of_right(need.resource.part.empty() ? need.action : need.resource.part);
  question.other_names = need.resource.part.empty() && !names.empty() ? names.subspan(1) : names;
  const policy::ScopedAction* const scoped = scoped_action_of(need);
  const Decision own = scoped != nullptr ? decide_on_resource(principal, *scoped, need.resource, question, target)
                                         : identity::decide(principal, question, target);
  const auto* const row = std::ranges::find(kMinioActions, need.action, &MinioAction::firn);
  if (own.reason == Reason::explicit_deny || row == kMinioActions.end()) return own;
  question.action = row->minio;
  if (scoped != nullptr) question.resource = "*";
  question.any_below = false;
  const Decision alias = identity::decide(principal, question, target);
  return alias.allowed || alias.reason == Reason::explicit_deny ? alias : own;
}

Decision decide_by_service(const identity::Principal* principal, const Need& need, const policy::Question& question,
                           const identity::Target& target) {
  if (need.action.starts_with("s3:")) {
    if (need.resource.name.starts_with(metadata::kTrashRoot)) return decide_in_trash(principal, need, question, target);
    return decide_s3(principal, question, target);
  }
  if (need.action.starts_with("s3tables:") || !need.resource.renamed_from.empty()) {
    return decide_in_catalog(principal, need, question, target);
  }
  return decide_administration(principal, need, question, target);
}

std::string cause_of_denial(std::string_view action, const Decision& decision) {
  if (decision.is_over_budget) return "because the patterns of a policy take too long to match";
  if (decision.policy == kSystemTableRule) {
    if (decision.sid.empty()) return "because only Firn writes system tables";
    return fmt::format("because it belongs to a system table, and no policy allows {} on that table", decision.sid);
  }
  if (decision.policy == identity::kSharedLocationRule) {
    return "because the table's location is shared (firn.shared-location), and there the caller needs its own S3 right";
  }
  if (decision.reason == Reason::explicit_deny) return "with an explicit deny in a policy";
  if (decision.reason != Reason::outside_limit) return fmt::format("because no policy allows the {} action", action);
  return "because it is outside a session policy, a permissions boundary or the scope of vended credentials";
}

}  // namespace

const policy::ScopedAction* scoped_action_of(const Need& need) {
  const Resource& resource = need.resource;
  return resource.bucket.empty() && !resource.any_key ? nullptr : policy::find_scoped_action(need.action);
}

bool is_about_every_key(const Resource& resource) {
  return resource.context != nullptr &&
         std::ranges::count(*resource.context, identity::kEveryKeyBelow, &TextPairs::value_type::first) > 0;
}

void append_arn(std::string& out, const Need& need) {
  if (need.resource.arn.empty()) {
    identity::append_resource_arn(out, need.action, need.resource.bucket, need.resource.name);
  } else {
    out.append(need.resource.arn);
  }
}

Decision decide_need(const identity::Principal* principal, const Need& need, const identity::Target& target,
                     const policy::Context& context, policy::Budget& budget) {
  thread_local std::string arn;
  arn.clear();
  append_arn(arn, need);
  budget.renew();
  const policy::Question question{.action = need.action,
                                  .resource = arn,
                                  .context = context,
                                  .caller = {.federated = federated_by(need.resource)},
                                  .any_below = need.resource.any_key,
                                  .all_below = need.resource.all_below,
                                  .any_request = need.resource.only_deny || need.resource.any_request,
                                  .minio_action = need.minio_action,
                                  .budget = &budget};
  const Decision decision = decide_by_service(principal, need, question, target);
  if (!need.resource.only_deny || decision.reason == Reason::explicit_deny) return decision;
  return {.allowed = true, .reason = Reason::owner};
}

Error denial_of(const identity::Principal* principal, const Need& need, const Decision& decision) {
  if (principal == nullptr) return error(Errc::access_denied);
  std::string arn;
  append_arn(arn, need);
  if (need.resource.all_below) arn += '*';
  const std::string_view action = need.resource.part.empty() ? need.action : need.resource.part;
  return client_error(Errc::access_denied,
                      fmt::format("User: {} is not authorized to perform: {} on resource: \"{}\" {}", principal->arn,
                                  action, arn, cause_of_denial(action, decision)));
}

}  // namespace firn::gateway
