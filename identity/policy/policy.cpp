#include "firn/policy/policy.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "compiled_policy.h"
#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "statement.h"

namespace firn::policy {
namespace {

/// The actions that are matched when a policy is parsed, the most frequent first.
constexpr auto kFrequentActions = std::to_array<std::string_view>(
    {"s3:GetObject", "s3:PutObject", "s3:ListBucket", "s3:DeleteObject", "s3tables:GetTableData",
     "s3tables:PutTableData", "s3:GetObjectVersion", "s3:DeleteObjectVersion", "s3:GetObjectTagging",
     "s3:PutObjectTagging", "s3:GetObjectRetention", "s3:GetObjectLegalHold", "s3:GetObjectAttributes",
     "s3:ListBucketVersions", "s3:GetBucketLocation", "s3:AbortMultipartUpload"});
constexpr std::uint32_t kOtherAction = 1U << kFrequentActions.size();

/// The condition keys that differ between the objects of one request.
constexpr auto kObjectKeys = std::to_array<std::string_view>({"s3:existingobjecttag/", "s3:versionid"});

/// The condition keys that differ between the tables of a warehouse.
constexpr std::string_view kTableKeys = "s3tables:";
constexpr std::string_view kTableArns = "arn:aws:s3tables:";
/// The condition keys that describe the target of an IAM request. The other APIs do not supply them.
constexpr auto kIamKeys =
    std::to_array<std::string_view>({"iam:", "aws:resourcetag/", "aws:requesttag/", "aws:tagkeys"});
/// The condition keys that no request of a caller can change.
constexpr auto kFixedKeys = std::to_array<std::string_view>(
    {"aws:user", "aws:principal", "aws:groups", "aws:federatedprovider", "aws:resourceaccount", "s3:resourceaccount",
     "jwt:", "ldap:", "s3tables:", "sts:durationseconds"});

using Filter = CompiledPolicy::Filter;
static_assert(kDocumentBytesMax < 1 << 16);

std::uint64_t bytes_before(const char* end) {
  std::uint64_t bytes = 0;
  std::memcpy(&bytes, end - sizeof bytes, sizeof bytes);
  return bytes;
}

bool passes(const Filter& filter, std::string_view resource) {
  if (filter.prefix_bytes == 0) return true;
  return resource.size() >= filter.prefix_bytes && bytes_before(resource.data() + filter.prefix_bytes) == filter.tail;
}

bool lists_action(const Statement& statement, std::string_view lower_case_action, Budget* budget) {
  return std::ranges::any_of(statement.actions, [&](const Pattern& action) {
    return matches(action.symbols(), lower_case_action, Extent::exact, budget);
  });
}

bool lists_literally(const Statement& statement, std::string_view lower_case_action) {
  return std::ranges::any_of(statement.actions,
                             [&](const Pattern& action) { return equals(action.symbols(), lower_case_action); });
}

/// An Allow of "everything but" one name of a right does not allow the others.
bool excludes_other_name(const Statement& statement, const Question& question, Budget& budget) {
  if (statement.effect != Effect::allow || !statement.not_action) return false;
  return std::ranges::any_of(question.other_names, [&](const OtherName& other) {
    return !budget.is_spent() && lists_action(statement, lower_case(other.action), &budget);
  });
}

Extent opposite(Extent extent) {
  if (extent == Extent::exact) return extent;
  return extent == Extent::some_below ? Extent::all_below : Extent::some_below;
}

/// The resources of the question to which a statement must apply.
Extent extent_of(const Statement& statement, const Question& question) {
  if (!question.any_below && !question.all_below) return Extent::exact;
  const Extent to_allow = question.all_below ? Extent::all_below : Extent::some_below;
  return statement.effect == Effect::allow ? to_allow : opposite(to_allow);
}

bool has_resource(const Statement& statement, std::string_view arn, Extent extent, const Lookup& lookup) {
  if (statement.not_resource) extent = opposite(extent);
  // MinIO also compares the name without its final slash, and then without wildcards.
  const bool may_lose_slash = lookup.dialect == Dialect::minio && extent == Extent::exact && arn.ends_with('/');
  const auto names = [&](const Pattern& resource) {
    const std::optional<Symbols> symbols = resource.expand(lookup);
    if (!symbols) return false;
    if (may_lose_slash && equals(*symbols, arn.substr(0, arn.size() - 1))) return true;
    return matches_arn(*symbols, arn, extent, &lookup.budget);
  };
  return std::ranges::any_of(statement.resources, names) != statement.not_resource;
}

/// AWS ignores the case of a tag's name. That reading can only deny here: no stored Allow gains by it.
bool holds_for(Effect effect, const Condition& condition, const Lookup& lookup) {
  const bool holds = condition.holds(lookup);
  if (!condition.reads_tag() || lookup.dialect == Dialect::minio || holds == (effect == Effect::deny)) return holds;
  return condition.holds({lookup.context, lookup.budget, lookup.dialect, true});
}

bool uses_any(const Condition& condition, std::span<const std::string_view> keys) {
  return std::ranges::any_of(keys, [&](std::string_view key) { return condition.uses_key(key); });
}

bool is_on_request(const Condition& condition) {
  const std::string& key = condition.key();
  return key == "aws:useragent" ||
         std::ranges::none_of(kFixedKeys, [&](std::string_view fixed) { return key.starts_with(fixed); });
}

bool meets_conditions(const Statement& statement, const Question& question, Extent extent, const Lookup& lookup) {
  return std::ranges::all_of(statement.conditions, [&](const Condition& condition) {
    if (extent != Extent::exact) {
      const bool of_tables = question.resource.starts_with(kTableArns) && condition.uses_key(kTableKeys);
      if (of_tables || uses_any(condition, kObjectKeys)) return extent == Extent::some_below;
    }
    if (question.any_request && is_on_request(condition)) return statement.effect == Effect::allow;
    return holds_for(statement.effect, condition, lookup);
  });
}

bool denies_other_name(const Statement& statement, const OtherName& other, const Lookup& lookup) {
  // "Everything but this table" is not meant to name its warehouse.
  if (statement.not_action || (statement.not_resource && !other.is_prefix)) return false;
  if (!lists_action(statement, lower_case(other.action), &lookup.budget)) return false;
  const Extent extent = other.is_prefix ? Extent::some_below : Extent::exact;
  return has_resource(statement, other.resource, extent, lookup) &&
         std::ranges::all_of(statement.conditions, [&](const Condition& condition) {
           return (other.is_prefix && uses_any(condition, kIamKeys)) || holds_for(Effect::deny, condition, lookup);
         });
}

bool statement_uses(const Statement& statement, std::string_view prefix) {
  const auto uses_prefix = [&](const auto& part) { return part.uses_key(prefix); };
  return std::ranges::any_of(statement.conditions, uses_prefix) ||
         std::ranges::any_of(statement.resources, uses_prefix);
}

bool names_tables(const Statement& statement) {
  const auto any_starts_with = [](const std::vector<Pattern>& patterns, std::string_view start) {
    return std::ranges::any_of(patterns, [&](const Pattern& each) { return each.literal_prefix().starts_with(start); });
  };
  return (!statement.not_action && any_starts_with(statement.actions, kTableKeys)) ||
         any_starts_with(statement.resources, kTableArns) || statement_uses(statement, kTableKeys);
}

enum class Named : std::uint8_t { no, by_account, directly };

Named naming_of(const Principals& principals, const Caller& caller, Kind kind) {
  const auto has = [](const std::vector<std::string>& names, std::string_view name) {
    return std::ranges::find(names, name) != names.end();
  };
  // A role that trusts "*" trusts the principals of all accounts, and not the tokens of all providers.
  const bool as_everyone = principals.everyone && (kind != Kind::trust || !caller.account.empty());
  Named named = Named::no;
  if (as_everyone || has(principals.arns, caller.arn) || has(principals.arns, caller.role_arn) ||
      has(principals.providers, caller.federated)) {
    named = Named::directly;
  } else if (has(principals.accounts, caller.account) || has(principals.canonical_ids, caller.canonical_id)) {
    const bool is_root = caller.arn.ends_with(":root") && caller.arn.find('/') == std::string_view::npos;
    named = is_root ? Named::directly : Named::by_account;
  }
  // An account in NotPrincipal exempts its root, and not its users.
  if (principals.negated) return named == Named::directly ? Named::no : Named::directly;
  return named;
}

Named caller_in(const Statement& statement, const Caller& caller, Kind kind) {
  return kind == Kind::identity ? Named::directly : naming_of(statement.principals, caller, kind);
}

}  // namespace

CompiledPolicy::CompiledPolicy(Statements statements, Kind kind)
    : kind_(kind),
      dialect_(statements.dialect),
      has_resource_mark_(statements.has_resource_mark),
      statements_(std::move(statements.list)) {
  // Denies come first, so that the first statement that applies decides.
  for (const Effect effect : {Effect::deny, Effect::allow}) {
    for (std::size_t i = 0; i < statements_.size(); ++i) {
      if (statements_[i].effect == effect) add_filters(static_cast<std::uint16_t>(i));
    }
  }
  filters_.shrink_to_fit();
}

void CompiledPolicy::add_filters(std::uint16_t index) {
  const Statement& statement = statements_[index];
  has_keys_ = has_keys_ || statement_uses(statement, "");
  if (statement.effect == Effect::deny && names_tables(statement)) table_denies_.push_back(index);
  std::uint32_t actions = kOtherAction;
  for (std::size_t i = 0; i < kFrequentActions.size(); ++i) {
    if (lists_action(statement, lower_case(kFrequentActions[i]), nullptr) != statement.not_action) actions |= 1U << i;
  }
  for (const Pattern& resource : statement.resources) {
    Filter filter{.actions = actions, .statement = index};
    const std::string prefix = resource.literal_prefix();
    if (!statement.not_resource && prefix.size() >= sizeof filter.tail) {
      filter.tail = bytes_before(prefix.data() + prefix.size());
      filter.prefix_bytes = static_cast<std::uint16_t>(prefix.size());
    }
    filters_.push_back(filter);
  }
}

Verdict CompiledPolicy::evaluate_by(const Question& question, Naming naming) const {
  Budget own;
  const Lookup lookup{question.context, question.budget != nullptr ? *question.budget : own, dialect_};
  Verdict verdict;
  if (lookup.budget.spend(filters_.size() / 2)) verdict = match(question, naming, lookup);
  if (verdict.effect != Effect::deny && !question.other_names.empty()) {
    if (const Verdict other = deny_other_names(question, lookup); other.effect == Effect::deny) verdict = other;
  }
  return lookup.budget.is_spent() ? Verdict{.effect = Effect::deny, .is_over_budget = true} : verdict;
}

Verdict CompiledPolicy::match(const Question& question, Naming naming, const Lookup& lookup) const {
  const std::uint32_t action = 1U << (std::ranges::find(kFrequentActions, question.action) - kFrequentActions.begin());
  const bool needs_name = action == kOtherAction || naming == Naming::deliberate;
  const std::string name = needs_name ? lower_case(question.action) : std::string();
  const auto has_action = [&](const Statement& statement) {
    if (naming == Naming::deliberate && statement.not_action) return false;
    if (naming == Naming::deliberate && statement.effect == Effect::allow) return lists_literally(statement, name);
    if (action == kOtherAction && lists_action(statement, name, &lookup.budget) == statement.not_action) return false;
    return !excludes_other_name(statement, question, lookup.budget);
  };
  const bool is_prefix = question.any_below || question.all_below;
  Verdict verdict;
  const Statement* tried = nullptr;
  for (const Filter& filter : filters_) {
    if ((filter.actions & action) == 0 || !(is_prefix || passes(filter, question.resource))) continue;
    if (naming == Naming::table_deny && !std::ranges::binary_search(table_denies_, filter.statement)) continue;
    const Statement& statement = statements_[filter.statement];
    if (std::exchange(tried, &statement) == &statement || !has_action(statement)) continue;
    const Named named = caller_in(statement, question.caller, kind_);
    const Extent extent = extent_of(statement, question);
    if (named == Named::no || !has_resource(statement, question.resource, extent, lookup) ||
        !meets_conditions(statement, question, extent, lookup)) {
      continue;
    }
    if (named == Named::directly || statement.effect == Effect::deny) return {statement.effect, filter.statement};
    if (verdict.effect == Effect::none) verdict = {Effect::allow, filter.statement, true};
  }
  return verdict;
}

Verdict CompiledPolicy::deny_other_names(const Question& question, const Lookup& lookup) const {
  for (std::uint32_t index = 0; index < statements_.size() && !lookup.budget.is_spent(); ++index) {
    const Statement& statement = statements_[index];
    if (statement.effect != Effect::deny || caller_in(statement, question.caller, kind_) == Named::no) continue;
    const auto is_denied = [&](const OtherName& other) { return denies_other_name(statement, other, lookup); };
    if (std::ranges::any_of(question.other_names, is_denied)) return {Effect::deny, index};
  }
  return {};
}

std::string_view CompiledPolicy::sid(std::uint32_t statement) const {
  return statement < statements_.size() ? std::string_view(statements_[statement].sid) : std::string_view();
}

bool CompiledPolicy::is_public() const {
  return std::ranges::any_of(statements_, [](const Statement& statement) {
    return statement.effect == Effect::allow && statement.principals.everyone &&
           std::ranges::none_of(statement.conditions, &Condition::fixes_caller);
  });
}

bool CompiledPolicy::uses_key(std::string_view prefix) const {
  return has_keys_ &&
         std::ranges::any_of(statements_, [&](const Statement& each) { return statement_uses(each, prefix); });
}

Result<PolicyPtr> Policy::parse(std::string_view json, Kind kind, std::string_view bucket) {
  TRY_LET(Statements statements, parse_statements(json, kind, bucket));
  if (statements.dialect == Dialect::minio) return make_minio_policy(std::move(statements), kind);
  return PolicyPtr(std::make_shared<const CompiledPolicy>(std::move(statements), kind));
}

}  // namespace firn::policy
