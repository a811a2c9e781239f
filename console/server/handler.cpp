#include "firn/console/handler.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "allowed.h"
#include "files.h"
#include "firn/base/json_reader.h"
#include "firn/iam_api/web_sign_in.h"
#include "folders.h"
#include "oidc_sign_in.h"
#include "own_keys.h"
#include "reach.h"
#include "writers.h"

namespace firn::console {
namespace {

namespace json = boost::json;
using gateway::ConsoleRequest;
using gateway::ConsoleSession;
using gateway::ServiceResponse;

/// Holds the longest object key with every byte escaped.
constexpr std::size_t kBodyBytesMax = 8 * 1024;
constexpr std::size_t kNeedsBytesMax = kNeedsMax * kBodyBytesMax;
constexpr unsigned kNoContent = 204, kUnavailable = 503;

/// The state that the routes share.
struct Console {
  metadata::Client& metadata;
  identity::Directory& directory;
  std::string version, region;
  OidcSignIn oidc;
  ldap::Server* ldap;
  OwnKeys own_keys;
};

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

ServiceResponse json_response(const json::object& body) {
  return {.headers = {{"Content-Type", "application/json"}}, .body = json::serialize(body)};
}

/// A page of another origin cannot send this content type without a preflight, which never succeeds.
Task<json::object> read_object(ConsoleRequest& request, std::size_t bytes_max = kBodyBytesMax) {
  if (!request.header("Content-Type").starts_with("application/json")) {
    co_return invalid("The content type must be application/json.");
  }
  CO_TRY_LET(const std::string text, co_await request.read_body(bytes_max));
  json::value body = parse_json(text);
  if (!body.is_object()) co_return invalid("The body must be a JSON object.");
  co_return std::move(body.get_object());
}

Result<std::string> text_member(const json::object& body, const std::string& name, bool is_optional = false) {
  if (is_optional && find_member(body, name) == nullptr) return std::string();
  if (const auto text = find_string(body, name)) return std::string(*text);
  return invalid("The member " + name + " must be a string.");
}

/// The subject of an OIDC token is often a random id, and an LDAP user's name is its DN.
std::string_view display_name(const identity::Principal& principal) {
  for (const std::string_view claim : {"ldap:username", "jwt:preferred_username", "jwt:email", "jwt:sub"}) {
    const auto found = std::ranges::find(principal.context, claim, &identity::NameValues::value_type::first);
    if (found != principal.context.end()) return found->second;
  }
  return principal.name;
}

ServiceResponse session_response(const Console& console, ConsoleRequest& request, const ConsoleSession& session) {
  const json::array key_actions = console.own_keys.usable_actions(request.access(), *session.principal);
  return json_response({{"name", display_name(*session.principal)},
                        {"arn", session.principal->arn},
                        {"account", session.principal->account},
                        {"expires_ms", session.expires_ms},
                        {"csrf_token", session.csrf_token},
                        {"s3_endpoint", request.s3_url()},
                        {"pages", usable_pages(request.access(), key_actions)},
                        {"key_actions", key_actions},
                        {"creates_buckets", may_create_some_bucket(*session.principal, request.access())},
                        {"region", console.region},
                        {"version", console.version}});
}

Task<ServiceResponse> list_providers(Console& console, ConsoleRequest& /*request*/) {
  CO_TRY_LET(const auto providers, co_await console.oidc.providers());
  json::array listed;
  for (const identity::OidcProvider& provider : providers) {
    const std::string url = federation::issuer_url(provider.url);
    json::object& row = listed.emplace_back(json::object()).get_object();
    row["id"] = provider.id;
    row["name"] = url.substr(url.find("//") + 2);
  }
  json::object body;
  body["providers"] = std::move(listed);
  body["ldap"] = console.ldap != nullptr;
  co_return json_response(body);
}

Task<ServiceResponse> start_oidc(Console& console, ConsoleRequest& request) { return console.oidc.start(request); }
Task<ServiceResponse> finish_oidc(Console& console, ConsoleRequest& request) { return console.oidc.finish(request); }

Task<ServiceResponse> sign_in_by_ldap(Console& console, ConsoleRequest& request, const json::object& body) {
  CO_TRY(request.check_origin());
  ldap::Password password{.source_address = std::string(request.source_address())};
  CO_TRY_LET(password.login, text_member(body, "user_name"));
  CO_TRY_LET(password.password, text_member(body, "password"));
  CO_TRY_LET(identity::Session user,
             co_await iam_api::sign_in_with_password(console.ldap, console.directory, request.access(), password));
  user.issued_ms = request.received_ms();
  user.expires_ms = user.issued_ms + gateway::kConsoleSessionLifetime.count();
  CO_TRY_LET(const identity::TemporaryCredentials issued, co_await console.directory.issue(std::move(user)));
  CO_TRY_LET(const ConsoleSession session, co_await request.begin_session(issued));
  co_return session_response(console, request, session);
}

Task<ServiceResponse> sign_in(Console& console, ConsoleRequest& request) {
  CO_TRY_LET(const json::object body, co_await read_object(request));
  if (body.contains("user_name")) co_return co_await sign_in_by_ldap(console, request, body);
  CO_TRY_LET(const std::string access_key, text_member(body, "access_key"));
  CO_TRY_LET(const std::string secret_key, text_member(body, "secret_key"));
  CO_TRY_LET(const ConsoleSession session, co_await request.sign_in(access_key, secret_key));
  co_return session_response(console, request, session);
}

Task<ServiceResponse> show_session(Console& console, ConsoleRequest& request) {
  CO_TRY_LET(const ConsoleSession session, co_await request.authenticate());
  co_return session_response(console, request, session);
}

/// A browser can sign out after its session has ended. It loses its cookie even if the end cannot be stored.
Task<ServiceResponse> sign_out(Console& /*console*/, ConsoleRequest& request) {
  const auto session = co_await request.authenticate();
  if (session.code() == Errc::access_denied) co_return session.error();
  request.delete_session_cookie();
  bool has_ended = session.code() == Errc::unauthenticated;
  if (session) {
    const Result<> ended = co_await request.end_session(*session);
    has_ended = ended.has_value();
  }
  if (has_ended) co_return ServiceResponse{.status = kNoContent};
  json::object failure;
  failure["code"] = "ServiceUnavailable";
  failure["message"] = "This browser is signed out, but a copy of its cookie works until it expires.";
  ServiceResponse response = json_response(failure);
  response.status = kUnavailable;
  co_return response;
}

Task<ServiceResponse> share(Console& /*console*/, ConsoleRequest& request) {
  CO_TRY(co_await request.authenticate());
  CO_TRY_LET(const json::object body, co_await read_object(request));
  gateway::LinkRequest asked;
  CO_TRY_LET(asked.bucket, text_member(body, "bucket"));
  CO_TRY_LET(asked.key, text_member(body, "key"));
  CO_TRY_LET(asked.version_id, text_member(body, "version_id", true));
  const json::value* const seconds = body.if_contains("expires_seconds");
  if (seconds == nullptr || !seconds->is_int64()) co_return invalid("The member expires_seconds must be an integer.");
  asked.lifetime = std::chrono::seconds(seconds->get_int64());
  CO_TRY_LET(const gateway::SharedLink link, co_await request.share(asked));
  json::object shared;
  shared["url"] = link.url;
  shared["expires_ms"] = link.expires_ms;
  co_return json_response(shared);
}

/// Needs no right: it holds only the names of sites, which a rejected change would name too.
Task<ServiceResponse> show_writers(Console& console, ConsoleRequest& request) {
  CO_TRY(co_await request.authenticate());
  const std::string bucket(request.parameter("bucket"));
  CO_TRY_LET(const json::object writers, co_await find_writers(console.metadata, console.directory, bucket));
  co_return json_response(writers);
}

Task<ServiceResponse> show_folders(Console& /*console*/, ConsoleRequest& request) {
  CO_TRY_LET(const ConsoleSession session, co_await request.authenticate());
  const std::string bucket(request.parameter("bucket"));
  json::object body;
  CO_TRY_LET(body["prefixes"], co_await find_listable_prefixes(*session.principal, request.access(), bucket));
  co_return json_response(body);
}

Task<ServiceResponse> show_reachable(Console& console, ConsoleRequest& request) {
  CO_TRY(co_await request.authenticate());
  CO_TRY_LET(const json::object reachable, co_await find_reachable(console.metadata, request));
  co_return json_response(reachable);
}

Task<ServiceResponse> show_allowed(Console& /*console*/, ConsoleRequest& request) {
  CO_TRY(co_await request.authenticate());
  CO_TRY_LET(const json::object body, co_await read_object(request, kNeedsBytesMax));
  CO_TRY_LET(const std::vector<Need> needs, read_needs(body));
  json::object verdicts;
  json::array& rows = verdicts["allowed"].emplace_array();
  for (const Need& need : needs) {
    CO_TRY_LET(const bool allowed, co_await is_allowed(request.access(), need));
    rows.emplace_back(allowed);
  }
  co_return json_response(verdicts);
}

Task<ServiceResponse> list_own_keys(Console& console, ConsoleRequest& request) {
  CO_TRY_LET(const ConsoleSession session, co_await request.authenticate());
  CO_TRY_LET(const json::object keys, co_await console.own_keys.list(request.access(), session.principal));
  co_return json_response(keys);
}

Task<ServiceResponse> create_own_key(Console& console, ConsoleRequest& request) {
  CO_TRY_LET(const ConsoleSession session, co_await request.authenticate());
  CO_TRY_LET(const json::object body, co_await read_object(request));
  CO_TRY_LET(const json::object key, co_await console.own_keys.create(request, session.principal, body));
  co_return json_response(key);
}

Task<ServiceResponse> remove_own_key(Console& console, ConsoleRequest& request) {
  CO_TRY_LET(const ConsoleSession session, co_await request.authenticate());
  const std::string id(request.parameter("access_key"));
  CO_TRY(co_await console.own_keys.remove(request.access(), session.principal, id));
  co_return ServiceResponse{.status = kNoContent};
}

struct Route {
  std::string_view method, path, operation;
  Task<ServiceResponse> (*handle)(Console&, ConsoleRequest&);
};
constexpr auto kRoutes = std::to_array<Route>({
    {"GET", "/console/v1/sign-in", "ConsoleListProviders", list_providers},
    {"GET", "/console/v1/oidc/start", "ConsoleStartOidc", start_oidc},
    {"GET", "/console/v1/oidc/callback", "ConsoleOidcSignIn", finish_oidc},
    {"POST", "/console/v1/session", "ConsoleSignIn", sign_in},
    {"GET", "/console/v1/session", "ConsoleGetSession", show_session},
    {"DELETE", "/console/v1/session", "ConsoleSignOut", sign_out},
    {"POST", "/console/v1/share", "ConsoleShare", share},
    {"GET", "/console/v1/folders", "ConsoleGetFolders", show_folders},
    {"GET", "/console/v1/writers", "ConsoleGetWriters", show_writers},
    {"GET", "/console/v1/reachable", "ConsoleGetReachable", show_reachable},
    {"POST", "/console/v1/allowed", "ConsoleGetAllowed", show_allowed},
    {"GET", "/console/v1/keys", "ConsoleListKeys", list_own_keys},
    {"POST", "/console/v1/keys", "ConsoleCreateKey", create_own_key},
    {"DELETE", "/console/v1/keys", "ConsoleRemoveKey", remove_own_key},
});

class Handler final : public gateway::ConsoleHandler {
 public:
  Handler(metadata::Client& metadata, identity::Directory& directory, identity::WebTokens& tokens, Options options)
      : console_{metadata,
                 directory,
                 std::move(options.version),
                 std::move(options.region),
                 OidcSignIn(directory, tokens, std::move(options.oidc)),
                 options.ldap,
                 OwnKeys(directory, options.own_keys)} {}

  Task<ServiceResponse> handle(ConsoleRequest& request) override {
    if (!request.raw_path().starts_with("/console/")) {
      request.set_operation("ConsoleFile");
      co_return file_response(request);
    }
    const auto* const route = std::ranges::find_if(kRoutes, [&request](const Route& row) {
      return row.path == request.raw_path() && row.method == request.method();
    });
    if (route == kRoutes.end()) {
      if (std::ranges::count(kRoutes, request.raw_path(), &Route::path) != 0) co_return Errc::method_not_allowed;
      co_return client_error(Errc::no_such_key, "The console has no such route.");
    }
    request.set_operation(route->operation);
    co_return co_await route->handle(console_, request);
  }

 private:
  Console console_;
};

}  // namespace

std::unique_ptr<gateway::ConsoleHandler> make_handler(metadata::Client& metadata, identity::Directory& directory,
                                                      identity::WebTokens& tokens, Options options) {
  return std::make_unique<Handler>(metadata, directory, tokens, std::move(options));
}

}  // namespace firn::console
