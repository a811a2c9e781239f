#include <fmt/format.h>

#include <string>

#include "firn/base/try.h"
#include "identity_commands.h"
#include "json_fields.h"

// firn user, firn group and firn role.

namespace firn::cli {
namespace {

using boost::json::object;
using enum Option::Kind;

constexpr char kUser[] = "user", kGroup[] = "group", kRole[] = "role";

constexpr Option kEntityName{"NAME", text, "", "The name.", true};
constexpr Option kPolicies{"--policy", texts, "POLICY", "Attach these policies."};
constexpr Option kMaxSession{"--max-session", text, "DURATION", "The longest session, from 1h (default) to 12h."};

constexpr Option kEntityListOptions[]{kAccountOption};
constexpr Option kEntityNameOptions[]{kEntityName, kAccountOption};
constexpr Option kAddUserOptions[]{kEntityName,
                                   kPolicies,
                                   {"--group", texts, "GROUP", "Add the user to these groups."},
                                   {"--no-key", flag, "", "Create no access key."},
                                   kAccountOption};
constexpr Option kAddGroupOptions[]{
    kEntityName, kPolicies, {"--member", texts, "USER", "Add these users."}, kAccountOption};
constexpr Option kMemberOptions[]{kEntityName, {"USER", texts, "", "The users.", true}, kAccountOption};
constexpr Option kAddRoleOptions[]{
    kEntityName,
    {"--trust-file", existing_file, "FILE", "The trust policy, which says who may assume the role.", true},
    kPolicies,
    kMaxSession,
    kAccountOption};
constexpr Option kSetRoleOptions[]{
    kEntityName, {"--trust-file", existing_file, "FILE", "The new trust policy."}, kMaxSession, kAccountOption};

std::string collection(std::string_view noun) { return std::string(noun) + "s"; }

template <const char* noun>
Result<object> send(const Arguments& arguments, const Environment& environment, const std::string& method,
                    const object& body = {}) {
  return call_in_account(arguments, environment, method, path_of_name(collection(noun), arguments.text("NAME")), body);
}

template <const char* noun>
Result<object> request_entity_list(const Arguments& arguments, const Environment& environment) {
  return call_in_account(arguments, environment, "GET", collection(noun));
}

template <const char* noun>
Result<object> request_entity_show(const Arguments& arguments, const Environment& environment) {
  return send<noun>(arguments, environment, "GET");
}

template <const char* noun>
Result<object> request_entity_remove(const Arguments& arguments, const Environment& environment) {
  return send<noun>(arguments, environment, "DELETE");
}

template <const char* noun, bool enabled>
Result<object> request_enable(const Arguments& arguments, const Environment& environment) {
  return send<noun>(arguments, environment, "POST", {{"enabled", enabled}});
}

template <const char* noun>
Result<object> request_end_sessions(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, path_of_name(collection(noun), arguments.text("NAME")));
  return call_in_account(arguments, environment, "DELETE", path + "/sessions");
}

Result<object> request_add_user(const Arguments& arguments, const Environment& environment) {
  return send<kUser>(arguments, environment, "PUT",
                     {{"attach", to_array(arguments.list("--policy"))},
                      {"join", to_array(arguments.list("--group"))},
                      {"add_key", !arguments.flag("--no-key")}});
}

Result<object> request_add_group(const Arguments& arguments, const Environment& environment) {
  return send<kGroup>(
      arguments, environment, "PUT",
      {{"attach", to_array(arguments.list("--policy"))}, {"add_members", to_array(arguments.list("--member"))}});
}

template <bool add>
Result<object> request_members(const Arguments& arguments, const Environment& environment) {
  return send<kGroup>(arguments, environment, "POST",
                      {{add ? "add_members" : "remove_members", to_array(arguments.list("USER"))}});
}

Result<object> role_settings(const Arguments& arguments) {
  object body;
  if (const std::string& file = arguments.text("--trust-file"); !file.empty()) {
    TRY_LET(body["trust_policy"], read_request_text(file));
  }
  if (!arguments.text("--max-session").empty()) {
    TRY_LET(body["max_session_seconds"], seconds_of(arguments, "--max-session"));
  }
  if (body.empty()) return usage("give --trust-file or --max-session");
  return body;
}

Result<object> request_add_role(const Arguments& arguments, const Environment& environment) {
  TRY_LET(object body, role_settings(arguments));
  body["attach"] = to_array(arguments.list("--policy"));
  return send<kRole>(arguments, environment, "PUT", body);
}

Result<object> request_set_role(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const object body, role_settings(arguments));
  return send<kRole>(arguments, environment, "POST", body);
}

template <const char* noun>
Report render_entity_list(const object& result, const Arguments&) {
  constexpr Field kColumns[]{{"NAME", "name"}, {"ENABLED", "enabled"}, {"POLICIES", "policies"}, {"GROUPS", "groups"}};
  return {format_rows(result, collection(noun), std::span(kColumns).first(std::string_view(noun) == kUser ? 4 : 3))};
}

Report render_entity_show(const object& result, const Arguments&) {
  constexpr Field kLines[]{{"name", "name"},         {"ARN", "arn"},
                           {"enabled", "enabled"},   {"created", "created_unix_ms"},
                           {"policies", "policies"}, {"inline policies", "inline_policies"},
                           {"boundary", "boundary"}, {"groups", "groups"},
                           {"members", "members"},   {"max session (s)", "max_session_seconds"},
                           {"LDAP entry", "ldap"},   {"current DN", "ldap_dn"}};
  const std::string keys = result.contains("keys") ? "\n" + format_keys(result) : "";
  return {format_record(result, kLines) + format_document(result, "trust_policy") + keys};
}

Report render_entity_add(const object& result, const Arguments&) {
  return {"Added " + text_at(result, "arn") + ".\n" + format_new_key(result)};
}

template <const char* noun>
Report render_entity_remove(const object& result, const Arguments&) {
  return {fmt::format("Removed {} {}.\n", noun, text_at(result, "name"))};
}

template <const char* noun>
Report render_enable(const object& result, const Arguments&) {
  return {
      fmt::format("{} {} {}.\n", flag_in(result, "enabled") ? "Enabled" : "Disabled", noun, text_at(result, "name"))};
}

Report render_end_sessions(const object& result, const Arguments&) {
  return {"Ended all sessions of " + text_at(result, "name") + ".\n"};
}

constexpr Command kEntityCommands[]{
    {"user", "Manage users."},
    {"user add", "Add a user with an access key.", kAddUserOptions, request_add_user, render_entity_add,
     "The secret key is shown only once. A user has no rights until a policy allows them."},
    {"user list", "List the users.", kEntityListOptions, request_entity_list<kUser>, render_entity_list<kUser>},
    {"user show", "Show a user's policies, groups and keys.", kEntityNameOptions, request_entity_show<kUser>,
     render_entity_show},
    {"user enable", "Enable a user.", kEntityNameOptions, request_enable<kUser, true>, render_enable<kUser>},
    {"user disable", "Reject all keys and sessions of a user until it is enabled.", kEntityNameOptions,
     request_enable<kUser, false>, render_enable<kUser>},
    {"user end-sessions", "Revoke the temporary credentials of a user.", kEntityNameOptions,
     request_end_sessions<kUser>, render_end_sessions, "Its access keys keep working."},
    {"user remove", "Remove a user with its keys and service accounts.", kEntityNameOptions,
     request_entity_remove<kUser>, render_entity_remove<kUser>},

    {"group", "Manage groups of users."},
    {"group add", "Add a group.", kAddGroupOptions, request_add_group, render_entity_add},
    {"group list", "List the groups.", kEntityListOptions, request_entity_list<kGroup>, render_entity_list<kGroup>},
    {"group show", "Show a group's policies and members.", kEntityNameOptions, request_entity_show<kGroup>,
     render_entity_show},
    {"group add-member", "Add users to a group.", kMemberOptions, request_members<true>, render_entity_show},
    {"group remove-member", "Remove users from a group.", kMemberOptions, request_members<false>, render_entity_show},
    {"group enable", "Enable a group.", kEntityNameOptions, request_enable<kGroup, true>, render_enable<kGroup>},
    {"group disable", "Stop applying a group's policies to its members.", kEntityNameOptions,
     request_enable<kGroup, false>, render_enable<kGroup>},
    {"group remove", "Remove a group. Its members remain users.", kEntityNameOptions, request_entity_remove<kGroup>,
     render_entity_remove<kGroup>},

    {"role", "Manage roles, which are assumed for a limited time."},
    {"role add", "Add a role.", kAddRoleOptions, request_add_role, render_entity_add},
    {"role list", "List the roles.", kEntityListOptions, request_entity_list<kRole>, render_entity_list<kRole>},
    {"role show", "Show a role's policies and trust policy.", kEntityNameOptions, request_entity_show<kRole>,
     render_entity_show},
    {"role set", "Change a role's trust policy or longest session.", kSetRoleOptions, request_set_role,
     render_entity_show},
    {"role enable", "Enable a role.", kEntityNameOptions, request_enable<kRole, true>, render_enable<kRole>},
    {"role disable", "Reject all sessions of a role until it is enabled.", kEntityNameOptions,
     request_enable<kRole, false>, render_enable<kRole>},
    {"role end-sessions", "Revoke the temporary credentials of a role.", kEntityNameOptions,
     request_end_sessions<kRole>, render_end_sessions, "The role can be assumed again."},
    {"role remove", "Remove a role and end its sessions.", kEntityNameOptions, request_entity_remove<kRole>,
     render_entity_remove<kRole>},
};

}  // namespace

std::span<const Command> entity_commands() { return kEntityCommands; }

}  // namespace firn::cli
