#include "auth/scrape_token.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <utility>

#include "auth/bearer_token.h"
#include "firn/base/assert.h"
#include "firn/base/digest.h"
#include "firn/base/json_reader.h"

namespace firn::gateway {
namespace {

namespace json = boost::json;

/// mc's tokens have about 200 bytes.
constexpr std::size_t kScrapeTokenBytesMax = 2048;
constexpr std::size_t kJsonDepthMax = 4;

std::string to_base64url(std::string_view raw) {
  std::string text = to_base64(raw);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

/// Empty unless `part` is a JSON object in base64url.
json::object decode_object(std::string_view part) {
  std::string text(part);
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  text.append((4 - text.size() % 4) % 4, '=');
  std::string raw;
  if (!from_base64(text, raw)) return {};
  json::parse_options limits;
  limits.max_depth = kJsonDepthMax;
  json::value value = parse_json(raw, limits);
  return value.is_object() ? std::move(value.get_object()) : json::object();
}

std::optional<double> seconds_of(const json::object& claims, std::string_view name) {
  const json::value* const value = claims.if_contains(name);
  if (value == nullptr || !value->is_number()) return std::nullopt;
  return value->to_number<double>();
}

std::string token_signature(std::string_view secret_key, std::string_view signed_part) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  unsigned size = 0;
  const auto* const done =
      HMAC(EVP_sha512(), secret_key.data(), static_cast<int>(secret_key.size()),
           reinterpret_cast<const unsigned char*>(signed_part.data()), signed_part.size(), mac.data(), &size);
  FIRN_ASSERT(done != nullptr);
  return to_base64url({reinterpret_cast<const char*>(mac.data()), size});
}

Result<> check_claims(const json::object& claims, UnixMs now) {
  const auto denied = [](const char* why) { return client_error(Errc::access_denied, why); };
  if (text_in(claims, "iss") != "prometheus") return denied("The token's issuer is not 'prometheus'.");
  const double now_seconds = static_cast<double>(now) / 1000;
  const auto expiry = seconds_of(claims, "exp");
  if (!expiry) return denied("The token has no expiry.");
  if (now_seconds >= *expiry) return denied("The token has expired.");
  const auto start = seconds_of(claims, "nbf");
  if (claims.contains("nbf") && (!start || now_seconds < *start)) return denied("The token is not valid yet.");
  return Unit{};
}

}  // namespace

Result<CallerCredential> verify_scrape_token(const CredentialSource& credentials, std::string_view authorization,
                                             UnixMs now) {
  const std::string_view token = credentials_of_scheme(authorization, "Bearer").value_or("");
  if (token.size() > kScrapeTokenBytesMax || std::ranges::count(token, '.') != 2) return Errc::access_denied;
  const std::size_t first_dot = token.find('.');
  const std::size_t last_dot = token.rfind('.');
  const json::object header = decode_object(token.substr(0, first_dot));
  const json::object claims = decode_object(token.substr(first_dot + 1, last_dot - first_dot - 1));
  const std::string_view access_key = text_in(claims, "sub");
  // An empty key would match the root credential of a server that has not read its own yet.
  if (text_in(header, "alg") != "HS512" || header.contains("crit") || access_key.empty()) return Errc::access_denied;

  auto found = credentials.find(access_key, {});
  if (!found && !is_rejected_credential(found.error().code)) return std::move(found).error();
  CredentialPtr credential = found.value_or(nullptr);
  // An unknown key costs the same time as a wrong signature.
  const std::string_view secret = credential ? std::string_view(credential->secret_key) : "unknown key";
  const std::string expected = token_signature(secret, token.substr(0, last_dot));
  if (!equal_in_constant_time(expected, token.substr(last_dot + 1)) || !credential) {
    return client_error(Errc::signature_does_not_match, "The token is not signed with the secret of a valid key.");
  }
  if (auto valid = check_claims(claims, now); !valid) return std::move(valid).error();
  return CallerCredential{std::move(credential)};
}

}  // namespace firn::gateway
