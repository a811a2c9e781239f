#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <string>

#include "firn/base/try.h"
#include "identity_commands.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

// firn account and firn iam.

namespace firn::cli {
namespace {

using boost::json::object;
using enum Option::Kind;

constexpr Option kAccountNameOptions[]{{"NAME", text, "", "The account's name or id.", true}};
constexpr Option kAccountAddOptions[]{
    {"NAME", text, "", "The account's name.", true},
    {"--email", text, "ADDRESS", "An address by which ACLs can name the account."},
    {"--id", text, "DIGITS", "The account's id of twelve digits. Default: a random one."}};
constexpr Option kIamImportOptions[]{
    {"FILE", existing_file, "", "The zip file from 'mc admin cluster iam export'.", true},
    {"--root-user", text, "NAME", "MinIO's root user, if it differs from Firn's. Needed for its service accounts."},
    {"--dry-run", flag, "", "Validate and report, but change nothing."}};

Result<object> request_account_add(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, path_of_name("accounts", arguments.text("NAME")));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  const object body{{"email", arguments.text("--email")}, {"id", arguments.text("--id")}};
  return server.call("PUT", path, {}, boost::json::serialize(body));
}

Report render_account_add(const object& result, const Arguments&) {
  return {fmt::format("Added account {} with the id {}. This is its root key:\n{}", text_at(result, "name"),
                      text_at(result, "id"), format_new_key(result))};
}

Result<object> request_account_list(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "accounts");
}

Report render_account_list(const object& result, const Arguments&) {
  constexpr Field kColumns[]{{"NAME", "name"}, {"ID", "id"}, {"EMAIL", "email"}};
  return {format_rows(result, "accounts", kColumns)};
}

template <bool removes>
Result<object> request_account(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, path_of_name("accounts", arguments.text("NAME")));
  return call(arguments, environment, removes ? "DELETE" : "GET", path);
}

Report render_account_show(const object& result, const Arguments&) {
  constexpr Field kLines[]{{"name", "name"},   {"id", "id"},       {"canonical id", "canonical_id"},
                           {"email", "email"}, {"users", "users"}, {"groups", "groups"},
                           {"roles", "roles"}};
  return {format_record(result, kLines) + "\n" + format_keys(result)};
}

Report render_account_remove(const object& result, const Arguments&) {
  return {"Removed account " + text_at(result, "name") + ".\n"};
}

Result<object> request_iam_import(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string zip, read_request_file(arguments.text("FILE")));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  return server.call(
      "POST", "iam/import",
      {{"root_user", arguments.text("--root-user")}, {"dry_run", arguments.flag("--dry-run") ? "true" : "false"}}, zip);
}

Report render_iam_import(const object& result, const Arguments&) {
  const auto count = [&result](std::string_view member) { return array_at(result, member).size(); };
  std::string report =
      fmt::format("{} {}, {}, {} and {} {}.\n", flag_in(result, "dry_run") ? "Would import" : "Imported",
                  format_count(count("users"), "user"), format_count(count("groups"), "group"),
                  format_count(count("service_accounts"), "service account"), count("policies"),
                  count("policies") == 1 ? "policy" : "policies");
  constexpr Field kColumns[]{{"NOT IMPORTED", "kind"}, {"NAME", "name"}, {"REASON", "reason"}};
  if (count("skipped") != 0) report += "\n" + format_rows(result, "skipped", kColumns);
  if (count("warnings") != 0) report += "\n" + format_warnings(result);
  return {report};
}

constexpr Command kAccountCommands[]{
    {"account", "Manage accounts, which have their own buckets and users."},
    {"account add", "Add an account with a root key.", kAccountAddOptions, request_account_add, render_account_add,
     "The secret key is shown only once."},
    {"account list", "List the accounts.", {}, request_account_list, render_account_list},
    {"account show", "Show an account's ids and root keys.", kAccountNameOptions, request_account<false>,
     render_account_show},
    {"account remove", "Remove an empty account with its root keys.", kAccountNameOptions, request_account<true>,
     render_account_remove, "First remove its buckets, users, groups, roles, policies and providers."},

    {"iam", "Import identities from MinIO."},
    {"iam import", "Import MinIO's users, groups, policies and service accounts.", kIamImportOptions,
     request_iam_import, render_iam_import,
     "They keep their keys, and replace those of the same name in the default account. An invalid export changes "
     "nothing. The import can be repeated."},
};

}  // namespace

std::span<const Command> account_commands() { return kAccountCommands; }

}  // namespace firn::cli
