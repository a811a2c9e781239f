#include <fmt/format.h>

#include <string>

#include "commands/table.h"
#include "identity_commands.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using boost::json::object;
using enum Option::Kind;

constexpr Option kGrantTarget{
    "TARGET", text, "",
    "WAREHOUSE, WAREHOUSE/NAMESPACE or WAREHOUSE/NAMESPACE.TABLE. Write a nested namespace as WAREHOUSE/A.B.*, and a "
    "backslash before a dot within a name.",
    true};
constexpr Option kGrantPrefix = limiting(
    {"--prefix", text, "PREFIX", "Plain objects in this folder of the bucket TARGET, in place of tables. / for all."});
constexpr Option kGrantUser{"--user", text, "NAME", "The user."}, kGrantGroup{"--group", text, "NAME", "The group."},
    kGrantRole{"--role", text, "NAME", "The role."};

constexpr Option kGrantOptions[]{
    {"LEVEL", choice, "read|write|admin",
     "write also creates tables and namespaces. admin also drops, renames, maintains and shares.", true},
    kGrantTarget,
    kGrantUser,
    kGrantGroup,
    kGrantRole,
    kGrantPrefix,
    kAccountOption};
constexpr Option kRevokeOptions[]{kGrantTarget, kGrantUser, kGrantGroup, kGrantRole, kGrantPrefix, kAccountOption};

template <bool grants>
Result<object> request_grant(const Arguments& arguments, const Environment& environment) {
  object body;
  for (const std::string noun : {"user", "group", "role"}) {
    if (const std::string& name = arguments.text("--" + noun); !name.empty()) body[noun] = name;
  }
  if (body.size() != 1) return usage("give one of --user, --group and --role");
  body["target"] = arguments.text("TARGET");
  if (const std::string& prefix = arguments.text("--prefix"); !prefix.empty()) body["prefix"] = prefix;
  if (grants) body["level"] = arguments.text("LEVEL");
  return call_in_account(arguments, environment, "POST", std::string(grants ? "grants" : "grants/revoke"), body);
}

Report render_grant(const object& result, const Arguments&) {
  return {fmt::format("The {} {} has {} access to {}.\n{} its inline policy {}.\n", text_at(result, "kind"),
                      text_at(result, "name"), text_at(result, "level"), text_at(result, "scope"),
                      flag_in(result, "replaced") ? "Replaced" : "Added", text_at(result, "policy")) +
          format_warnings(result)};
}

Report render_revoke(const object& result, const Arguments&) {
  return {fmt::format("Removed the grant of the {} {} for {}. Its other grants and policies still apply.\n",
                      text_at(result, "kind"), text_at(result, "name"), text_at(result, "scope")) +
          format_warnings(result)};
}

constexpr Option kGrantListOptions[]{{"TARGET", text, "", "Only the grants that overlap this target."},
                                     {"--user", text, "NAME", "Only those of this user and its groups."},
                                     kGrantGroup,
                                     kGrantRole,
                                     kAccountOption};

Result<object> request_grant_list(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters = account_parameter(arguments);
  parameters.emplace_back("target", arguments.text("TARGET"));
  for (const std::string_view option : {"--user", "--group", "--role"}) add_parameter(parameters, arguments, option);
  return call(arguments, environment, "GET", "grants", std::move(parameters));
}

Report render_grant_list(const object& result, const Arguments&) {
  constexpr Field kColumns[]{
      {"KIND", "kind"},      {"NAME", "name"}, {"LEVEL", "level"}, {"TARGET", "target"}, {"ADMINISTERS", "administers"},
      {"ENABLED", "enabled"}};
  if (array_at(result, "grants").empty()) return {"There are no such grants that you may see.\n"};
  return {format_rows(result, "grants", kColumns)};
}

constexpr Option kTableAccessOptions[]{kTableArgument};

Result<object> request_table_access(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "tables/access", {{"table", arguments.text("TABLE")}});
}

Report render_table_access(const object& result, const Arguments&) {
  Table table({"KIND", "NAME", "RIGHT", "VIA", "BY"});
  for (const boost::json::value& each : array_at(result, "access")) {
    const object& row = each.as_object();
    const std::string account = text_at(row, "account");
    table.add({text_at(row, "kind"),
               text_at(row, "name") + (account.empty() || account == "default" ? "" : " in " + account),
               text_at(row, "right"), text_at(row, "via"),
               text_at(row, "source") + (flag_in(row, "conditional") ? ", under conditions" : "")});
  }
  return {table.text() + format_warnings(result)};
}

constexpr Command kGrantCommands[]{
    {"grant", "Give a user, group or role access to tables or objects.", kGrantOptions, request_grant<true>,
     render_grant, "It writes an inline policy. Another grant for the same target replaces the level."},
    {"revoke", "Remove a grant.", kRevokeOptions, request_grant<false>, render_revoke,
     "Give the target as it was granted."},
    {"grants", "List grants.", kGrantListOptions, request_grant_list, render_grant_list,
     "Policies also give access. `firn table access` covers both."},
};

}  // namespace

extern const Command kTableAccess{.name = "table access",
                                  .summary = "Show who can read or write a table, and by which grant or statement.",
                                  .options = kTableAccessOptions,
                                  .request = request_table_access,
                                  .render = render_table_access};

std::span<const Command> grant_commands() { return kGrantCommands; }

}  // namespace firn::cli
