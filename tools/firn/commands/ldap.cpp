#include <string>

#include "identity_commands.h"
#include "json_fields.h"
#include "request.h"

// firn ldap.

namespace firn::cli {
namespace {

using boost::json::object;

constexpr Option kLdapUserOptions[]{{"NAME", Option::Kind::text, "", "The login name or the DN.", true}};
constexpr Option kLdapGroupOptions[]{
    {"DN", Option::Kind::text, "", "The group's DN.", true},
    {"--primary-members", Option::Kind::flag, "", "Give an upgraded or imported group its members by primary group."}};

Result<object> request_ldap_check(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "ldap/user", {{"name", arguments.text("NAME")}});
}

Result<object> request_ldap_add_user(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "PUT", "ldap/user", {{"name", arguments.text("NAME")}});
}

Result<object> request_ldap_add_group(const Arguments& arguments, const Environment& environment) {
  return call(
      arguments, environment, "PUT", "ldap/group",
      {{"name", arguments.text("DN")}, {"primary-members", arguments.flag("--primary-members") ? "true" : "false"}});
}

Result<object> request_ldap_confirm(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "ldap/removals");
}

Report render_ldap_confirm(const object& result, const Arguments&) {
  const auto users = number_in(result, "users");
  if (users == 0) return {"No removal is paused.\n"};
  return {"The next run of ldap-sync ends the access of up to " + std::to_string(users) + " users.\n"};
}

Report render_ldap_check(const object& result, const Arguments&) {
  constexpr Field kLines[]{{"name", "name"}, {"name in Firn", "stored_name"}, {"login", "login"}, {"groups", "groups"}};
  return {format_record(result, kLines) + format_warnings(result)};
}

Report render_ldap_add(const object& result, const Arguments&) { return {"Added " + text_at(result, "name") + "\n"}; }

constexpr Command kLdapCommands[]{
    {"ldap", "Give rights to the users and groups of an LDAP server."},
    {"ldap check", "Look up a user and its groups on the LDAP server.", kLdapUserOptions, request_ldap_check,
     render_ldap_check, "It tests the server's LDAP settings, and changes nothing."},
    {"ldap add-group", "Add an LDAP group, so that it can get policies.", kLdapGroupOptions, request_ldap_add_group,
     render_ldap_add, "Then use the printed name with firn grant, firn policy attach and firn group."},
    {"ldap add-user", "Add an LDAP user, so that it can get policies and keys.", kLdapUserOptions,
     request_ldap_add_user, render_ldap_add, "The members of an added group are added when they first sign in."},
    {"ldap confirm-removals",
     "Confirm that most LDAP users have left.",
     {},
     request_ldap_confirm,
     render_ldap_confirm,
     "Firn pauses such a removal, because a wrong filter or base looks the same."},
};

}  // namespace

std::span<const Command> ldap_commands() { return kLdapCommands; }

}  // namespace firn::cli
