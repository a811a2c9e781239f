// Finds the parts of a valid policy that can never apply.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/policy/scoped_actions.h"
#include "s3_actions.h"
#include "statement.h"

namespace firn::policy {
namespace {

constexpr std::size_t kWarningsMax = 20;

/// Sets of the kinds of resource.
enum Level : std::uint8_t { kBucket = 1, kObject = 2, kWarehouse = 4, kNamespace = 8, kTable = 16, kServer = 32 };
constexpr unsigned kAllLevels = 63;

// clang-format off
constexpr auto kTableActionLevels = std::to_array<std::pair<std::string_view, unsigned>>({
    {"s3tables:gettablebucket", kWarehouse}, {"s3tables:listnamespaces", kWarehouse | kNamespace},
    {"s3tables:createnamespace", kNamespace}, {"s3tables:getnamespace", kNamespace},
    {"s3tables:updatenamespace", kNamespace}, {"s3tables:deletenamespace", kNamespace},
    {"s3tables:listtables", kNamespace}, {"s3tables:createtable", kTable}, {"s3tables:gettable", kTable},
    {"s3tables:gettablemetadatalocation", kTable}, {"s3tables:updatetablemetadatalocation", kTable},
    {"s3tables:renametable", kTable}, {"s3tables:deletetable", kTable}, {"s3tables:gettabledata", kTable},
    {"s3tables:puttabledata", kTable},
});

/// The keys of the services in kCheckedServices that Firn supplies, up to a '/'.
constexpr auto kSuppliedKeys = std::to_array<std::string_view>({
    "aws:currenttime", "aws:epochtime", "aws:federatedprovider", "aws:principalaccount", "aws:principalarn",
    "aws:principalisawsservice", "aws:principaltag", "aws:principaltype", "aws:referer", "aws:requestedregion",
    "aws:requesttag", "aws:resourceaccount", "aws:resourcetag", "aws:securetransport", "aws:sourceidentity",
    "aws:sourceip", "aws:tagkeys", "aws:tokenissuetime", "aws:useragent", "aws:userid", "aws:username",
    "aws:viaawsservice", "iam:permissionsboundary", "iam:policyarn", "iam:resourcetag", "s3:authtype", "s3:delimiter",
    "s3:existingobjecttag", "s3:if-match", "s3:if-none-match", "s3:locationconstraint", "s3:max-keys",
    "s3:object-lock-legal-hold", "s3:object-lock-mode", "s3:object-lock-remaining-retention-days",
    "s3:object-lock-retain-until-date", "s3:objectcreationoperation", "s3:prefix", "s3:requestobjecttag",
    "s3:requestobjecttagkeys", "s3:resourceaccount", "s3:signatureage", "s3:signatureversion", "s3:tlsversion",
    "s3:versionid", "s3:x-amz-acl", "s3:x-amz-content-sha256", "s3:x-amz-copy-source", "s3:x-amz-grant-full-control",
    "s3:x-amz-grant-read", "s3:x-amz-grant-read-acp", "s3:x-amz-grant-write", "s3:x-amz-grant-write-acp",
    "s3:x-amz-metadata-directive", "s3:x-amz-object-ownership", "s3:x-amz-server-side-encryption",
    "s3:x-amz-server-side-encryption-aws-kms-key-id", "s3:x-amz-server-side-encryption-customer-algorithm",
    "s3:x-amz-storage-class", "s3:x-amz-website-redirect-location", "s3tables:namespace", "s3tables:tablename",
    "sts:externalid", "sts:rolesessionname", "sts:sourceidentity", "sts:transitivetagkeys", "svc:durationseconds",
});
constexpr auto kTrustActions = std::to_array<std::string_view>({
    "sts:assumerole", "sts:assumerolewithsaml", "sts:assumerolewithwebidentity", "sts:setcontext",
    "sts:setsourceidentity", "sts:tagsession",
});
// clang-format on
constexpr auto kCheckedServices = std::to_array<std::string_view>({"aws", "iam", "s3", "s3tables", "sts", "svc"});
constexpr auto kKnownServices =
    std::to_array<std::string_view>({"admin", "firn", "iam", "kms", "s3", "s3-object-lambda", "s3tables", "sts"});

std::string text_of(const Pattern& pattern) {
  std::string text;
  for (const char16_t symbol : pattern.symbols()) {
    text.push_back(symbol == kAnyText ? '*' : symbol == kAnyCharacter ? '?' : static_cast<char>(symbol));
  }
  return text;
}

bool has_part(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

unsigned level_of_s3_action(std::string_view name) {
  const bool on_object = has_part(name, "Object") || has_part(name, "Multipart") || has_part(name, "Bypass") ||
                         has_part(name, "Replicate") || has_part(name, "Initiate");
  return on_object && !has_part(name, "Bucket") ? kObject : kBucket;
}

/// 0 for an action that does not exist.
unsigned levels_of_action(const Pattern& action, std::string_view service) {
  static const auto kLowerCase = [] {
    std::vector<std::pair<std::string, unsigned>> all(kTableActionLevels.begin(), kTableActionLevels.end());
    for (const std::string_view name : kS3Actions) all.emplace_back(lower_case(name), level_of_s3_action(name));
    return all;
  }();
  if (service == "admin" || service == "firn") return kServer;
  if (service != "s3" && service != "s3tables") {
    return service == "*" || std::ranges::count(kKnownServices, service) > 0 ? kAllLevels : 0;
  }
  unsigned levels = 0;
  for (const auto& [name, level] : kLowerCase) levels |= matches(action.symbols(), name) ? level : 0;
  return levels;
}

/// The further kinds for a Deny, and for an Allow in a policy with kResourcePolicyId.
unsigned scoped_levels(const Pattern& action) {
  unsigned levels = 0;
  for (const ScopedAction& scoped : kScopedActions) {
    if (!matches(action.symbols(), lower_case(scoped.name))) continue;
    levels |= scoped.on == ScopedAction::On::bucket ? kBucket : kWarehouse | kNamespace | kTable;
  }
  return levels;
}

unsigned levels_of_resource(const Pattern& resource) {
  const std::string text = text_of(resource), prefix = resource.literal_prefix();
  if (text == "*") return kAllLevels;
  unsigned levels = 0;
  if (matches_arn(resource.symbols(), "arn:aws:s3:::", Extent::some_below)) {
    if (!has_part(text, "/") && (resource.has_variables() || !text.ends_with(':'))) levels |= kBucket;
    if (has_part(text, "/") || !resource.is_literal()) levels |= kObject;
  }
  if (!matches_arn(resource.symbols(), "arn:aws:s3tables:::bucket/", Extent::some_below)) return levels;
  if (has_part(prefix, "/table/")) return levels | kTable;
  if (has_part(prefix, "/namespace/")) return levels | kNamespace;
  return levels | (has_part(text.substr(text.rfind(':')), "*") ? kWarehouse | kNamespace | kTable : kWarehouse);
}

class Reviewer {
 public:
  explicit Reviewer(const Statements& statements)
      : dialect_(statements.dialect), has_resource_mark_(statements.has_resource_mark) {
    for (const Statement& statement : statements.list) {
      check_actions(statement, check_resources(statement));
      for (const Condition& condition : statement.conditions) check_key(condition.key());
      ++index_;
    }
  }

  Review take() { return std::move(review_); }

 private:
  void warn(std::string_view sentence) {
    if (review_.warnings.size() == kWarningsMax) return;
    review_.warnings.push_back(fmt::format("Statement {}: {}", index_ + 1, sentence));
  }

  /// Returns the kinds of resource that the statement can match.
  unsigned check_resources(const Statement& statement) {
    unsigned levels = statement.not_resource ? kAllLevels : 0;
    for (const Pattern& resource : statement.resources) {
      const std::string text = text_of(resource);
      if (text.ends_with(' ')) warn(fmt::format("the resource \"{}\" ends with a space.", text));
      levels |= levels_of_resource(resource);
    }
    if (dialect_ == Dialect::minio && (levels & kObject) != 0) levels |= kBucket | kServer;
    if (statement.effect == Effect::deny && (levels & kWarehouse) != 0) levels |= kNamespace | kTable;
    return levels;
  }

  void check_actions(const Statement& statement, unsigned resources) {
    bool is_void = !statement.not_action;
    for (const Pattern& action : statement.actions) {
      const std::string name = text_of(action), service = name.substr(0, name.find(':'));
      const unsigned levels = levels_of_action(action, service);
      const bool misses = levels != kAllLevels && (levels & resources) == 0;
      const auto is_named = [&action](std::string_view each) { return matches(action.symbols(), each); };
      if (service == "sts" && std::ranges::none_of(kTrustActions, is_named)) review_.has_unknown_sts_action = true;
      is_void = is_void && misses && service == "s3";
      if (levels == 0) {
        warn(fmt::format("Firn has no action {}.", name));
      } else if (misses && (scoped_levels(action) & resources) != 0) {
        if (statement.effect == Effect::deny || statement.not_action || has_resource_mark_) continue;
        warn(fmt::format(R"({} applies to none of its resources, unless the policy has "Id": "{}".)", name,
                         kResourcePolicyId));
      } else if (misses && !statement.not_action) {
        warn(fmt::format("{} applies to none of its resources. It needs {}.", name,
                         needed_resource(levels | scoped_levels(action))));
      }
    }
    if (is_void && !review_.void_statement) review_.void_statement = index_;
  }

  static std::string_view needed_resource(unsigned levels) {
    if ((levels & kBucket) != 0) return "arn:aws:s3:::BUCKET";
    if ((levels & kObject) != 0) return "arn:aws:s3:::BUCKET/KEY";
    if ((levels & kWarehouse) != 0) return "arn:aws:s3tables:::bucket/WAREHOUSE";
    if ((levels & kNamespace) != 0) return "arn:aws:s3tables:::bucket/WAREHOUSE/namespace/NAMESPACE";
    return (levels & kTable) != 0 ? "arn:aws:s3tables:::bucket/WAREHOUSE/table/NAMESPACE/TABLE" : "the resource *";
  }

  void check_key(std::string_view key) {
    const std::string_view name = key.substr(0, key.find('/'));
    if (std::ranges::count(kCheckedServices, name.substr(0, name.find(':'))) == 0) return;
    if (dialect_ == Dialect::minio && (name == "aws:groups" || name == "sts:durationseconds")) return;
    if (std::ranges::count(kSuppliedKeys, name) == 0) warn(fmt::format("the condition key {} never has a value.", key));
  }

  Dialect dialect_;
  bool has_resource_mark_;
  std::size_t index_ = 0;
  Review review_;
};

}  // namespace

Review review(std::string_view json, Kind kind, std::string_view bucket) {
  const Result<Statements> statements = parse_statements(json, kind, bucket);
  return statements ? Reviewer(*statements).take() : Review();
}

}  // namespace firn::policy
