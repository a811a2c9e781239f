#include "firn/identity/decision.h"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/policy/scoped_actions.h"
#include "principals.h"

namespace firn::identity {
namespace {

using policy::Effect;
using policy::kReadTableData;
using policy::kWriteTableData;
using policy::Question;
using Reason = Decision::Reason;

constexpr std::string_view kS3Arn = "arn:aws:s3:::";
constexpr std::string_view kTablesArn = "arn:aws:s3tables:::bucket/";

// The S3 actions of vended credentials. Earlier versions are left out, as they may predate the table.
constexpr auto kTableReads = std::to_array<std::string_view>({"s3:GetObject", "s3:GetObjectAttributes"});
constexpr auto kTableWrites = std::to_array<std::string_view>(
    {"s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"});
/// Vended credentials need these to write or copy an object with tags.
constexpr std::string_view kReadTags = "s3:GetObjectTagging", kWriteTags = "s3:PutObjectTagging";
constexpr auto kWritingOperations =
    std::to_array<std::string_view>({"PutObject", "CopyObject", "CreateMultipartUpload"});
/// A caller with more limits must hold each right that a move could give it.
constexpr std::size_t kComparedLimitsMax = 8;
/// A bucket policy cannot lock the owner's root out of these.
constexpr auto kPolicyActions =
    std::to_array<std::string_view>({"s3:GetBucketPolicy", "s3:PutBucketPolicy", "s3:DeleteBucketPolicy"});
/// Without a role these return a session with the caller's own rights, so they need no Allow.
constexpr auto kSessionActions = std::to_array<std::string_view>({"sts:GetSessionToken", "sts:AssumeRole"});
constexpr auto kFederationActions = std::to_array<std::string_view>(
    {"sts:AssumeRoleWithWebIdentity", "sts:AssumeRoleWithLDAPIdentity", "sts:TagSession"});

bool is_among(std::string_view action, std::span<const std::string_view> actions) {
  return std::ranges::any_of(actions, [&](std::string_view known) { return equal_ignoring_case(known, action); });
}

bool has_service(std::string_view action, std::string_view service) {
  return equal_ignoring_case(action.substr(0, service.size()), service);
}

bool is_root(const Principal& principal) {
  return principal.subject == Subject::server_root || principal.subject == Subject::account_root;
}

std::string_view principal_type(const Principal& principal) {
  if (is_root(principal)) return "Account";
  return principal.subject == Subject::user ? "User" : "AssumedRole";
}

/// Adds the keys of the principal and the resource to those of the request.
class FullContext final : public policy::Context {
 public:
  FullContext(const Principal* principal, const Question& question, const Target& target)
      : principal_(principal), question_(question), target_(target) {}

  void find(std::string_view key, std::vector<std::string>& values) const override {
    if (!find_own(key, values)) question_.context.find(key, values);
  }
  void find_any_case(std::string_view key, std::vector<std::string>& values) const override {
    if (!find_own(key, values)) question_.context.find_any_case(key, values);
  }

 private:
  void find_in_principal(std::string_view key, std::vector<std::string>& values) const {
    if (principal_ == nullptr) return;
    for (const auto& [name, value] : principal_->context) {
      if (equal_ignoring_case(name, key)) values.push_back(value);
    }
  }

  /// False if the request supplies the key.
  bool find_own(std::string_view key, std::vector<std::string>& values) const {
    const std::size_t before = values.size();
    if (key == "aws:username" && !has_service(question_.action, "iam:")) find_in_principal(kShortNameKey, values);
    if (values.size() == before) find_in_principal(key, values);
    if (values.size() != before) return true;
    const std::optional<std::string_view> value = derived(key);
    if (value && !value->empty()) values.emplace_back(*value);
    return value.has_value();
  }

  /// Nothing if the request supplies the key. An empty text if the key is absent.
  std::optional<std::string_view> derived(std::string_view key) const {
    if (key == "s3tables:namespace") return catalog_segment(2);
    if (key == "s3tables:tablename") return catalog_segment(3);
    if (key == "aws:resourceaccount" || key == "s3:resourceaccount") {
      return target_.account.empty() && principal_ != nullptr ? principal_->account : target_.account;
    }
    if (principal_ == nullptr) {
      if (key == "aws:principaltype") return "Anonymous";
      if (key == "aws:principalaccount" || key == "aws:userid") return "anonymous";
      return std::nullopt;
    }
    if (key == "aws:principalarn") return principal_->role_arn.empty() ? principal_->arn : principal_->role_arn;
    if (key == "aws:principalaccount") return principal_->account;
    if (key == "aws:principaltype") return principal_type(*principal_);
    if (key == "aws:principalisawsservice") return "false";
    if (key == "aws:federatedprovider") return principal_->federated;
    return std::nullopt;
  }

  /// A segment of "WAREHOUSE/table/NAMESPACE/TABLE".
  std::string_view catalog_segment(std::size_t index) const {
    if (!question_.resource.starts_with(kTablesArn)) return {};
    std::string_view path = question_.resource.substr(kTablesArn.size());
    for (; index > 0; --index) {
      const std::size_t slash = path.find('/');
      if (slash == std::string_view::npos) return {};
      path.remove_prefix(slash + 1);
    }
    return path.substr(0, path.find('/'));
  }

  const Principal* principal_;
  const Question& question_;
  const Target& target_;
};

/// The verdict of a set of policies, and the policy that gave it.
struct Finding {
  policy::Verdict verdict;
  const policy::Policy* policy = nullptr;
  std::string_view name;

  bool allows() const { return verdict.effect == Effect::allow; }
  bool denies() const { return verdict.effect == Effect::deny; }
  Decision decision() const {
    return {.allowed = allows(),
            .reason = allows() ? Reason::statement : Reason::explicit_deny,
            .policy = name,
            .sid = verdict.is_over_budget ? std::string_view() : policy->sid(verdict.statement),
            .statement = verdict.statement,
            .dialect = policy->dialect(),
            .is_over_budget = verdict.is_over_budget};
  }
};

/// `ask` returns the verdict of one policy.
template <class Ask>
Finding evaluate_each(std::span<const NamedPolicy> policies, const Ask& ask) {
  Finding found;
  for (const NamedPolicy& named : policies) {
    if (named.policy == nullptr) continue;
    const policy::Verdict verdict = ask(*named.policy);
    if (verdict.effect == Effect::deny) return {verdict, named.policy.get(), named.name};
    if (verdict.effect == Effect::allow && !found.allows()) found = {verdict, named.policy.get(), named.name};
  }
  return found;
}

Finding evaluate(const Target& target, const Question& question) {
  if (target.policy == nullptr) return {};
  const policy::Verdict verdict = target.policy->evaluate(question);
  if (verdict.effect == Effect::allow && target.policy_only_denies) return {};
  return {verdict, target.policy, target.is_role ? "trust policy" : "bucket policy"};
}

Decision decide_anonymous(const Question& question, const Target& target) {
  // Without a role, the token or the password that STS verifies decides the policies of the session.
  if (!target.is_role && !question.caller.federated.empty() && is_among(question.action, kFederationActions)) {
    return {true, Reason::owner};
  }
  const Finding resource = evaluate(target, question);
  if (resource.denies() || (resource.allows() && !resource.verdict.by_account)) return resource.decision();
  return target.acl_grants_public ? Decision{true, Reason::acl} : Decision{};
}

/// Combines the two sides once no statement denies.
Decision combine(const Principal& principal, const Finding& identity, const Finding& resource, const Target& target) {
  if (target.is_role && !resource.allows()) return {};
  const bool own = target.account.empty() || target.account == principal.account;
  if (own || principal.subject == Subject::server_root) {
    if (is_root(principal)) return {true, Reason::owner};
    if (identity.allows()) return identity.decision();
    if (resource.allows() && !resource.verdict.by_account) return resource.decision();
    return target.acl_grants_public ? Decision{true, Reason::acl} : Decision{};
  }
  if (!is_root(principal) && !identity.allows()) return {};
  if (resource.allows()) return resource.decision();
  return target.acl_grants_account || target.acl_grants_public ? Decision{true, Reason::acl} : Decision{};
}

template <class Ask>
Decision decide_signed(const Principal& principal, const Question& question, const Target& target, const Ask& ask) {
  const Finding identity = evaluate_each(principal.policies, ask);
  if (identity.denies()) return identity.decision();
  const bool owns = principal.subject == Subject::server_root ||
                    (is_root(principal) && (target.account.empty() || target.account == principal.account));
  const Finding resource = owns && is_among(question.action, kPolicyActions) ? Finding{} : evaluate(target, question);
  if (resource.denies()) return resource.decision();
  const std::vector<NamedPolicy>* exceeded = nullptr;
  for (const std::vector<NamedPolicy>& limit : principal.limits) {
    const Finding found = evaluate_each(limit, ask);
    if (found.denies()) return found.decision();
    if (!found.allows() && exceeded == nullptr) exceeded = &limit;
  }
  if (!target.is_role && question.resource == "*" && is_among(question.action, kSessionActions)) {
    return {true, Reason::owner};
  }
  // As on MinIO, users manage their own keys without an Allow.
  const bool own_keys = principal.subject == Subject::user && has_service(question.action, "admin:") &&
                        question.resource == principal.arn;
  const Decision decision = own_keys ? Decision{true, Reason::owner} : combine(principal, identity, resource, target);
  if (!decision.allowed || exceeded == nullptr) return decision;
  return {false, Reason::outside_limit, exceeded->empty() ? std::string_view() : exceeded->front().name};
}

Question asked_by(const Principal* principal, const Question& asked, const FullContext& context) {
  Question question = asked.with(context);
  if (principal != nullptr) {
    question.caller = {principal->account, principal->arn, principal->role_arn, principal->canonical_id,
                       principal->federated};
  }
  return question;
}

Decision decide_by_policies(const Principal* principal, const Question& asked, const Target& target) {
  const FullContext context(principal, asked, target);
  const Question question = asked_by(principal, asked, context);
  const auto ask = [&question](const policy::Policy& each) { return each.evaluate(question); };
  if (has_service(asked.action, "firn:") || has_service(asked.action, "admin:")) {
    // The owner of a bucket has no say in the administration of the server.
    if (principal == nullptr || principal->account != kDefaultAccount) return {};
    return decide_signed(*principal, question, Target{}, ask);
  }
  return principal == nullptr ? decide_anonymous(question, target) : decide_signed(*principal, question, target, ask);
}

std::optional<std::string> value_of(const Question& question, std::string_view key) {
  std::vector<std::string> values;
  question.context.find(key, values);
  if (values.empty()) return std::nullopt;
  return std::move(values.front());
}

/// The table action that stands for an S3 action on a table's file. Empty if there is none.
std::string_view table_action(std::string_view action) {
  if (is_among(action, kTableReads)) return kReadTableData;
  return is_among(action, kTableWrites) ? kWriteTableData : std::string_view();
}

/// The same for any S3 request. Empty if it lies outside the scope.
std::string_view table_action(const TableScope& scope, const Question& question) {
  std::string_view path = question.resource;
  if (!path.starts_with(kS3Arn) || !path.substr(kS3Arn.size()).starts_with(scope.bucket)) return {};
  path.remove_prefix(kS3Arn.size() + scope.bucket.size());
  if (path.empty()) {
    if (equal_ignoring_case(question.action, "s3:GetBucketLocation")) return kReadTableData;
    if (!equal_ignoring_case(question.action, "s3:ListBucket")) return {};
    if (value_of(question, kOperationKey) == "HeadBucket") return kReadTableData;
    std::vector<std::string> prefixes;
    question.context.find("s3:prefix", prefixes);
    if (prefixes.empty()) prefixes.emplace_back();
    // The listing of the location without its slash leaves out the neighbours.
    return prefixes.size() == 1 && (prefixes.front() + '/').starts_with(scope.prefix) ? kReadTableData
                                                                                      : std::string_view();
  }
  if (!path.starts_with('/')) return {};
  path.remove_prefix(1);
  if (!path.starts_with(scope.prefix) && !(question.any_below && scope.prefix.starts_with(path))) return {};
  std::string_view action = table_action(question.action);
  if (question.action == kReadTags || question.action == kWriteTags) {
    if (is_among(value_of(question, kOperationKey).value_or(""), kWritingOperations)) action = kWriteTableData;
  }
  return action == kWriteTableData && !scope.write ? std::string_view() : action;
}

/// Asks about a table in the circumstances of `asked`. ACLs grant no rights to tables.
Decision decide_on_table(const Principal& principal, const Question& asked, std::string_view action,
                         std::string_view arn, const Target& target) {
  const Question question{.action = action,
                          .resource = arn,
                          .context = asked.context,
                          .any_request = asked.any_request,
                          .budget = asked.budget};
  const Target table{
      .account = target.account, .policy = target.policy, .policy_only_denies = target.policy_only_denies};
  return decide_by_policies(&principal, question, table);
}

/// Spark purges a table after it has dropped it: it reads the metadata files, and deletes all files.
bool is_part_of_purge(const TableScope& scope, const Question& question) {
  const std::string metadata = std::string(kS3Arn) + scope.bucket + '/' + scope.prefix + "metadata/";
  return question.action == "s3:DeleteObject" ||
         (question.action == "s3:GetObject" && question.resource.starts_with(metadata));
}

Decision decide_vended(const Principal& principal, const TableScope& scope, const Question& question,
                       const Target& target) {
  const std::string_view action = table_action(scope, question);
  if (action.empty()) return {false, Reason::outside_limit, "table credentials"};
  if (target.table != Target::Table::live) {
    const bool purges = target.table == Target::Table::dropped && is_part_of_purge(scope, question) &&
                        decide_on_table(principal, question, "s3tables:DeleteTable", scope.table_arn, target).allowed;
    if (!purges) return {false, Reason::outside_limit, "the credentials of a dropped or moved table"};
  }
  const Decision as_object = decide_by_policies(&principal, question, target);
  if (as_object.reason == Reason::explicit_deny) return as_object;
  const std::string_view arn = target.table_arn.empty() ? scope.table_arn : target.table_arn;
  if (scope.is_shared && !as_object.allowed) {
    const bool is_probe =
        question.action == "s3:GetBucketLocation" || value_of(question, kOperationKey) == "HeadBucket";
    const bool reads_own_file = action == kReadTableData && value_of(question, kTableOfKey) == arn;
    if (!is_probe && !reads_own_file) return {false, Reason::outside_limit, kSharedLocationRule};
  }
  return decide_on_table(principal, question, action, arn, target);
}

Decision decide_resource(const Principal* principal, const Question& question, const Target& target) {
  if (principal != nullptr && principal->session.table) {
    return decide_vended(*principal, *principal->session.table, question, target);
  }
  const Decision decision = decide_by_policies(principal, question, target);
  if (decision.allowed || decision.reason == Reason::explicit_deny || principal == nullptr) return decision;
  const std::string_view action = table_action(question.action);
  const std::optional<std::string> table = action.empty() ? std::nullopt : value_of(question, kTableOfKey);
  return table ? decide_on_table(*principal, question, action, *table, target) : decision;
}

std::string statement_of(const Decision& decision) {
  std::string text = "statement " + std::to_string(decision.statement + 1);
  if (!decision.sid.empty()) text.append(" (").append(decision.sid).append(")");
  text.append(" of ").append(decision.policy);
  return decision.dialect == policy::Dialect::minio ? text + ", by MinIO's rules" : text;
}

}  // namespace

Decision decide(const Principal* principal, const Question& question, const Target& target) {
  if (principal != nullptr && equal_ignoring_case(question.action, "sts:GetCallerIdentity"))
    return {true, Reason::owner};
  const bool is_bucket = question.resource.find('/') == std::string_view::npos;
  if (!is_bucket && !question.resource.ends_with('/')) return decide_resource(principal, question, target);
  Question asked = question;
  asked.all_below = question.all_below || value_of(question, kEveryKeyBelow);
  std::string objects;
  if (is_bucket && (asked.any_below || asked.all_below)) {
    objects = std::string(question.resource) + '/';
    asked.resource = objects;
  }
  return decide_resource(principal, asked, target);
}

Decision decide_scoped(const Principal* principal, const Question& question, bool may_delegate) {
  if (principal == nullptr || principal->account != kDefaultAccount || principal->session.table) return {};
  const Target server;
  Question whole = question;
  whole.resource = "*";
  whole.any_below = whole.all_below = false;
  const FullContext keys(principal, question, server), server_keys(principal, whole, server);
  const Question on_resource = asked_by(principal, question, keys), on_server = asked_by(principal, whole, server_keys);
  const auto ask = [&](const policy::Policy& each) {
    const policy::Verdict narrow = each.evaluate(on_resource);
    if (narrow.effect == Effect::deny || (may_delegate && each.has_resource_mark())) return narrow;
    const policy::Verdict wide = each.evaluate(on_server);
    return wide.effect == Effect::allow && narrow.effect == Effect::none ? narrow : wide;
  };
  return decide_signed(*principal, on_resource, server, ask);
}

bool has_resource_mark(const Principal* principal) {
  const auto is_marked = [](const NamedPolicy& named) { return named.policy && named.policy->has_resource_mark(); };
  return principal != nullptr && std::ranges::any_of(principal->policies, is_marked);
}

Decision decide_table_denies(const Principal* principal, const Question& question, const Target& target) {
  const FullContext context(principal, question, target);
  const Question asked = asked_by(principal, question, context);
  const auto ask = [&asked](const policy::Policy& each) { return each.evaluate_table_denies(asked); };
  Finding found;
  if (target.policy != nullptr) found = {ask(*target.policy), target.policy, "bucket policy"};
  if (principal != nullptr) {
    if (!found.denies()) found = evaluate_each(principal->policies, ask);
    for (const std::vector<NamedPolicy>& limit : principal->limits) {
      if (!found.denies()) found = evaluate_each(limit, ask);
    }
  }
  return found.denies() ? found.decision() : Decision{true, Reason::owner};
}

bool has_table_denies(const Principal* principal, const policy::Policy* bucket_policy) {
  const auto has_any = [](const std::vector<NamedPolicy>& list) {
    return std::ranges::any_of(list,
                               [](const auto& named) { return named.policy && named.policy->has_table_denies(); });
  };
  if (bucket_policy != nullptr && bucket_policy->has_table_denies()) return true;
  return principal != nullptr && (has_any(principal->policies) || std::ranges::any_of(principal->limits, has_any));
}

Decision decide_move(const Principal& principal, const Question& question, std::string_view former_arn,
                     const Target& target) {
  Question before = question, after = question;
  before.resource = former_arn;
  after.any_request = true;
  const bool is_scoped = policy::find_scoped_action(question.action) != nullptr;
  const auto ask = [&](const Principal& caller, const Question& asked) {
    if (!is_scoped) return decide(&caller, asked, target);
    // A team may move a table into its own namespace. Only the escape from a Deny counts.
    const Decision decision = decide_scoped(&caller, asked, true);
    return asked.any_request || decision.reason == Reason::explicit_deny ? decision : Decision{true, Reason::owner};
  };
  if (principal.limits.size() > kComparedLimitsMax) return ask(principal, before);
  // The limits are in the order in which the credentials were derived.
  for (Principal wider = principal;; wider.limits.pop_back()) {
    if (!ask(wider, before).allowed) {
      const Decision gained = ask(wider, after);
      if (gained.allowed || gained.is_over_budget) return {};
    }
    if (wider.limits.empty()) return {true, Reason::owner};
  }
}

std::string describe(const Decision& decision) {
  switch (decision.reason) {
    case Reason::owner:
      return "Allowed: the caller is a root, or acts on its own credentials.";
    case Reason::statement:
      return "Allowed by " + statement_of(decision) + ".";
    case Reason::acl:
      return "Allowed by an ACL.";
    case Reason::explicit_deny:
      if (decision.is_over_budget)
        return "Denied: the patterns of " + std::string(decision.policy) + " take too long to match.";
      return "Denied by " + statement_of(decision) + ".";
    case Reason::outside_limit:
      return "Denied: the request is outside the limit set by " +
             std::string(decision.policy.empty() ? "a boundary or session policy" : decision.policy) + ".";
    case Reason::no_allow:
      break;
  }
  return "Denied: no statement allows the request.";
}

void append_resource_arn(std::string& out, std::string_view action, std::string_view bucket, std::string_view name) {
  const policy::ScopedAction* const scoped = bucket.empty() ? nullptr : policy::find_scoped_action(action);
  const bool s3 = has_service(action, "s3:");
  const bool tables =
      scoped != nullptr ? scoped->on == policy::ScopedAction::On::tables : has_service(action, "s3tables:");
  if (s3 || tables || !bucket.empty()) out.append(tables ? kTablesArn : kS3Arn);
  out.append(bucket.empty() ? "*" : bucket);
  if ((s3 || tables) && !bucket.empty() && !name.empty()) out.append("/").append(name);
}

}  // namespace firn::identity
