#include "session.h"

#include <fmt/format.h>

#include <map>
#include <vector>

#include "firn/base/digest.h"

namespace firn::iceberg::remote {
namespace {

using SteadyClock = std::chrono::steady_clock;
using outbound::percent_encode;

constexpr std::chrono::minutes kConfigCacheTime{5};
/// Masking a shorter value of a header would garble messages.
constexpr std::size_t kSecretBytesMin = 8;
constexpr std::size_t kConfigBytesMax = 256 << 10;
constexpr std::size_t kTokenResponseBytesMax = 64 << 10;

outbound::Url token_url_of(const CatalogSettings& settings, const outbound::Url& url) {
  if (!settings.token_url.empty()) return outbound::parse_url(settings.token_url).value();
  return {url.origin, api_root(url) + "/oauth/tokens"};
}

outbound::Target target_of(const CatalogSettings& settings, const outbound::Url& url) {
  outbound::Target target{.origin = url.origin,
                          .ca_pem = settings.ca_pem,
                          .proxy = outbound::parse_proxy(settings.proxy).value(),
                          .obeys_retry_after = true};
  if (settings.timeout_seconds != 0) target.stall_timeout = std::chrono::seconds(settings.timeout_seconds);
  return target;
}

std::string basic_credentials(const CatalogSettings& settings) {
  return to_base64(percent_encode(settings.client_id) + ':' + percent_encode(settings.secret));
}

std::string token_form(const CatalogSettings& settings) {
  std::map<std::string, std::string> fields{{"grant_type", "client_credentials"},
                                            {"scope", settings.scope.empty() ? "catalog" : settings.scope}};
  if (!settings.basic_client_auth)
    fields.insert({{"client_id", settings.client_id}, {"client_secret", settings.secret}});
  for (const auto& [name, value] : settings.token_parameters) fields[name] = value;
  std::string form;
  for (const auto& [name, value] : fields) {
    if (!value.empty()) form += fmt::format("{}{}={}", form.empty() ? "" : "&", name, percent_encode(value));
  }
  return form;
}

/// 419 is the REST specification's status for an expired token.
bool rejects_token(unsigned status) { return status == 401 || status == 419; }

}  // namespace

Session::Session(Runtime& runtime, std::string name, CatalogSettings settings)
    : runtime_(runtime),
      name_(std::move(name)),
      settings_(std::move(settings)),
      url_(outbound::parse_url(settings_.url).value()),
      token_url_(token_url_of(settings_, url_)),
      catalog_(runtime.io(Runtime::current()).get_executor(), target_of(settings_, url_)),
      token_server_(runtime.io(Runtime::current()).get_executor(), target_of(settings_, token_url_)) {
  if (settings_.auth == CatalogAuth::bearer) token_ = settings_.secret;
}

void Session::close() {
  catalog_.close();
  token_server_.close();
}

Error Session::failure(Errc code, std::string_view reason) const {
  // A server's message may quote the request.
  std::vector<std::string> secrets{settings_.secret, percent_encode(settings_.secret), token_, previous_token_};
  if (settings_.basic_client_auth) secrets.push_back(basic_credentials(settings_));
  for (const auto& header : settings_.headers) {
    if (header.second.size() >= kSecretBytesMin) secrets.push_back(header.second);
  }
  const std::string shown = sanitize(reason, secrets);
  return client_error(code, fmt::format("Catalog {}: {}", name_, shown));
}

Error Session::rejection(const outbound::Response& response) const {
  const std::string message = parse_error_message(response.body);
  std::string reason = fmt::format("HTTP status {}{}{}", response.status, message.empty() ? "" : ": ", message);
  if (response.status / 100 == 3) reason += " (redirects are not followed)";
  return failure(rejects_token(response.status) || response.status == 403 ? Errc::access_denied : Errc::io_error,
                 reason);
}

Error Session::malformed(const Error& cause) const {
  return failure(Errc::io_error, "invalid response: " + cause.message);
}

Task<> Session::renew_token() {
  outbound::Request request{
      .method = "POST", .path = token_url_.path, .headers = settings_.headers, .idempotent = true};
  request.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  request.response_bytes_max = kTokenResponseBytesMax;
  request.body = token_form(settings_);
  if (settings_.basic_client_auth)
    request.headers.emplace_back("Authorization", "Basic " + basic_credentials(settings_));
  const auto asked = SteadyClock::now();
  const auto response = co_await token_server_.send(request);
  if (!response) co_return failure(response.error().code, "cannot get a token: " + response.error().message);
  if (response->status != 200) {
    co_return failure(
        response->status / 100 == 4 ? Errc::access_denied : Errc::io_error,
        fmt::format("cannot get a token: HTTP status {} {}", response->status, parse_error_message(response->body)));
  }
  auto token = parse_token(response->body);
  if (!token) co_return malformed(token.error());
  previous_token_ = std::exchange(token_, std::move(token->value));
  token_renewal_ = asked + std::chrono::milliseconds(token->lifetime) * 4 / 5;
  co_return Unit{};
}

Task<outbound::Response> Session::send_once(outbound::Request request) {
  if (settings_.auth == CatalogAuth::oauth2 && SteadyClock::now() >= token_renewal_) CO_TRY(co_await renew_token());
  if (!token_.empty()) request.headers.emplace_back("Authorization", "Bearer " + token_);
  request.headers.insert(request.headers.end(), settings_.headers.begin(), settings_.headers.end());
  request.headers.emplace_back("Accept", "application/json");
  if (!request.body.empty()) request.headers.emplace_back("Content-Type", "application/json");
  auto response = co_await catalog_.send(request);
  if (!response) co_return failure(response.error().code, response.error().message);
  co_return response;
}

Task<outbound::Response> Session::send(outbound::Request request) {
  auto response = co_await send_once(request);
  if (!response || settings_.auth != CatalogAuth::oauth2 || !rejects_token(response->status)) co_return response;
  // The catalog did not act on the request, so even a commit may be sent again.
  token_renewal_ = {};
  co_return co_await send_once(std::move(request));
}

Task<outbound::Response> Session::get(std::string path, std::size_t response_bytes_max) {
  return send({.path = std::move(path), .idempotent = true, .response_bytes_max = response_bytes_max});
}

Task<Routes> Session::routes() {
  if (SteadyClock::now() < routes_expiry_) co_return routes_;
  std::string path = api_root(url_) + "/config";
  if (!settings_.warehouse.empty()) path += "?warehouse=" + percent_encode(settings_.warehouse);
  CO_TRY_LET(const outbound::Response response, co_await get(std::move(path), kConfigBytesMax));
  if (response.status != 200) co_return rejection(response);
  auto routes = parse_config(response.body, url_);
  if (!routes) co_return malformed(routes.error());
  routes_ = *routes;
  routes_expiry_ = SteadyClock::now() + kConfigCacheTime;
  co_return routes;
}

}  // namespace firn::iceberg::remote
