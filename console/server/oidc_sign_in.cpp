#include "oidc_sign_in.h"

#include <algorithm>
#include <array>
#include <cctype>

#include "firn/base/aead.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/iam_api/web_sign_in.h"

namespace firn::console {
namespace {

using gateway::ConsoleRequest;
using gateway::ServiceResponse;
using identity::OidcProvider;
using std::chrono::steady_clock;

constexpr std::string_view kFlowCookie = "firn_oidc";
constexpr std::chrono::minutes kFlowLifetime{10};
constexpr std::chrono::seconds kDiscoveryLifetime{600}, kDiscoveryPause{3};
/// Anybody can begin a sign-in, and each may hold a connection to the provider.
constexpr std::size_t kUnderWayMax = 128, kUnderWayPerAddressMax = 16;

struct FailureRow {
  Errc code;
  std::string_view name;
};
/// Any other failure is "unavailable".
constexpr auto kFailures = std::to_array<FailureRow>({
    {Errc::no_such_entity, "unknown_provider"},
    {Errc::identity_provider_unavailable, "provider_unavailable"},
    {Errc::invalid_request, "invalid_state"},
    {Errc::unauthenticated, "provider_denied"},
    {Errc::invalid_identity_token, "invalid_token"},
    {Errc::expired_token, "invalid_token"},
    {Errc::access_denied, "access_denied"},
    {Errc::packed_policy_too_large, "session_too_large"},
});

class Counted {
 public:
  Counted(std::multiset<std::string>& addresses, std::string_view own)
      : addresses_(addresses), own_(addresses.emplace(own)) {}
  ~Counted() { addresses_.erase(own_); }
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;

 private:
  std::multiset<std::string>& addresses_;
  std::multiset<std::string>::iterator own_;
};

ServiceResponse redirect(std::string location) {
  constexpr unsigned kSeeOther = 303;
  return {.status = kSeeOther, .headers = {{"Location", std::move(location)}}};
}

bool has_claim(const identity::WebIdentity& web, std::string_view name, std::string_view value) {
  return std::ranges::any_of(web.claims,
                             [&](const auto& claim) { return claim.first == name && claim.second == value; });
}

/// The subject, in the characters and the length of a role session name.
std::string session_name(std::string subject) {
  constexpr std::size_t kNameBytesMin = 2, kNameBytesMax = 64;
  const auto is_other = [](unsigned char c) {
    return std::isalnum(c) == 0 && std::string_view("+=,.@_-").find(static_cast<char>(c)) == std::string_view::npos;
  };
  std::ranges::replace_if(subject, is_other, '-');
  subject.resize(std::clamp(subject.size(), kNameBytesMin, kNameBytesMax), '-');
  return subject;
}

}  // namespace

Task<std::vector<OidcProvider>> OidcSignIn::providers() {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory_.current());
  std::vector<OidcProvider> offered;
  for (const OidcProvider* provider : snapshot->providers(identity::kDefaultAccount)) {
    const bool is_chosen =
        options_.provider.empty() || federation::issuer_url(options_.provider) == federation::issuer_url(provider->url);
    const bool gives_rights = !options_.role_arn.empty() || names_policies(*provider);
    const bool knows_client = options_.client_id.empty()
                                  ? !provider->client_ids.empty()
                                  : std::ranges::count(provider->client_ids, options_.client_id) != 0;
    if (is_chosen && gives_rights && knows_client) offered.push_back(*provider);
  }
  co_return offered;
}

Task<OidcProvider> OidcSignIn::find_provider(const ConsoleRequest& request, std::string id) {
  if (under_way_.size() > kUnderWayMax ||
      under_way_.count(std::string(request.source_address())) > kUnderWayPerAddressMax) {
    co_return error(Errc::slow_down, "too many sign-ins at once");
  }
  CO_TRY_LET(const std::vector<OidcProvider> offered, co_await providers());
  const auto found = std::ranges::find(offered, id, &OidcProvider::id);
  if (found == offered.end()) co_return error(Errc::no_such_entity, "the console offers no such provider");
  co_return *found;
}

Task<federation::Endpoints> OidcSignIn::endpoints_of(OidcProvider provider) {
  const auto known = discovered_.find(provider.url);
  if (known != discovered_.end() && steady_clock::now() < known->second.valid_until) co_return known->second.endpoints;
  Result<federation::Endpoints> endpoints = co_await federation::discover_endpoints(provider);
  if (!endpoints) endpoints = error(endpoints.error().code, provider.url + ": " + endpoints.error().detail);
  discovered_[provider.url] = {endpoints, steady_clock::now() + (endpoints ? kDiscoveryLifetime : kDiscoveryPause)};
  co_return endpoints;
}

federation::CodeFlow OidcSignIn::flow_of(const ConsoleRequest& request, const OidcProvider& provider,
                                         std::string_view secret) const {
  const auto derived = [&](const std::string& purpose) { return to_hex(hmac_sha256(secret, purpose + provider.id)); };
  federation::CodeFlow flow{.client_id = options_.client_id.empty() ? provider.client_ids.front() : options_.client_id,
                            .client_secret = options_.client_secret,
                            .redirect_uri = request.console_url() + "/console/v1/oidc/callback",
                            .scope = "openid",
                            .state = derived("state"),
                            .nonce = derived("nonce"),
                            .code_verifier = derived("verifier")};
  for (const std::string& scope : options_.scopes) {
    if (scope != "openid") flow.scope += ' ' + scope;
  }
  return flow;
}

Task<std::string> OidcSignIn::begin_flow(ConsoleRequest& request) {
  const Counted counted(under_way_, request.source_address());
  CO_TRY_LET(const OidcProvider provider, co_await find_provider(request, std::string(request.parameter("provider"))));
  CO_TRY_LET(const federation::Endpoints endpoints, co_await endpoints_of(provider));
  const std::string secret = to_hex(aead_key());
  request.set_lax_cookie(kFlowCookie, secret + '.' + provider.id, kFlowLifetime);
  co_return federation::authorization_url(endpoints, flow_of(request, provider, secret));
}

Task<> OidcSignIn::complete_flow(ConsoleRequest& request) {
  const Counted counted(under_way_, request.source_address());
  const std::string_view cookie = request.cookie(kFlowCookie);
  const std::size_t dot = cookie.find('.');
  if (dot == std::string_view::npos) co_return error(Errc::invalid_request, "the browser has begun no sign-in");
  CO_TRY_LET(const OidcProvider provider, co_await find_provider(request, std::string(cookie.substr(dot + 1))));
  const federation::CodeFlow flow = flow_of(request, provider, cookie.substr(0, dot));
  const std::string_view issuer = request.parameter("iss");  // RFC 9207.
  if (!equal_in_constant_time(request.parameter("state"), flow.state) ||
      (!issuer.empty() && !provider.is_configured &&
       federation::issuer_url(issuer) != federation::issuer_url(provider.url))) {
    co_return error(Errc::invalid_request, "the response belongs to another sign-in");
  }
  request.set_lax_cookie(kFlowCookie, {}, std::chrono::seconds(0));
  const std::string code(request.parameter("code"));
  if (code.empty()) co_return error(Errc::unauthenticated, "the provider sent no code");

  CO_TRY_LET(const federation::Endpoints endpoints, co_await endpoints_of(provider));
  CO_TRY_LET(const std::string token, co_await federation::redeem_code(provider, endpoints, flow, code));
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory_.current());
  CO_TRY_LET(const identity::WebIdentity web, co_await tokens_.verify(snapshot, provider.account, token));
  if (web.provider.id != provider.id || !has_claim(web, "aud", flow.client_id) ||
      !has_claim(web, "nonce", flow.nonce)) {
    co_return error(Errc::invalid_identity_token, "the ID token has another issuer, audience or nonce");
  }
  const iam_api::WebSignIn sign_in{token, options_.role_arn, session_name(web.subject), request.received_ms()};
  CO_TRY_LET(const identity::TemporaryCredentials issued,
             co_await iam_api::sign_in_with_web_token(directory_, tokens_, request.access(), sign_in));
  CO_TRY(co_await request.begin_session(issued));
  co_return Unit{};
}

ServiceResponse OidcSignIn::failure_response(const ConsoleRequest& request, const Error& failure) {
  const auto* const row = std::ranges::find(kFailures, failure.code, &FailureRow::code);
  const std::string_view name = row != kFailures.end() ? row->name : "unavailable";
  if (failures_.due(std::string(name), steady_clock::now())) {
    log::warn("console: an OIDC sign-in failed with {}: {}", name, failure.detail);
  }
  ServiceResponse response = redirect(request.base_path() + "/?sign_in_error=" + std::string(name));
  response.error_code = name;
  return response;
}

Task<ServiceResponse> OidcSignIn::start(ConsoleRequest& request) {
  const Result<std::string> location = co_await begin_flow(request);
  co_return location ? redirect(*location) : failure_response(request, location.error());
}

Task<ServiceResponse> OidcSignIn::finish(ConsoleRequest& request) {
  const Result<> completed = co_await complete_flow(request);
  co_return completed ? redirect(request.base_path() + "/") : failure_response(request, completed.error());
}

}  // namespace firn::console
