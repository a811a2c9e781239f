#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "identity_commands.h"
#include "json_fields.h"
#include "remote_credentials.h"
#include "request.h"

// firn key and firn oidc.

namespace firn::cli {
namespace {

using boost::json::object;
using enum Option::Kind;

constexpr Option kId{"ID", text, "", "The access key.", true};
constexpr Option kPolicyFile{"--policy-file", existing_file, "FILE", "Limit the key to what this policy allows."};
constexpr Option kExpiresIn =
    limiting({"--expires-in", text, "DURATION", "The time until the key expires, or 'never'."});
constexpr Option kDescription{"--description", text, "TEXT", "A note about the key's purpose."};

constexpr Option kIdOptions[]{kId};
constexpr Option kAddKeyOptions[]{
    {"USER", text, "", "The user that owns the key."},
    {"--root", flag, "", "The account's root owns the key."},
    {"--service-account", flag, "", "Make a service account. --policy-file and --expires-in imply it."},
    kPolicyFile,
    kExpiresIn,
    kDescription,
    kAccountOption};
constexpr Option kListKeyOptions[]{{"USER", text, "", "List only this user's keys."}, kAccountOption};
constexpr Option kSetKeyOptions[]{
    kId, kPolicyFile, {"--no-policy", flag, "", "Give the key all rights of its owner."}, kExpiresIn, kDescription};

Result<object> key_settings(const Arguments& arguments) {
  object body;
  if (const std::string& file = arguments.text("--policy-file"); !file.empty()) {
    TRY_LET(body["policy"], read_request_text(file));
  }
  if (arguments.text("--expires-in") == "never") {
    body["expires_in_seconds"] = 0;
  } else if (!arguments.text("--expires-in").empty()) {
    TRY_LET(body["expires_in_seconds"], seconds_of(arguments, "--expires-in"));
  }
  if (!arguments.text("--description").empty()) body["description"] = arguments.text("--description");
  return body;
}

Result<object> request_add_key(const Arguments& arguments, const Environment& environment) {
  if (arguments.text("USER").empty() != arguments.flag("--root")) return usage("give either a user or --root");
  TRY_LET(object body, key_settings(arguments));
  const bool limited = body.contains("policy") || body.contains("expires_in_seconds");
  body["service_account"] = limited || arguments.flag("--service-account");
  body["user"] = arguments.text("USER");
  body["root"] = arguments.flag("--root");
  return call_in_account(arguments, environment, "POST", std::string("keys"), body);
}

Report render_add_key(const object& result, const Arguments&) { return {format_new_key(result)}; }

Result<object> request_list_keys(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters = account_parameter(arguments);
  parameters.emplace_back("user", arguments.text("USER"));
  return call(arguments, environment, "GET", "keys", std::move(parameters));
}

Report render_list_keys(const object& result, const Arguments&) { return {format_keys(result)}; }

Result<object> call_key(const Arguments& arguments, const Environment& environment, const std::string& method,
                        const object& body = {}) {
  TRY_LET(const std::string path, path_of_name("keys", arguments.text("ID")));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  return server.call(method, path, {}, body.empty() ? "" : boost::json::serialize(body));
}

Result<object> request_show_key(const Arguments& arguments, const Environment& environment) {
  return call_key(arguments, environment, "GET");
}

Report render_show_key(const object& result, const Arguments&) {
  constexpr Field kLines[]{{"access key", "access_key"},
                           {"account", "account"},
                           {"user", "user"},
                           {"enabled", "enabled"},
                           {"service account", "service_account"},
                           {"created", "created_unix_ms"},
                           {"expires", "expires_unix_ms"},
                           {"description", "description"}};
  return {format_record(result, kLines) + format_document(result, "policy")};
}

Result<object> request_set_key(const Arguments& arguments, const Environment& environment) {
  TRY_LET(object body, key_settings(arguments));
  if (arguments.flag("--no-policy") && !body.emplace("policy", "").second) {
    return usage("give either --policy-file or --no-policy");
  }
  if (body.empty()) return usage("give a setting to change");
  return call_key(arguments, environment, "POST", body);
}

template <bool enabled>
Result<object> request_enable_key(const Arguments& arguments, const Environment& environment) {
  return call_key(arguments, environment, "POST", {{"enabled", enabled}});
}

Report render_enable_key(const object& result, const Arguments&) {
  return {
      fmt::format("{} key {}.\n", flag_in(result, "enabled") ? "Enabled" : "Disabled", text_at(result, "access_key"))};
}

Result<object> request_remove_key(const Arguments& arguments, const Environment& environment) {
  return call_key(arguments, environment, "DELETE");
}

Report render_remove_key(const object& result, const Arguments&) {
  return {"Removed key " + text_at(result, "access_key") + ".\n"};
}

constexpr Option kUrl{"URL", text, "", "The issuer, exactly as in the claim iss of its tokens.", true};
constexpr Option kUrlOptions[]{kUrl, kAccountOption};
constexpr Option kEndSessionsOptions[]{
    kUrl, {"USER", text, "", "The claim sub, preferred_username or email of the user's tokens.", true}, kAccountOption};
constexpr Option kListProviderOptions[]{kAccountOption};
constexpr Option kAddProviderOptions[]{
    kUrl,
    {"--client-id", texts, "ID", "Accept tokens for these audiences.", true},
    {"--policy-claim", text, "CLAIM", "The claim that names a token's policies."},
    {"--group-claim", text, "CLAIM",
     "The claim that names a token's groups. Without either claim, tokens need a role."},
    {"--discovery-url", text, "URL", "Read the provider's configuration here, if the server cannot reach the issuer."},
    {"--keys-file", existing_file, "FILE", "Verify tokens with this JWK set, and never contact the provider."},
    remote_ca_option("--provider-ca-file", "Trust only these PEM certificates for the provider."),
    {"--replace", flag, "", "Replace the settings of an existing provider."},
    kAccountOption};

Result<object> request_add_provider(const Arguments& arguments, const Environment& environment) {
  object body{{"url", arguments.text("URL")},
              {"client_ids", to_array(arguments.list("--client-id"))},
              {"policy_claim", arguments.text("--policy-claim")},
              {"replace", arguments.flag("--replace")}};
  if (const std::string& claim = arguments.text("--group-claim"); !claim.empty()) body["group_claim"] = claim;
  if (const std::string& url = arguments.text("--discovery-url"); !url.empty()) body["discovery_url"] = url;
  if (const std::string& file = arguments.text("--keys-file"); !file.empty()) {
    TRY_LET(body["keys"], read_request_text(file));
  }
  TRY(add_authorities(arguments, body));
  return call_in_account(arguments, environment, "PUT", std::string("oidc"), body);
}

Report render_add_provider(const object& result, const Arguments&) {
  return {"Stored " + text_at(result, "arn") + ".\n"};
}

Result<object> request_list_providers(const Arguments& arguments, const Environment& environment) {
  return call_in_account(arguments, environment, "GET", std::string("oidc"));
}

Report render_list_providers(const object& result, const Arguments&) {
  constexpr Field kColumns[]{
      {"URL", "url"}, {"CLIENT IDS", "client_ids"}, {"POLICY CLAIM", "policy_claim"}, {"GROUP CLAIM", "group_claim"}};
  return {format_rows(result, "providers", kColumns)};
}

template <bool removes>
Result<object> request_provider(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters = account_parameter(arguments);
  parameters.emplace_back("url", arguments.text("URL"));
  return call(arguments, environment, removes ? "DELETE" : "GET", removes ? "oidc" : "oidc/show", parameters);
}

Report render_show_provider(const object& result, const Arguments&) {
  constexpr Field kLines[]{{"URL", "url"},
                           {"ARN", "arn"},
                           {"client ids", "client_ids"},
                           {"policy claim", "policy_claim"},
                           {"group claim", "group_claim"},
                           {"role policies", "role_policies"},
                           {"discovery URL", "discovery_url"},
                           {"own keys", "has_keys"},
                           {"own CA", "has_ca"},
                           {"from variables", "from_settings"},
                           {"created", "created_unix_ms"}};
  constexpr Field kColumns[]{{"CLIENT", "id"}, {"POLICY CLAIM", "policy_claim"}, {"ROLE POLICIES", "role_policies"}};
  const bool lists_clients = flag_in(result, "from_settings") && result.contains("clients");
  return {format_record(result, kLines) + (lists_clients ? "\n" + format_rows(result, "clients", kColumns) : "")};
}

Result<object> request_end_provider_sessions(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters = account_parameter(arguments);
  parameters.emplace_back("url", arguments.text("URL"));
  parameters.emplace_back("user", arguments.text("USER"));
  return call(arguments, environment, "DELETE", "oidc/sessions", std::move(parameters));
}

Report render_end_provider_sessions(const object& result, const Arguments&) {
  return {
      fmt::format("Ended any sessions and tokens whose sub, preferred_username or email is {}.\n"
                  "Firn cannot check that name. To prevent a new sign-in, disable the user at the provider.\n",
                  text_at(result, "user"))};
}

Report render_remove_provider(const object& result, const Arguments&) {
  return {"Removed provider " + text_at(result, "url") + ".\n"};
}

constexpr Command kCredentialCommands[]{
    {"key", "Manage access keys and service accounts."},
    {"key add", "Add an access key or a service account.", kAddKeyOptions, request_add_key, render_add_key,
     "A service account has the rights of its owner, limited by its own policy. The secret key is shown only once."},
    {"key list", "List the keys of an account or a user.", kListKeyOptions, request_list_keys, render_list_keys},
    {"key show", "Show a key's owner, expiry and policy.", kIdOptions, request_show_key, render_show_key},
    {"key set", "Change a key's policy, expiry or description.", kSetKeyOptions, request_set_key, render_show_key},
    {"key enable", "Enable a key.", kIdOptions, request_enable_key<true>, render_enable_key},
    {"key disable", "Reject a key and its sessions until it is enabled.", kIdOptions, request_enable_key<false>,
     render_enable_key},
    {"key remove", "Remove a key and end its sessions.", kIdOptions, request_remove_key, render_remove_key},

    {"oidc", "Trust OpenID Connect providers."},
    {"oidc add", "Accept the tokens of a provider.", kAddProviderOptions, request_add_provider, render_add_provider,
     "The provider is not contacted until its first token arrives."},
    {"oidc list", "List the providers.", kListProviderOptions, request_list_providers, render_list_providers},
    {"oidc show", "Show a provider.", kUrlOptions, request_provider<false>, render_show_provider},
    {"oidc end-sessions", "End the sessions of one user of a provider.", kEndSessionsOptions,
     request_end_provider_sessions, render_end_provider_sessions,
     "This also ends the user's role sessions and vended credentials, and rejects the tokens issued so far."},
    {"oidc remove", "Stop accepting the tokens of a provider, and end its sessions.", kUrlOptions,
     request_provider<true>, render_remove_provider},
};

}  // namespace

std::span<const Command> credential_commands() { return kCredentialCommands; }

}  // namespace firn::cli
