#include <fmt/format.h>

#include <algorithm>

#include "auth/bearer_token.h"
#include "auth/uri_encoding.h"
#include "firn/base/digest.h"
#include "firn/gateway/client_auth.h"
#include "http/target.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kClientCredentials = "client_credentials";
constexpr std::string_view kTokenExchange = "urn:ietf:params:oauth:grant-type:token-exchange";
constexpr unsigned kBadRequest = 400;
constexpr unsigned kUnauthorized = 401;

ServiceResponse json_response(unsigned status, std::string body) {
  return {.status = status,
          .headers = {{"Content-Type", "application/json"}, {"Cache-Control", "no-store"}, {"Pragma", "no-cache"}},
          .body = std::move(body)};
}

/// Both texts are literals that need no escaping.
ServiceResponse oauth_error(unsigned status, const char* code, const char* description) {
  return json_response(status, fmt::format(R"({{"error":"{}","error_description":"{}"}})", code, description));
}

ServiceResponse invalid_client() {
  ServiceResponse response = oauth_error(kUnauthorized, "invalid_client", "The access key or the secret is wrong.");
  response.headers.emplace_back("WWW-Authenticate", R"(Basic realm="firn")");
  return response;
}

ServiceResponse issue(const Credential& credential, UnixMs now) {
  const std::string token = make_bearer_token(credential, now + std::chrono::milliseconds(kTokenLifetime).count());
  return json_response(200, fmt::format(R"({{"access_token":"{}","token_type":"bearer","expires_in":{},)"
                                        R"("issued_token_type":"urn:ietf:params:oauth:token-type:access_token"}})",
                                        token, kTokenLifetime.count()));
}

/// Null unless both are right. Hashes are compared, so the time does not depend on the secret's length either.
CredentialPtr check_secret(const CredentialSource& credentials, std::string_view access_key, std::string_view secret) {
  const CredentialPtr credential = access_key.empty() ? nullptr : credentials.find(access_key);
  const std::string_view expected = credential ? credential->secret_key : std::string_view();
  return equal_in_constant_time(sha256(as_bytes(secret)), sha256(as_bytes(expected))) ? credential : nullptr;
}

/// RFC 6749, 2.3.1 form-encodes the key and the secret first. Iceberg's Java client and DuckDB do not.
CredentialPtr check_basic(const CredentialSource& credentials, std::string_view base64) {
  std::string pair;
  if (!from_base64(base64, pair)) return nullptr;
  const std::size_t colon = pair.find(':');
  if (colon == std::string::npos) return nullptr;
  const std::string_view key = std::string_view(pair).substr(0, colon);
  const std::string_view secret = std::string_view(pair).substr(colon + 1);
  if (CredentialPtr credential = check_secret(credentials, key, secret)) return credential;
  std::string decoded_key, decoded_secret;
  const bool decoded = append_percent_decoded(decoded_key, key, PlusSign::space) &&
                       append_percent_decoded(decoded_secret, secret, PlusSign::space);
  return decoded ? check_secret(credentials, decoded_key, decoded_secret) : nullptr;
}

/// Nothing if the client sent no secret; null if it sent a wrong one.
std::optional<CredentialPtr> authenticate_client(const ServiceRequest& request, const Query& form) {
  const std::string* const authorization = request.header("authorization");
  if (const auto basic = credentials_of_scheme(authorization ? *authorization : std::string_view(), "Basic")) {
    return check_basic(*request.credentials, *basic);
  }
  const std::string* const key = form.find("client_id");
  const std::string* const secret = form.find("client_secret");
  if (secret == nullptr) return std::nullopt;
  return check_secret(*request.credentials, key ? *key : std::string_view(), *secret);
}

/// Renews a token. A client that also sends its secret may renew an expired one, as Iceberg's Java client does.
ServiceResponse exchange(const ServiceRequest& request, const Query& form, const CredentialPtr& client) {
  const std::string* const token = form.find("subject_token");
  if (token == nullptr) return oauth_error(kBadRequest, "invalid_request", "subject_token is missing.");
  if (form.has("actor_token")) return oauth_error(kBadRequest, "invalid_request", "Delegation is not supported.");
  const auto subject = verify_bearer_token(*request.credentials, *token, client ? 0 : request.received_ms);
  if (!subject || (client && client->identity.access_key != (*subject)->identity.access_key)) {
    return oauth_error(kBadRequest, "invalid_request", "subject_token is not valid or has expired.");
  }
  return issue(**subject, request.received_ms);
}

}  // namespace

ServiceResponse token_response(const ServiceRequest& request) {
  const auto form = request.body.size() <= kTokenRequestBytesMax ? parse_query(request.body) : Errc::invalid_request;
  const std::string* const grant = form ? form->find("grant_type") : nullptr;
  if (grant == nullptr) {
    return oauth_error(kBadRequest, "invalid_request", "The body must be a URL-encoded form with a grant_type.");
  }
  if (*grant != kClientCredentials && *grant != kTokenExchange) {
    return oauth_error(kBadRequest, "unsupported_grant_type", "Use client_credentials or token-exchange.");
  }
  const std::optional<CredentialPtr> client = authenticate_client(request, *form);
  if (client && !*client) return invalid_client();
  if (*grant == kTokenExchange) return exchange(request, *form, client.value_or(nullptr));
  return client ? issue(**client, request.received_ms) : invalid_client();
}

}  // namespace firn::gateway
