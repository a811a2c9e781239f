#include "s3/request_access.h"

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/try.h"
#include "firn/gateway/explain.h"
#include "firn/identity/external.h"
#include "firn/identity/grant_name.h"
#include "firn/objects/store.h"
#include "s3/access/access_settings.h"
#include "s3/need_decision.h"
#include "s3/operation.h"
#include "s3/request_reads.h"
#include "s3/system_tables/protection.h"

namespace firn::gateway {
namespace {

using identity::Decision;
using Reason = identity::Decision::Reason;

bool is_grant(const identity::NamedPolicy& policy) { return identity::is_grant_name(policy.name); }

struct ObjectAction {
  std::string_view action;
  bool follows_owner;  ///< With ACLs on, the object's owner controls it, and not the bucket's.
};
/// The actions for which s3:ExistingObjectTag has a value. As on AWS, it has none for writes and deletions.
constexpr auto kObjectActions = std::to_array<ObjectAction>({
    {"s3:GetObject", true},
    {"s3:GetObjectVersion", true},
    {"s3:GetObjectAttributes", true},
    {"s3:GetObjectVersionAttributes", true},
    {"s3:GetObjectAcl", true},
    {"s3:GetObjectVersionAcl", true},
    {"s3:PutObjectAcl", true},
    {"s3:PutObjectVersionAcl", true},
    {"s3:GetObjectTagging", false},
    {"s3:GetObjectVersionTagging", false},
    {"s3:PutObjectTagging", false},
    {"s3:PutObjectVersionTagging", false},
    {"s3:DeleteObjectTagging", false},
    {"s3:DeleteObjectVersionTagging", false},
    {"s3:GetObjectRetention", false},
    {"s3:PutObjectRetention", false},
    {"s3:GetObjectLegalHold", false},
    {"s3:PutObjectLegalHold", false},
    {"s3:RestoreObject", false},
});

/// Null unless the question is about one existing object. A folder marker does not stand for the keys below it.
const ObjectAction* object_action(const Need& need) {
  if (need.on_new_object || need.resource.any_key || need.resource.name.empty()) return nullptr;
  const auto* const row = std::ranges::find(kObjectActions, need.action, &ObjectAction::action);
  return row == kObjectActions.end() || is_about_every_key(need.resource) ? nullptr : row;
}

/// Replication and an administrator's registration of a table read any object without a further check. In a table's
/// location each object is still decided by its own owner, when it is read or committed.
bool reads_whole_bucket(const Need& need) {
  if (!need.resource.name.empty() || !is_about_every_key(need.resource)) return false;
  const auto* const row = std::ranges::find(kObjectActions, need.action, &ObjectAction::action);
  return row != kObjectActions.end() && row->follows_owner;
}

bool is_administration(std::string_view action) { return action.starts_with("firn:") || action.starts_with("admin:"); }

/// The account in "arn:aws:iam::123456789012:role/r". Empty if the ARN names none, as that of a built-in policy.
std::string_view account_in(std::string_view arn) {
  for (int field = 0; field < 4; ++field) {
    const std::size_t colon = arn.find(':');
    if (colon == std::string_view::npos) return {};
    arn.remove_prefix(colon + 1);
  }
  const std::string_view account = arn.substr(0, arn.find(':'));
  return account == "aws" ? std::string_view() : account;
}

identity::Target target_of(const Need& need, const identity::Principal* principal, const BucketAccess* bucket) {
  const Resource& resource = need.resource;
  if (is_administration(need.action) && (bucket == nullptr || scoped_action_of(need) == nullptr))
    return {.account = identity::kDefaultAccount};
  if (bucket == nullptr) {
    return {.account = account_in(resource.arn), .policy = resource.trust, .is_role = resource.trust != nullptr};
  }
  identity::Target target{.account = bucket->owner_account(), .policy = bucket->policy()};
  target.policy_only_denies = bucket->restricts_policy() && (!principal || principal->account != target.account);
  if (!bucket->uses_acls() || !need.action.starts_with("s3:")) return target;
  const ObjectAction* const on_object = object_action(need);
  const metadata::Object* const object = on_object != nullptr ? resource.object : nullptr;
  if (object != nullptr && on_object->follows_owner && bucket->owner_account(*object) != target.account) {
    target.account = bucket->owner_account(*object);
    target.policy_only_denies = true;
  }
  // A grant to write to the bucket covers the new object's ACL and tags, but not its lock.
  const bool is_part_of_write =
      need.on_new_object && (need.action == "s3:PutObjectAcl" || need.action == "s3:PutObjectTagging");
  const BucketAccess::Grants grants =
      bucket->acl_grants(principal, is_part_of_write ? std::string_view("s3:PutObject") : need.action, object);
  target.acl_grants_account = grants.account;
  target.acl_grants_public = grants.to_public;
  return target;
}

/// The action that reads the same bytes without a version id, if the version is the current one. Otherwise empty.
std::string_view action_on_current(const Need& need) {
  if (object_action(need) == nullptr) return {};
  if (need.action == "s3:GetObjectVersion") return "s3:GetObject";
  return need.action == "s3:GetObjectVersionAttributes" ? "s3:GetObjectAttributes" : "";
}

/// A bucket with MinIO's dialect makes nothing public that its policy denies by MinIO's rules.
std::optional<Decision> public_denial_on_minio(const Need& need, const BucketAccess* bucket,
                                               const policy::Context& context, policy::Budget& budget) {
  if (bucket == nullptr) return std::nullopt;
  const identity::Target target{.account = bucket->owner_account(),
                                .policy = AccessSettings::of(*bucket).policy_as_on_minio()};
  if (target.policy == nullptr) return std::nullopt;
  const Decision decision = decide_need(nullptr, need, target, context, budget);
  return decision.reason == Reason::explicit_deny ? std::optional(decision) : std::nullopt;
}

}  // namespace

Decision explain_decision(const identity::Principal* principal, std::string_view action, const Resource& resource,
                          const BucketAccess* bucket, const policy::Context& context) {
  const Need need{action, resource};
  policy::Budget budget;
  if (principal == nullptr) {
    if (const auto denial = public_denial_on_minio(need, bucket, context, budget)) return *denial;
  }
  const Decision decision = decide_need(principal, need, target_of(need, principal, bucket), context, budget);
  if (!decision.allowed || !has_system_tables(bucket)) return decision;
  return protect_system_tables(principal, need, *bucket, context, budget).value_or(decision);
}

bool concerns_existing_object(std::string_view action) {
  return std::ranges::find(kObjectActions, action, &ObjectAction::action) != kObjectActions.end();
}

void RequestAccess::reset(const Security& security) {
  security_ = security;
  credentials_.begin(security.directory, request_.received_ms);
  arrival_ = {};
  rechecks_.clear();
  late_keys_.reset();
  budget_ = {};
  table_.reset();
  buckets_.clear();
  log_.reset(security.audit != nullptr);
  last_ = {};
  deferred_ = decided_ = denied_explicitly_ = limited_to_folder_ = false;
}

bool RequestAccess::is_server_root() const {
  const identity::Principal* const principal = request_.identity.principal.get();
  return principal != nullptr && principal->subject == identity::Subject::server_root && !principal->is_temporary() &&
         !principal->is_service_account && principal->limits.empty();
}

/// DeleteObjects asks about each of its keys instead.
bool RequestAccess::asks_external(const Need& need) const {
  return security_.external != nullptr && (!need.resource.any_key || need.resource.bucket.empty()) && !is_server_root();
}

/// The bucket whose settings take part in the decision. A bucket that is yet to be created has none.
std::string_view RequestAccess::bucket_of(const Need& need) const {
  const bool creates_bucket =
      request_.operation != nullptr && request_.found_bucket == nullptr && need.resource.bucket == request_.bucket;
  if (request_.store == nullptr || creates_bucket) return {};
  if (is_administration(need.action) && (scoped_action_of(need) == nullptr || is_server_root())) return {};
  return need.resource.bucket;
}

RequestAccess::Evaluation RequestAccess::evaluate_on(const Need& need, const BucketAccess* bucket) const {
  Evaluation result = evaluate_policies(need, bucket);
  if (!result.decision.allowed || !has_system_tables(bucket)) return result;
  const ConditionKeys keys(request_, arrival_, need, nullptr, bucket->owner_account());
  const auto denial = protect_system_tables(request_.identity.principal.get(), need, *bucket, keys, budget_);
  return denial ? Evaluation{*denial} : result;
}

RequestAccess::Evaluation RequestAccess::evaluate_policies(const Need& need, const BucketAccess* bucket) const {
  const identity::Principal* const principal = request_.identity.principal.get();
  identity::Target target = target_of(need, principal, bucket);
  if (table_is_unknown()) {
    target.table = identity::Target::Table::replaced;
  } else if (table_) {
    target.table = table_->state;
    target.table_arn = table_->arn;
  }
  const bool is_root = is_server_root();
  if (is_root && target.policy == nullptr) return {{.allowed = true, .reason = Reason::owner}};
  // With ACLs on, some objects may belong to other accounts.
  if (!is_root && bucket != nullptr && bucket->uses_acls() && reads_whole_bucket(need)) return {};
  const std::string_view account = target.account.empty() && principal ? principal->account : target.account;
  const ConditionKeys keys(request_, arrival_, need, late_keys_ ? &*late_keys_ : nullptr, account);
  Evaluation result{decide_need(principal, need, target, keys, budget_)};
  if (principal == nullptr)
    result.decision = public_denial_on_minio(need, bucket, keys, budget_).value_or(result.decision);
  result.missed_late_key = keys.missed_late_key();
  if (bucket != nullptr && (keys.read_object() || (bucket->uses_acls() && !is_root))) {
    const ObjectAction* const on_object = object_action(need);
    result.depends_on_object = on_object != nullptr && (keys.read_object() || on_object->follows_owner);
  }
  if (result.decision.allowed || result.decision.reason == Reason::explicit_deny || bucket == nullptr) return result;
  // The right to read an object covers its current version by id.
  const Need plain{action_on_current(need), need.resource};
  const metadata::Object* const object = need.resource.object;
  if (plain.action.empty() || (object != nullptr && object->noncurrent_since_ms != 0)) return result;
  const Evaluation current = evaluate_policies(plain, bucket);
  result.depends_on_object |= current.decision.allowed || current.depends_on_object;
  // A MinIO policy has already decided on the version, which its conditions may exclude.
  const bool covers = current.decision.allowed && current.decision.dialect != policy::Dialect::minio;
  if (object != nullptr && covers) result.decision = current.decision;
  return result;
}

bool RequestAccess::depends_on_grants(const Need& need) const {
  const KnownBucket* const bucket = buckets_.loaded(need.resource.bucket);
  if (!request_.identity.principal || security_.external != nullptr || bucket == nullptr) return false;
  identity::Principal rest = *request_.identity.principal;
  if (std::erase_if(rest.policies, is_grant) == 0) return false;
  const identity::Target target = target_of(need, &rest, bucket->access);
  const ConditionKeys keys(request_, arrival_, need, nullptr, target.account.empty() ? rest.account : target.account);
  return !decide_need(&rest, need, target, keys, budget_).allowed;
}

bool RequestAccess::table_is_unknown() const {
  const identity::Principal* const principal = request_.identity.principal.get();
  return !table_ && principal != nullptr && principal->session.table && !principal->session.table->path.empty();
}

Task<> RequestAccess::load_table(const identity::TableScope& scope) {
  const KnownBucket* const bucket = co_await buckets_.load(scope.bucket);
  if (bucket->failure) co_return *bucket->failure;
  if (!bucket->found && bucket->found.code() != Errc::no_such_bucket) co_return bucket->found.error();
  table_ = VendedTable{identity::Target::Table::dropped};
  if (!bucket->found) co_return Unit{};
  const auto found = co_await find_scope_table(metadata_of(request_), bucket->found->id, scope);
  table_ = found.value_or(VendedTable());
  if (!found) co_return found.error();
  co_return Unit{};
}

/// The console shows a table's rows to any caller that could get credentials for them.
bool RequestAccess::may_read_by_table(const Need& need) const {
  const identity::Principal* const principal = request_.identity.principal.get();
  if (principal == nullptr || need.resource.context != nullptr) return false;
  if (!(principal->session.table ? principal->session.table->is_shared : arrival_.is_console)) return false;
  return need.action.starts_with("s3:GetObject") && object_action(need) != nullptr;
}

Task<TextPairs> RequestAccess::find_table_keys(const Need& need, BucketId bucket) {
  CO_TRY_LET(const auto table,
             co_await find_committing_table(metadata_of(request_), bucket, std::string(need.resource.name)));
  if (!table) co_return TextPairs();
  const std::string name = resource_name(*table);
  const Need on_table{policy::kReadTableData, {.bucket = need.resource.bucket, .name = name}};
  if (arrival_.is_console && asks_external(on_table)) CO_TRY(co_await ask_external(on_table));
  co_return TextPairs{{std::string(identity::kTableOfKey), table_arn(need.resource.bucket, *table)}};
}

Decider RequestAccess::table_deny_decider(const Need& need) const {
  const identity::Principal* const principal = request_.identity.principal.get();
  const KnownBucket* const bucket = buckets_.loaded(need.resource.bucket);
  // Vended credentials are decided on their table anyway.
  if (bucket == nullptr || bucket->access == nullptr || (principal != nullptr && principal->session.table)) return {};
  if (!identity::has_table_denies(principal, bucket->access->policy())) return {};
  const Decider decider = [this, bucket](std::string_view action, const Resource& resource) {
    return evaluate_policies({action, resource}, bucket->access).decision;
  };
  return may_meet_table_deny(decider, need.action, need.resource) ? decider : Decider();
}

Result<RequestAccess::Evaluation> RequestAccess::evaluate(const Need& need) const {
  if (const std::string_view name = bucket_of(need); !name.empty()) {
    const KnownBucket* const bucket = buckets_.loaded(name);
    if (bucket == nullptr) return Errc::access_denied;
    // The root can remove a policy that cannot be read.
    const bool repairs = bucket->failure && bucket->found && is_server_root() && need.action == "s3:DeleteBucketPolicy";
    if (bucket->failure && !repairs) return *bucket->failure;
    return evaluate_on(need, bucket->access);
  }
  return evaluate_on(need, nullptr);
}

/// Without the object, a decision that depends on it is a denial.
Result<Decision> RequestAccess::decide_without_reading(const Need& need) const {
  TRY_LET(const Evaluation result, evaluate(need));
  return result.depends_on_object && need.resource.object == nullptr ? Decision{} : result.decision;
}

Result<> RequestAccess::check_policies(std::string_view action, const Resource& resource) const {
  TRY_LET(const Decision decision, decide_without_reading({action, resource}));
  if (!decision.allowed) return denial_of(request_.identity.principal.get(), {action, resource}, decision);
  return Unit{};
}

Result<> RequestAccess::require_by_policies(const Need& need) {
  TRY_LET(const Decision decision, decide_without_reading(need));
  return conclude(need, decision);
}

bool RequestAccess::needs_late_keys(const Need& need) const {
  const auto result = evaluate(need);
  if (!result) return false;
  if (result->missed_late_key) return true;
  // Without the object, a statement can fail on its tags before it reads a key of the document.
  return result->depends_on_object && request_.operation != nullptr && request_.operation->rules.has_document_keys;
}

std::optional<Result<>> RequestAccess::decide_now(const Need& need) {
  if (asks_external(need) || table_is_unknown() || may_read_by_table(need) || table_deny_decider(need))
    return std::nullopt;
  trace::Span span = log_.is_traced() ? log_.begin_span(need) : trace::Span();
  const auto result = evaluate(need);
  if (!result || result->depends_on_object || result->missed_late_key) {
    span.discard();
    return std::nullopt;
  }
  Result<> decided = conclude(need, result->decision);
  span.note(decided);
  return decided;
}

Task<> RequestAccess::check(std::string_view action, Resource resource) { return require({action, resource}); }

Task<> RequestAccess::require(Need need) { return log_.is_traced() ? decide_traced(need) : decide(need); }

Task<> RequestAccess::decide_traced(Need need) {
  trace::Span span = log_.begin_span(need);
  Result<> decided = co_await trace::within(span, decide(need));
  span.note(decided);
  co_return decided;
}

Task<> RequestAccess::decide(Need need) {
  const KnownBucket* bucket = nullptr;
  if (const std::string_view name = bucket_of(need); !name.empty()) bucket = co_await buckets_.load(name);
  if (const auto& caller = request_.identity.principal; caller && caller->session.table && table_is_unknown()) {
    if (bucket != nullptr) CO_TRY(co_await load_table(*caller->session.table));
  }
  CO_TRY_LET(Evaluation result, evaluate(need));
  const bool has_bucket = bucket != nullptr && bucket->found;
  TextPairs table_keys;
  if (has_bucket && !result.decision.allowed && may_read_by_table(need)) {
    CO_TRY_LET(table_keys, co_await find_table_keys(need, bucket->found->id));
    need.resource.context = &table_keys;
    CO_TRY_LET(result, evaluate(need));
  }
  Result<metadata::FoundObject> found;
  if (result.depends_on_object && need.resource.object == nullptr) {
    const Resource& on = need.resource;
    if (request_.operation != nullptr) {
      rechecks_.push_back({std::string(need.action), std::string(on.bucket), std::string(on.name), need.version,
                           need.minio_action, table_keys});
    }
    found = co_await find_version(request_, bucket->found->id, on.name, need.version);
    if (found) {
      need.resource.object = &found->object;
      CO_TRY_LET(result, evaluate(need));
    } else if (found.code() != Errc::no_such_key && found.code() != Errc::no_such_version) {
      co_return found.error();
    }
  }
  if (const Decider decider = table_deny_decider(need); decider && has_bucket && result.decision.allowed) {
    CO_TRY_LET(const auto denial,
               co_await find_table_deny(metadata_of(request_), bucket->found->id, decider, need.action, need.resource));
    result.decision = denial.value_or(result.decision);
  }
  if (result.decision.allowed && asks_external(need)) CO_TRY(co_await ask_external(need));
  co_return conclude(need, result.decision);
}

Task<> RequestAccess::ask_external(const Need& need) {
  identity::ExternalQuestion question{.principal = request_.identity.principal,
                                      .access_key = request_.identity.access_key,
                                      .action = std::string(need.action),
                                      .bucket = std::string(need.resource.bucket),
                                      .name = std::string(need.resource.name)};
  append_arn(question.resource, need);
  const KnownBucket* const bucket = buckets_.loaded(bucket_of(need));
  const std::string_view account = bucket && bucket->access ? bucket->access->owner_account() : std::string_view();
  question.context = ConditionKeys(request_, arrival_, need, late_keys_ ? &*late_keys_ : nullptr, account).all();
  const Result<> confirmed = co_await security_.external->confirm(std::move(question));
  if (confirmed) co_return Unit{};
  const bool denied = confirmed.code() == Errc::access_denied;
  decided_ = denied_explicitly_ = true;
  last_ = {.reason = Reason::explicit_deny};
  log_.note_check(need, {.reason = denied ? "external_deny" : "external_unavailable"});
  co_return denied ? confirmed.error() : error(Errc::authorizer_unavailable, confirmed.error().detail);
}

bool RequestAccess::depends_on_object(std::string_view bucket, std::string_view key) const {
  return std::ranges::any_of(rechecks_, [&](const Recheck& each) { return each.bucket == bucket && each.key == key; });
}

Result<> RequestAccess::recheck(std::string_view bucket, std::string_view key, const metadata::Object& object) {
  for (const Recheck& each : rechecks_) {
    if (each.bucket != bucket || each.key != key) continue;
    const Need need{each.action,
                    {.bucket = bucket, .name = key, .object = &object, .context = &each.context},
                    each.version,
                    false,
                    each.minio_action};
    TRY_LET(const Evaluation result, evaluate(need));
    if (!result.decision.allowed) return conclude(need, result.decision);
  }
  return Unit{};
}

Result<> RequestAccess::conclude(const Need& need, const Decision& decision) {
  decided_ = true;
  last_ = {.reason = decision.reason, .dialect = decision.dialect};
  log_.note(need, decision);
  if (decision.allowed) return Unit{};
  denied_explicitly_ = decision.reason == Reason::explicit_deny;
  return denial_of(request_.identity.principal.get(), need, decision);
}

}  // namespace firn::gateway
