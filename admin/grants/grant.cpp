#include "grants/grant.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <ranges>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/percent_encoding.h"
#include "firn/base/try.h"
#include "firn/gateway/system_tables.h"
#include "firn/gateway/table_files.h"
#include "firn/gateway/table_targets.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/identity/grant_name.h"
#include "firn/objects/names.h"
#include "firn/policy/scoped_actions.h"
#include "identity_request.h"

namespace firn::server {
namespace {

namespace json = boost::json;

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

/// Nobody writes a system table, so `write` gives no more than `read`.
json::object system_table_statement(const GrantTarget& target, GrantLevel level) {
  std::vector actions{std::string(gateway::kReadSystemTable)};
  if (level == GrantLevel::admin) actions.emplace_back(gateway::kDropSystemTable);
  return allow_statement(actions, {gateway::table_arn(target.bucket, target.tables().name)});
}

void add_administration(json::array& statements, const GrantTarget& target) {
  using policy::ScopedAction;
  std::vector<std::string> on_bucket, on_tables;
  for (const ScopedAction& action : policy::kScopedActions) {
    if (action.holder != ScopedAction::Holder::team) continue;
    (action.on == ScopedAction::On::bucket ? on_bucket : on_tables).emplace_back(action.name);
  }
  std::vector resources{gateway::table_arn(target.bucket, target.tables().name)};
  for (const bool of_tables : {false, true}) {
    for (const std::string& prefix : gateway::prefixes_within(target.tables().name, of_tables)) {
      resources.push_back(fmt::format("{}/{}*", gateway::table_arn(target.bucket, {}), prefix));
    }
  }
  statements.push_back(allow_statement(on_tables, resources));
  if (target.levels.empty()) statements.push_back(allow_statement(on_bucket, {"arn:aws:s3:::" + target.bucket}));
}

std::vector<std::string> parts_of_path(std::string_view path, char separator) {
  std::vector<std::string> parts;
  for (const auto part : std::views::split(path, separator)) parts.emplace_back(part.begin(), part.end());
  return parts;
}

/// The target of a grant whose main statement has this resource.
std::optional<GrantTarget> target_of_resource(std::string_view arn) {
  constexpr std::string_view kObjects = "arn:aws:s3:::", kTables = "arn:aws:s3tables:::bucket/";
  if (const std::size_t slash = arn.find('/'); arn.starts_with(kObjects) && arn.ends_with("/*")) {
    std::string prefix;
    for (std::string_view rest = arn.substr(slash + 1); rest.size() > 1;) {
      const bool is_escape = rest.starts_with("${") && rest.size() > 4;
      prefix += rest[is_escape ? 2 : 0];
      rest.remove_prefix(is_escape ? 4 : 1);
    }
    return GrantTarget{.bucket = std::string(arn.substr(kObjects.size(), slash - kObjects.size())), .prefix = prefix};
  }
  if (!arn.starts_with(kTables)) return std::nullopt;
  std::vector<std::string> parts = parts_of_path(arn.substr(kTables.size()), '/');
  parts.resize(4);
  GrantTarget target{parts[0], parts_of_path(parts[2], '.'), percent_decoded_leniently(parts[3], PlusSign::plus)};
  for (std::string& level : target.levels) level = percent_decoded_leniently(level, PlusSign::plus);
  return target;
}

std::optional<GrantTarget> find_grant_target(std::string_view name, const json::value& document) {
  for (const char* place : {"/Statement/1/Resource/0", "/Statement/2/Resource/0", "/Statement/3/Resource/0"}) {
    boost::system::error_code absent;
    const json::value* const arn = document.find_pointer(place, absent);
    auto target = arn != nullptr && arn->is_string() ? target_of_resource(arn->get_string()) : std::nullopt;
    if (target && grant_policy_name(*target) == name) return target;
  }
  return std::nullopt;
}

}  // namespace

Result<GrantTarget> parse_grant_target(std::string text, const std::optional<std::string>& prefix) {
  const bool is_url = text.starts_with("s3://");
  if (is_url) text.erase(0, text.find('/') + 2);
  const std::size_t slash = std::min(text.find('/'), text.size());
  GrantTarget target{.bucket = text.substr(0, slash)};
  if (!objects::check_bucket_name(target.bucket)) return iceberg::invalid("\"{}\" is no bucket name.", target.bucket);
  const std::string path = text.substr(std::min(slash + 1, text.size()));
  if (prefix && !path.empty()) return iceberg::invalid("A prefix goes with a bucket alone.");
  if (prefix || is_url) {
    std::string folder = path + prefix.value_or("");
    folder.erase(0, folder.find_first_not_of('/'));
    target.prefix = folder.empty() || folder.ends_with('/') ? folder : folder + '/';
  } else if (path.find('/') != std::string::npos) {
    return iceberg::invalid("Dots join a namespace and a table. For plain objects, give a bucket and a prefix.");
  } else if (!path.empty()) {
    TRY(read_table_path(path, target));
  }
  return target;
}

std::string grant_target_text(const GrantTarget& target) {
  if (target.prefix) return fmt::format("s3://{}/{}", target.bucket, *target.prefix);
  std::string text = iceberg::qualified_name(target.bucket, target.tables().name);
  boost::replace_all(text, "*", "\\*");
  if (!target.table.empty()) return text;
  return target.levels.size() > 1 ? text + '*' : text.substr(0, text.size() - 1);
}

std::string describe_grant(const GrantTarget& target) {
  if (target.prefix) return fmt::format("the objects in s3://{}/{}", target.bucket, *target.prefix);
  if (target.levels.empty()) return "all tables of the warehouse " + target.bucket;
  const std::string place = fmt::format("the namespace {} of {}", fmt::join(target.levels, "."), target.bucket);
  return target.table.empty() ? "the tables in " + place : fmt::format("the table {} in {}", target.table, place);
}

std::string grant_policy_name(const GrantTarget& target) {
  constexpr std::size_t kShownBytesMax = 80;
  const std::string whole = fmt::format("{}\n{}\n{}\n{}", target.bucket, fmt::join(target.levels, "\x1f"), target.table,
                                        target.prefix ? '/' + *target.prefix : std::string());
  std::string shown;
  for (const char c : whole.substr(0, kShownBytesMax) + '-') {
    const bool is_plain = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
    if (is_plain || !shown.ends_with('-')) shown += is_plain ? c : '-';
  }
  return identity::grant_name(shown, to_hex(sha256(as_bytes(whole))));
}

json::object grant_document(const Grant& grant) {
  const GrantTarget& target = grant.target;
  json::array statements = target.prefix ? object_statements(target.bucket, *target.prefix, grant.level)
                                         : table_statements(target, grant.level);
  if (grant.is_system_table) statements.push_back(system_table_statement(target, grant.level));
  json::object document{{"Version", "2012-10-17"}};
  if (grant.administers) {
    document["Id"] = policy::kResourcePolicyId;
    add_administration(statements, target);
  }
  document["Statement"] = std::move(statements);
  return document;
}

std::optional<Grant> read_grant(std::string_view name, std::string_view document) {
  if (!name.starts_with("grant-")) return std::nullopt;
  const json::value stored = iceberg::parse_json_object(document).value_or(json::object());
  const std::optional<GrantTarget> target = find_grant_target(name, stored);
  if (!target) return std::nullopt;
  Grant grant{.target = *target,
              .is_system_table = document.find(gateway::kReadSystemTable) != std::string_view::npos,
              .administers = stored.get_object().contains("Id")};
  for (const GrantLevel level : {GrantLevel::read, GrantLevel::write, GrantLevel::admin}) {
    grant.level = level;
    if (grant_document(grant) == stored.get_object()) return grant;
  }
  return std::nullopt;
}

}  // namespace firn::server
