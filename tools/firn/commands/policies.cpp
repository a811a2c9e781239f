#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/split.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/try.h"
#include "identity_commands.h"
#include "json_fields.h"

namespace firn::cli {
namespace {

using boost::json::object;
using enum Option::Kind;

constexpr Option kPolicyName{"NAME", text, "", "The policy's name.", true};

constexpr Option kPolicyListOptions[]{kAccountOption};
constexpr Option kPolicyNameOptions[]{kPolicyName, kAccountOption};
constexpr Option kPolicyAddOptions[]{kPolicyName,
                                     {"FILE", existing_file, "", "The policy document.", true},
                                     {"--replace", flag, "", "Change the document of an existing policy."},
                                     kAccountOption};
constexpr Option kAttachOptions[]{{"POLICY", texts, "", "The policies.", true},
                                  {"--user", text, "NAME", "The user."},
                                  {"--group", text, "NAME", "The group."},
                                  {"--role", text, "NAME", "The role."},
                                  kAccountOption};
constexpr Option kExplainOptions[]{
    {"ACTION", text, "", "An action such as s3:GetObject or s3tables:GetTableData.", true},
    {"RESOURCE", text, "", "BUCKET[/KEY], or WAREHOUSE[/NAMESPACE[.TABLE]] for actions on tables, or the ARN of one."},
    {"--table", text, "NAME", "A table in the namespace that RESOURCE names."},
    {"--user", text, "NAME", "The caller is this user."},
    {"--role", text, "NAME", "The caller is a session of this role."},
    {"--access-key", text, "ID", "The caller uses this key or service account."},
    {"--anonymous", flag, "", "The request is not signed."},
    {"--context", texts, "KEY=VALUE", "Condition keys, such as aws:SourceIp=10.0.0.7. A key may repeat."},
    kAccountOption};

bool names_catalog(std::string_view action) {
  return starts_with_ignoring_case(action, "s3tables:") || starts_with_ignoring_case(action, "firn:");
}

Result<std::string> policy_path(const Arguments& arguments) { return path_of_name("policies", arguments.text("NAME")); }

Result<object> request_policy_add(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string document, read_request_text(arguments.text("FILE")));
  return call_in_account(arguments, environment, "PUT", policy_path(arguments),
                         {{"document", document}, {"replace", arguments.flag("--replace")}});
}

Report render_policy_add(const object& result, const Arguments&) {
  return {"Stored " + text_at(result, "arn") + ".\n" + format_warnings(result)};
}

Result<object> request_policy_list(const Arguments& arguments, const Environment& environment) {
  return call_in_account(arguments, environment, "GET", std::string("policies"));
}

Report render_policy_list(const object& result, const Arguments&) {
  constexpr Field kColumns[]{{"NAME", "name"}, {"BUILT IN", "built_in"}, {"ARN", "arn"}};
  return {format_rows(result, "policies", kColumns)};
}

Result<object> request_policy_show(const Arguments& arguments, const Environment& environment) {
  return call_in_account(arguments, environment, "GET", policy_path(arguments));
}

Report render_policy_show(const object& result, const Arguments&) {
  constexpr Field kLines[]{{"name", "name"}, {"ARN", "arn"}, {"rules", "dialect"}, {"attached to", "attached_to"}};
  return {format_record(result, kLines) + format_warnings(result) + format_document(result, "document")};
}

Result<object> request_policy_remove(const Arguments& arguments, const Environment& environment) {
  return call_in_account(arguments, environment, "DELETE", policy_path(arguments));
}

Report render_policy_remove(const object& result, const Arguments&) {
  return {"Removed policy " + text_at(result, "name") + ".\n"};
}

template <bool attach>
Result<object> request_attach(const Arguments& arguments, const Environment& environment) {
  std::vector<Result<std::string>> paths;
  for (const std::string noun : {"user", "group", "role"}) {
    const std::string& name = arguments.text("--" + noun);
    if (!name.empty()) paths.push_back(path_of_name(noun + "s", name));
  }
  if (paths.size() != 1) return usage("give one of --user, --group and --role");
  return call_in_account(arguments, environment, "POST", paths.front(),
                         {{attach ? "attach" : "detach", to_array(arguments.list("POLICY"))}});
}

Report render_attach(const object& result, const Arguments&) {
  constexpr Field kLines[]{{"name", "name"}, {"policies", "policies"}};
  return {format_record(result, kLines)};
}

struct ExplainedResource {
  std::string bucket;
  std::string path;  ///< A key or a namespace.
  std::string table;
};

/// `path` follows "bucket/" in the ARN: WAREHOUSE, WAREHOUSE/namespace/LEVELS or WAREHOUSE/table/LEVELS/NAME.
Result<ExplainedResource> parse_catalog_arn(std::string_view path) {
  std::vector<std::string> parts;
  boost::algorithm::split(parts, path, [](char c) { return c == '/'; });
  const bool is_known =
      parts.size() == 1 || (parts.size() == 3 && parts[1] == "namespace") || (parts.size() == 4 && parts[1] == "table");
  parts.resize(4);
  const auto levels = percent_decoded(parts[2], PlusSign::plus), table = percent_decoded(parts[3], PlusSign::plus);
  if (!is_known || !levels || !table) return usage("the ARN names no warehouse, namespace or table");
  if (std::ranges::count(*levels, '.') != std::ranges::count(parts[2], '.')) {
    return usage("a namespace with a dot within one level cannot be explained");
  }
  return ExplainedResource{parts[0], *levels, *table};
}

/// Accepts the ARN that a 403 names, and for a table's action the name that `firn grant` and `firn table` take.
Result<ExplainedResource> parse_explained_resource(const std::string& action, std::string_view resource,
                                                   const std::string& table) {
  constexpr std::string_view kS3Arn = "arn:aws:s3:::", kInCatalogArn = ":bucket/";
  if (const auto at = resource.find(kInCatalogArn);
      resource.starts_with("arn:aws:s3tables:") && at != std::string::npos) {
    if (!table.empty()) return usage("--table cannot be combined with an ARN");
    return parse_catalog_arn(resource.substr(at + kInCatalogArn.size()));
  }
  if (resource.starts_with(kS3Arn)) resource.remove_prefix(kS3Arn.size());
  if (resource.starts_with("arn:"))
    return usage("only the ARN of a bucket, object, namespace or table can be explained");
  const std::size_t slash = resource.find('/');
  ExplainedResource named{.bucket = std::string(resource.substr(0, slash)), .table = table};
  if (slash != std::string::npos) named.path = resource.substr(slash + 1);
  const std::string name = lower_case(action);
  const bool needs_table = names_catalog(action) &&
                           (name.find("table", name.find(':')) != std::string::npos || name.ends_with("access")) &&
                           name != "s3tables:listtables" && name.find("tablebucket") == std::string::npos;
  if (const std::size_t dot = named.path.rfind('.'); needs_table && table.empty() && dot != std::string::npos) {
    named.table = named.path.substr(dot + 1);
    named.path.resize(dot);
  }
  return named;
}

Result<object> request_explain(const Arguments& arguments, const Environment& environment) {
  const std::string &action = arguments.text("ACTION"), &resource = arguments.text("RESOURCE");
  object body{{"action", action},
              {"anonymous", arguments.flag("--anonymous")},
              {"context", to_array(arguments.list("--context"))}};
  const auto set = [&body](std::string_view member, const std::string& value) {
    if (!value.empty()) body[member] = value;
  };
  TRY_LET(const ExplainedResource named, parse_explained_resource(action, resource, arguments.text("--table")));
  set("bucket", named.bucket);
  set(names_catalog(action) ? "namespace" : "key", named.path);
  set("table", named.table);
  set("user", arguments.text("--user"));
  set("role", arguments.text("--role"));
  set("access_key", arguments.text("--access-key"));
  return call_in_account(arguments, environment, "POST", std::string("policy/explain"), body);
}

Report render_explain(const object& result, const Arguments&) {
  constexpr Field kLines[]{
      {"principal", "principal"}, {"action", "action"}, {"resource", "resource"}, {"rules", "dialect"}};
  constexpr Field kMissing[]{{"keys not given", "missing_keys"}};
  const std::string missing = array_at(result, "missing_keys").empty() ? "" : format_record(result, kMissing);
  return {text_at(result, "explanation") + "\n\n" + format_record(result, kLines) + missing};
}

constexpr Command kPolicyCommands[]{
    {"policy", "Manage the policies of users, groups and roles."},
    {"policy add", "Add a policy from a JSON file.", kPolicyAddOptions, request_policy_add, render_policy_add},
    {"policy list", "List the policies, including the built-in ones.", kPolicyListOptions, request_policy_list,
     render_policy_list},
    {"policy show", "Show a policy and where it is attached.", kPolicyNameOptions, request_policy_show,
     render_policy_show},
    {"policy attach", "Attach policies to a user, group or role.", kAttachOptions, request_attach<true>, render_attach},
    {"policy detach", "Detach policies from a user, group or role.", kAttachOptions, request_attach<false>,
     render_attach},
    {"policy explain", "Show which statement allows or denies a request.", kExplainOptions, request_explain,
     render_explain,
     "Give one of --user, --role, --access-key and --anonymous. The request is not executed, and an external "
     "authoriser is not asked. The exit code is 0 for a denial too."},
    {"policy remove", "Remove a policy that is not attached.", kPolicyNameOptions, request_policy_remove,
     render_policy_remove},
};

}  // namespace

std::span<const Command> policy_commands() { return kPolicyCommands; }

}  // namespace firn::cli
