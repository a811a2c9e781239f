#include "firn/federation/code_flow.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/digest.h"
#include "issuer_keys.h"

namespace firn::federation {
namespace {

using outbound::percent_encode;

std::string form_of(const identity::NameValues& fields) {
  std::string form;
  for (const auto& [name, value] : fields) {
    form.append(form.empty() ? "" : "&").append(name).append("=").append(percent_encode(value));
  }
  return form;
}

std::string code_challenge(std::string_view verifier) {
  std::string text = to_base64(sha256(as_bytes(verifier)));
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

/// A provider that lists no methods takes Basic (OpenID Connect Discovery, section 3).
bool takes_basic_secret(const boost::json::object& discovery) {
  const boost::json::value* const methods = discovery.if_contains("token_endpoint_auth_methods_supported");
  if (methods == nullptr || !methods->is_array()) return true;
  return std::ranges::any_of(methods->get_array(), [](const boost::json::value& method) {
    return method.is_string() && method.get_string() == "client_secret_basic";
  });
}

}  // namespace

Task<Endpoints> discover_endpoints(identity::OidcProvider provider) {
  CO_TRY_LET(const boost::json::object discovery, co_await discover(provider));
  Endpoints endpoints{.authorization = std::string(text_in(discovery, "authorization_endpoint")),
                      .token = backend_url(provider, discovery, "token_endpoint"),
                      .takes_basic_secret = takes_basic_secret(discovery)};
  const bool may_be_plain = provider.url.starts_with("http://") || provider.discovery_url.starts_with("http://");
  for (const std::string* url : {&endpoints.authorization, &endpoints.token}) {
    if (url->starts_with("https://") || (may_be_plain && url->starts_with("http://"))) continue;
    co_return error(Errc::identity_provider_unavailable, "it has no https endpoints for the authorisation code flow");
  }
  co_return endpoints;
}

std::string authorization_url(const Endpoints& endpoints, const CodeFlow& flow) {
  const char separator = endpoints.authorization.find('?') == std::string::npos ? '?' : '&';
  return endpoints.authorization + separator +
         form_of({{"response_type", "code"},
                  {"client_id", flow.client_id},
                  {"redirect_uri", flow.redirect_uri},
                  {"scope", flow.scope},
                  {"state", flow.state},
                  {"nonce", flow.nonce},
                  {"code_challenge", code_challenge(flow.code_verifier)},
                  {"code_challenge_method", "S256"}});
}

Task<std::string> redeem_code(identity::OidcProvider provider, Endpoints endpoints, CodeFlow flow, std::string code) {
  constexpr unsigned kFirstServerError = 500;
  constexpr std::size_t kLoggedBytesMax = 64;
  outbound::Request request{.method = "POST"};
  request.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  request.headers.emplace_back("Accept", "application/json");
  identity::NameValues fields;
  fields.emplace_back("grant_type", "authorization_code");
  fields.emplace_back("code", std::move(code));
  fields.emplace_back("redirect_uri", flow.redirect_uri);
  fields.emplace_back("code_verifier", flow.code_verifier);
  if (!flow.client_secret.empty() && endpoints.takes_basic_secret) {
    const std::string pair = percent_encode(flow.client_id) + ':' + percent_encode(flow.client_secret);
    request.headers.emplace_back("Authorization", "Basic " + to_base64(pair));
  } else {
    fields.emplace_back("client_id", flow.client_id);
    if (!flow.client_secret.empty()) fields.emplace_back("client_secret", flow.client_secret);
  }
  request.body = form_of(fields);
  CO_TRY_LET(const outbound::Response response, co_await ask_issuer(endpoints.token, provider.ca_pem, request));
  const boost::json::object body = parse_object(response.body);
  if (const std::string_view token = text_in(body, "id_token"); !token.empty()) co_return std::string(token);
  co_return error(
      response.status < kFirstServerError ? Errc::invalid_identity_token : Errc::identity_provider_unavailable,
      fmt::format("the token endpoint returned {} without an ID token: {}", response.status,
                  percent_encode(text_in(body, "error").substr(0, kLoggedBytesMax))));
}

}  // namespace firn::federation
