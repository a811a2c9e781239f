// Writes and removes the inline policy that gives access to tables or to a prefix. Each target has its own policy.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cctype>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/digest.h"
#include "firn/base/percent_encoding.h"
#include "firn/base/try.h"
#include "firn/gateway/system_tables.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "identity_request.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;
using identity::Entity;
using identity::EntityKind;
using identity::Transaction;

enum class GrantLevel : std::uint8_t { read, write, admin };

struct GrantTarget {
  std::string bucket;
  std::vector<std::string> levels = {};
  std::string table = {};
  std::optional<std::string> prefix = {};  ///< Of plain objects. Empty, or with a final slash.
};

/// A backslash makes the next character literal. A final ".*" makes all levels a namespace.
Result<> read_table_path(std::string_view path, GrantTarget& target) {
  const std::size_t star = path.ends_with(".*") && !path.ends_with("\\.*") ? path.size() - 2 : std::string_view::npos;
  path = path.substr(0, star);
  target.levels.emplace_back();
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (path[i] == '*') return iceberg::invalid("A grant takes no wildcard, except in NAMESPACE.* at the end.");
    if (path[i] == '.') {
      target.levels.emplace_back();
      continue;
    }
    if (path[i] == '\\' && i + 1 < path.size()) ++i;
    target.levels.back() += path[i];
  }
  if (std::ranges::any_of(target.levels, &std::string::empty)) return iceberg::invalid("A name must not be empty.");
  if (star != std::string_view::npos || target.levels.size() == 1) return Unit{};
  target.table = std::move(target.levels.back());
  target.levels.pop_back();
  return Unit{};
}

Result<GrantTarget> grant_target(const IdentityRequest& request) {
  std::string text = request.text("target");
  const bool is_url = text.starts_with("s3://");
  if (is_url) text.erase(0, text.find('/') + 2);
  const std::size_t slash = std::min(text.find('/'), text.size());
  GrantTarget target{.bucket = text.substr(0, slash)};
  if (!objects::check_bucket_name(target.bucket)) return iceberg::invalid("\"{}\" is no bucket name.", target.bucket);
  const std::string path = text.substr(std::min(slash + 1, text.size()));
  if (request.has("prefix") && !path.empty()) return iceberg::invalid("A prefix goes with a bucket alone.");
  if (request.has("prefix") || is_url) {
    std::string prefix = path + request.text("prefix");
    prefix.erase(0, prefix.find_first_not_of('/'));
    target.prefix = prefix.empty() || prefix.ends_with('/') ? prefix : prefix + '/';
  } else if (path.find('/') != std::string::npos) {
    return iceberg::invalid("Dots join a namespace and a table. For plain objects, give a bucket and a prefix.");
  } else if (!path.empty()) {
    TRY(read_table_path(path, target));
  }
  return target;
}

json::object allow_statement(const std::vector<std::string>& actions, const std::vector<std::string>& resources) {
  return {{"Effect", "Allow"}, {"Action", to_array(actions)}, {"Resource", to_array(resources)}};
}

/// Keeps wildcards and variables from having a meaning.
std::string policy_literal(std::string_view text) {
  std::string literal;
  for (const char c : text) literal += c == '*' || c == '?' || c == '$' ? fmt::format("${{{}}}", c) : std::string(1, c);
  return literal;
}

json::array object_statements(const std::string& bucket, const std::string& prefix, GrantLevel level) {
  const std::string arn = "arn:aws:s3:::" + bucket, keys = policy_literal(prefix) + '*';
  std::vector<std::string> actions{"s3:GetObject", "s3:GetObjectAttributes", "s3:GetObjectTagging"};
  std::vector<std::string> listings{"s3:ListBucket"};
  if (level != GrantLevel::read) {
    actions.insert(actions.end(), {"s3:PutObject", "s3:PutObjectTagging", "s3:DeleteObject", "s3:AbortMultipartUpload",
                                   "s3:ListMultipartUploadParts"});
    listings.emplace_back("s3:ListBucketMultipartUploads");
  }
  if (level == GrantLevel::admin) {
    actions = {"s3:*"};
    listings.emplace_back("s3:ListBucketVersions");
  }
  json::object listing = allow_statement(level == GrantLevel::admin && prefix.empty() ? actions : listings, {arn});
  if (!prefix.empty()) listing["Condition"].emplace_object()["StringLike"].emplace_object()["s3:prefix"] = keys;
  json::object probe = allow_statement({"s3:ListBucket"}, {arn});
  probe["Condition"].emplace_object()["StringEquals"].emplace_object()["firn:operation"] = "HeadBucket";
  json::array statements{allow_statement({"s3:GetBucketLocation"}, {arn}), std::move(probe), std::move(listing),
                         allow_statement(actions, {arn + '/' + keys})};
  if (prefix.empty()) return statements;
  // Hadoop, Arrow and mc probe a folder without its final slash.
  std::erase(listings, "s3:ListBucketMultipartUploads");
  json::object folder = allow_statement(listings, {arn});
  folder["Condition"].emplace_object()["StringLike"].emplace_object()["firn:folder"] = policy_literal(prefix);
  statements.push_back(std::move(folder));
  // Arrow creates the markers of all parent folders before it writes.
  std::vector<std::string> parents;
  for (std::size_t end = prefix.find('/') + 1; end < prefix.size(); end = prefix.find('/', end) + 1) {
    parents.push_back(arn + '/' + policy_literal(prefix.substr(0, end)));
  }
  if (level == GrantLevel::read || parents.empty()) return statements;
  json::object markers = allow_statement({"s3:PutObject"}, parents);
  markers["Condition"].emplace_object()["StringLike"].emplace_object()["firn:folder"] = "*";
  statements.push_back(std::move(markers));
  return statements;
}

/// Engines list the namespaces on the way to a table, so those stay visible.
json::array table_statements(const GrantTarget& target, GrantLevel level) {
  const std::string warehouse = "arn:aws:s3tables:::bucket/" + target.bucket;
  std::vector<std::string> visible{warehouse}, actions{"s3tables:Get*", "s3tables:List*"};
  std::string path;
  for (const std::string& name : target.levels) {
    path += (path.empty() ? "" : ".") + percent_encoded(name, "-_");
    visible.push_back(fmt::format("{}/namespace/{}", warehouse, path));
  }
  if (level == GrantLevel::write) {
    actions.insert(actions.end(), {"s3tables:CreateNamespace", "s3tables:CreateTable", "s3tables:PutTableData",
                                   "s3tables:UpdateTableMetadataLocation"});
  }
  if (level == GrantLevel::admin) actions = {"s3tables:*"};
  const std::string tables = warehouse + "/table/" + path;
  json::array statements;
  statements.push_back(
      allow_statement({"s3tables:GetTableBucket", "s3tables:GetNamespace", "s3tables:ListNamespaces"}, visible));
  if (!target.table.empty()) {
    std::vector<std::string> on_namespace{"s3tables:ListTables"};
    // Writers create the namespace "if not exists", and expect 409 if it does.
    if (level != GrantLevel::read) on_namespace.emplace_back("s3tables:CreateNamespace");
    statements.push_back(allow_statement(on_namespace, {visible.back()}));
    statements.push_back(allow_statement(actions, {tables + '/' + percent_encoded(target.table, "-_")}));
  } else if (path.empty()) {
    statements.push_back(allow_statement(actions, {warehouse + "/*"}));
  } else {
    statements.push_back(
        allow_statement(actions, {visible.back(), visible.back() + ".*", tables + "/*", tables + ".*"}));
  }
  return statements;
}

std::string describe_grant(const GrantTarget& target) {
  if (target.prefix) return fmt::format("the objects in s3://{}/{}", target.bucket, *target.prefix);
  if (target.levels.empty()) return "all tables of the warehouse " + target.bucket;
  const std::string place = fmt::format("the namespace {} of {}", fmt::join(target.levels, "."), target.bucket);
  return target.table.empty() ? "the tables in " + place : fmt::format("the table {} in {}", target.table, place);
}

/// In the characters that IAM allows. The digest tells targets with similar names apart.
std::string grant_policy_name(const GrantTarget& target) {
  constexpr std::size_t kShownBytesMax = 80, kDigits = 12;
  const std::string whole = fmt::format("{}\n{}\n{}\n{}", target.bucket, fmt::join(target.levels, "\x1f"), target.table,
                                        target.prefix ? '/' + *target.prefix : std::string());
  std::string shown;
  for (const char c : whole.substr(0, kShownBytesMax) + '-') {
    const bool is_plain = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
    if (is_plain || !shown.ends_with('-')) shown += is_plain ? c : '-';
  }
  return "grant-" + shown + to_hex(sha256(as_bytes(whole))).substr(0, kDigits);
}

Result<Entity> grantee(const IdentityRequest& request, const identity::View& view) {
  TRY(request.expect({{"level", Shape::string, kOptional},
                      {"target", Shape::string},
                      {"prefix", Shape::string, kOptional},
                      {"user", Shape::string, kOptional},
                      {"group", Shape::string, kOptional},
                      {"role", Shape::string, kOptional}}));
  std::vector kinds{EntityKind::user, EntityKind::group, EntityKind::role};
  std::erase_if(kinds, [&request](EntityKind kind) { return !request.has(name_of(kind)); });
  if (kinds.size() != 1) return iceberg::invalid("Name one of user, group and role.");
  return require_entity(view, kinds.front(), request.account, request.text(name_of(kinds.front())));
}

json::object grant_json(const Entity& entity, const GrantTarget& target) {
  return {{"kind", name_of(entity.kind)},
          {"bucket", target.bucket},
          {"name", entity.name},
          {"scope", describe_grant(target)},
          {"policy", grant_policy_name(target)}};
}

bool remove_grant(Entity& entity, const GrantTarget& target) {
  const std::string name = grant_policy_name(target);
  return std::erase_if(entity.inline_policies, [&name](const auto& each) { return each.first == name; }) != 0;
}

/// Nobody writes a system table, so `write` gives no more than `read`.
json::object system_table_statement(const GrantTarget& target, GrantLevel level) {
  std::vector actions{std::string(gateway::kReadSystemTable)};
  if (level == GrantLevel::admin) actions.emplace_back(gateway::kDropSystemTable);
  return allow_statement(
      actions, {fmt::format("arn:aws:s3tables:::bucket/{}/table/{}/{}", target.bucket,
                            percent_encoded(target.levels.front(), "-_"), percent_encoded(target.table, "-_"))});
}

Task<bool> names_system_table(const RouteRequest& route, identity::Directory& directory, objects::Store& store) {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const IdentityRequest request, identity_request(route, *snapshot));
  CO_TRY(grantee(request, *snapshot));
  CO_TRY_LET(const GrantTarget target, grant_target(request));
  if (target.table.empty() || target.levels.size() != 1) co_return false;
  const std::string name = percent_encoded(target.levels.front(), "-_") + '/' + percent_encoded(target.table, "-_");
  co_return co_await gateway::is_system_table(store, target.bucket, name);
}

template <bool kIsSystemTable>
JsonResult add_grant(const IdentityRequest& request, Transaction& transaction) {
  constexpr std::string_view kLevels[]{"read", "write", "admin"};
  TRY_LET(Entity entity, grantee(request, transaction));
  TRY_LET(const GrantTarget target, grant_target(request));
  const auto* const found = std::ranges::find(kLevels, request.text("level"));
  if (found == std::end(kLevels)) return iceberg::invalid("The level must be read, write or admin.");
  const auto level = static_cast<GrantLevel>(found - std::begin(kLevels));
  json::object policy;
  policy["Version"] = "2012-10-17";
  policy["Statement"] =
      target.prefix ? object_statements(target.bucket, *target.prefix, level) : table_statements(target, level);
  if (kIsSystemTable) policy["Statement"].as_array().push_back(system_table_statement(target, level));

  json::object granted = grant_json(entity, target);
  granted["level"] = *found;
  granted["replaced"] = remove_grant(entity, target);
  granted["document"] = json::serialize(policy);
  entity.inline_policies.emplace_back(grant_policy_name(target), json::serialize(policy));
  TRY(transaction.put(std::move(entity)));
  return granted;
}

}  // namespace

Task<json::object> grant_access(const RouteRequest& route, identity::Directory& directory, objects::Store& store) {
  CO_TRY_LET(const bool is_system, co_await names_system_table(route, directory, store));
  IdentityEdit* const edit = is_system ? add_grant<true> : add_grant<false>;
  CO_TRY_LET(json::object granted, co_await edit_identities(route, directory, edit));
  const std::string bucket(granted.at("bucket").as_string());
  const auto found = co_await store.find_bucket(bucket);
  json::array& warnings = granted["warnings"].emplace_array();
  if (found.code() == Errc::no_such_bucket) {
    warnings.emplace_back(fmt::format("The bucket {} does not exist. The grant applies once it does.", bucket));
  }
  co_return granted;
}

JsonResult revoke_access(const IdentityRequest& request, Transaction& transaction) {
  TRY_LET(Entity entity, grantee(request, transaction));
  TRY_LET(const GrantTarget target, grant_target(request));
  if (!remove_grant(entity, target)) {
    return client_error(Errc::no_such_entity, fmt::format("The {} {} has no grant for exactly {}.",
                                                          name_of(entity.kind), entity.name, describe_grant(target)));
  }
  json::object revoked = grant_json(entity, target);
  TRY(transaction.put(std::move(entity)));
  return revoked;
}

}  // namespace firn::server
