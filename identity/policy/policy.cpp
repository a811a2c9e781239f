#include "firn/policy/policy.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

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

/// A cheap test that rules out most statements without touching them. Each resource of a statement has one.
struct Filter {
  std::uint64_t tail = 0;  ///< The last eight bytes of the resource's literal prefix.
  std::uint32_t actions = 0;
  std::uint16_t prefix_bytes = 0;  ///< 0: every resource passes.
  std::uint16_t statement = 0;
};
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

bool has_action(const Statement& statement, std::string_view lower_case_action) {
  const auto names = [&](const Pattern& action) { return matches(action.symbols(), lower_case_action); };
  return std::ranges::any_of(statement.actions, names) != statement.not_action;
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

bool has_resource(const Statement& statement, const Question& question, Extent extent) {
  if (statement.not_resource) extent = opposite(extent);
  const auto names = [&](const Pattern& resource) {
    const std::optional<Symbols> symbols = resource.expand(question.context);
    return symbols && matches_arn(*symbols, question.resource, extent);
  };
  return std::ranges::any_of(statement.resources, names) != statement.not_resource;
}

bool meets_conditions(const Statement& statement, const Context& context, Extent extent) {
  return std::ranges::all_of(statement.conditions, [&](const Condition& condition) {
    const auto uses = [&](std::string_view key) { return condition.uses_key(key); };
    if (extent != Extent::exact && std::ranges::any_of(kObjectKeys, uses)) return extent == Extent::some_below;
    return condition.holds(context);
  });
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

class CompiledPolicy final : public Policy {
 public:
  CompiledPolicy(std::vector<Statement> statements, Kind kind) : kind_(kind), statements_(std::move(statements)) {
    // Denies come first, so that the first statement that applies decides.
    for (const Effect effect : {Effect::deny, Effect::allow}) {
      for (std::size_t i = 0; i < statements_.size(); ++i) {
        if (statements_[i].effect == effect) add_filters(static_cast<std::uint16_t>(i));
      }
    }
    filters_.shrink_to_fit();
  }

  Verdict evaluate(const Question& question) const override {
    const std::uint32_t action =
        1U << (std::ranges::find(kFrequentActions, question.action) - kFrequentActions.begin());
    const std::string other_action = action == kOtherAction ? lower_case(question.action) : std::string();
    const bool is_prefix = question.any_below || question.all_below;
    Verdict verdict;
    const Statement* tried = nullptr;
    for (const Filter& filter : filters_) {
      if ((filter.actions & action) == 0 || !(is_prefix || passes(filter, question.resource))) continue;
      const Statement& statement = statements_[filter.statement];
      if (std::exchange(tried, &statement) == &statement) continue;
      if (action == kOtherAction && !has_action(statement, other_action)) continue;
      const Named named = applies(statement, question);
      if (named == Named::no) continue;
      if (named == Named::directly || statement.effect == Effect::deny) return {statement.effect, filter.statement};
      if (verdict.effect == Effect::none) verdict = {Effect::allow, filter.statement, true};
    }
    return verdict;
  }

  std::string_view sid(std::uint32_t statement) const override {
    return statement < statements_.size() ? std::string_view(statements_[statement].sid) : std::string_view();
  }

  bool is_public() const override {
    return std::ranges::any_of(statements_, [](const Statement& statement) {
      return statement.effect == Effect::allow && statement.principals.everyone &&
             std::ranges::none_of(statement.conditions, &Condition::fixes_caller);
    });
  }

  bool uses_key(std::string_view prefix) const override {
    if (!has_keys_) return false;
    return std::ranges::any_of(statements_, [&](const Statement& statement) { return uses(statement, prefix); });
  }

 private:
  static bool uses(const Statement& statement, std::string_view prefix) {
    const auto uses_prefix = [&](const auto& part) { return part.uses_key(prefix); };
    return std::ranges::any_of(statement.conditions, uses_prefix) ||
           std::ranges::any_of(statement.resources, uses_prefix);
  }

  void add_filters(std::uint16_t index) {
    const Statement& statement = statements_[index];
    has_keys_ = has_keys_ || uses(statement, "");
    std::uint32_t actions = kOtherAction;
    for (std::size_t i = 0; i < kFrequentActions.size(); ++i) {
      if (has_action(statement, lower_case(kFrequentActions[i]))) actions |= 1U << i;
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

  Named applies(const Statement& statement, const Question& question) const {
    const Named named =
        kind_ == Kind::identity ? Named::directly : naming_of(statement.principals, question.caller, kind_);
    const Extent extent = extent_of(statement, question);
    const bool applies = named != Named::no && has_resource(statement, question, extent) &&
                         meets_conditions(statement, question.context, extent);
    return applies ? named : Named::no;
  }

  Kind kind_;
  bool has_keys_ = false;
  std::vector<Filter> filters_;
  std::vector<Statement> statements_;
};

}  // namespace

Result<PolicyPtr> Policy::parse(std::string_view json, Kind kind, std::string_view bucket) {
  TRY_LET(std::vector<Statement> statements, parse_statements(json, kind, bucket));
  return PolicyPtr(std::make_shared<const CompiledPolicy>(std::move(statements), kind));
}

}  // namespace firn::policy
