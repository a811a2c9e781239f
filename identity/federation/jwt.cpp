#include "jwt.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/json/serialize.hpp>
#include <locale>
#include <optional>

#include "firn/base/digest.h"
#include "firn/base/json_reader.h"
#include "firn/base/try.h"

namespace firn::federation {
namespace {

namespace json = boost::json;
using identity::NameValues;

constexpr std::size_t kTokenBytesMax = 20'000;  // As on AWS.
constexpr std::size_t kDepthMax = 16;
constexpr std::size_t kKeysMax = 100;
constexpr std::size_t kClaimNameBytesMax = 256;
constexpr std::size_t kSubjectBytesMax = 255;
constexpr UnixMs kClockSkewMs = 60'000;
constexpr std::string_view kTagsClaim = "https://aws.amazon.com/tags";

constexpr auto kAlgorithms =
    std::to_array<std::string_view>({"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"});

/// The claims that MinIO offers as "jwt:" condition keys, and "azp" and "amr" of AWS's.
constexpr auto kConditionClaims = std::to_array<std::string_view>(
    {"sub", "iss", "jti", "upn", "name", "groups", "given_name", "family_name", "middle_name", "nickname",
     "preferred_username", "email", "scope", "client_id", "azp", "amr"});

/// Empty if the text is not base64url.
std::string from_base64url(std::string_view segment) {
  std::string padded(segment), raw;
  std::ranges::replace(padded, '-', '+');
  std::ranges::replace(padded, '_', '/');
  padded.append((4 - (padded.size() % 4)) % 4, '=');
  return from_base64(padded, raw) ? raw : std::string();
}

json::object decode_segment(std::string_view segment) { return parse_object(from_base64url(segment)); }

std::optional<SigningKey> key_of(const json::object& jwk) {
  const auto number = [&jwk](std::string_view name) { return from_base64url(text_in(jwk, name)); };
  if (text_in(jwk, "kty") == "RSA") return SigningKey::rsa(number("n"), number("e"));
  if (text_in(jwk, "kty") == "EC") return SigningKey::ec(text_in(jwk, "crv"), number("x"), number("y"));
  return std::nullopt;
}

bool is_base64url(unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; }

/// A NumericDate of RFC 7519, between 1970 and the year 5000.
std::optional<UnixMs> time_of(const json::value* value) {
  constexpr double kSecondsMax = 1e11;
  if (value == nullptr || !value->is_number()) return std::nullopt;
  const auto seconds = value->to_number<double>();
  if (seconds < 0 || seconds > kSecondsMax) return std::nullopt;
  return static_cast<UnixMs>(seconds * 1000);
}

void flatten(const std::string& name, const json::value& value, NameValues& out) {
  if (name.size() > kClaimNameBytesMax) return;
  if (value.is_object()) {
    for (const auto& member : value.get_object()) flatten(name + "." + std::string(member.key()), member.value(), out);
  } else if (value.is_array()) {
    for (const json::value& element : value.get_array()) flatten(name, element, out);
  } else if (!value.is_null()) {
    out.emplace_back(name, value.is_string() ? std::string(value.get_string()) : json::serialize(value));
  }
}

/// An access token names its client in "azp", and other services in "aud".
Result<std::string> find_audience(const NameValues& claims, const identity::OidcProvider& provider) {
  for (const std::string_view claim : {"azp", "aud"}) {
    for (const auto& [name, value] : claims) {
      if (name == claim && std::ranges::count(provider.client_ids, value) != 0) return value;
    }
  }
  return invalid_token("Incorrect token audience");
}

Result<UnixMs> check_times(const json::object& claims, UnixMs now) {
  const auto expiry = time_of(claims.if_contains("exp"));
  if (!expiry) return invalid_token("The token has no valid expiry time");
  if (*expiry <= now) return client_error(Errc::expired_token, "The web identity token has expired.");
  if (const json::value* start = claims.if_contains("nbf")) {
    if (time_of(start).value_or(INT64_MAX) > now + kClockSkewMs) return invalid_token("The token is not valid yet");
  }
  return *expiry;
}

void add_context(identity::WebIdentity& web) {
  // A key is in lower case up to its first slash.
  const std::string_view issuer = issuer_name(web.provider.url);
  const auto key = [issuer](std::string_view claim) {
    const std::string whole = fmt::format("{}:{}", issuer, claim);
    const std::size_t slash = std::min(whole.find('/'), whole.size());
    return boost::to_lower_copy(whole.substr(0, slash), std::locale::classic()) + whole.substr(slash);
  };
  web.context = {{key("aud"), web.audience}, {key("app_id"), web.audience}, {"jwt:aud", web.audience}};
  const std::string tag_prefix = fmt::format("{}.principal_tags.", kTagsClaim);
  for (const auto& [name, value] : web.claims) {
    if (name.starts_with(tag_prefix)) web.tags.emplace_back(name.substr(tag_prefix.size()), value);
    if (name == "aud") web.context.emplace_back(key("oaud"), value);
    if (std::ranges::count(kConditionClaims, name) == 0) continue;
    web.context.emplace_back("jwt:" + name, value);
    if (name == "sub" || name == "email" || name == "azp" || name == "amr") web.context.emplace_back(key(name), value);
  }
}

}  // namespace

Error invalid_token(std::string why) { return client_error(Errc::invalid_identity_token, std::move(why)); }

json::object parse_object(std::string_view text) {
  json::parse_options options;
  options.max_depth = kDepthMax;
  json::value value = parse_json(text, options);
  return value.is_object() ? std::move(value.get_object()) : json::object();
}

std::string_view issuer_name(std::string_view url) {
  if (const auto scheme = url.find("://"); scheme != std::string_view::npos) url.remove_prefix(scheme + 3);
  if (url.ends_with('/')) url.remove_suffix(1);
  return url;
}

Result<Jwt> parse_jwt(std::string_view text) {
  const bool is_compact = text.size() <= kTokenBytesMax && std::ranges::count(text, '.') == 2 && !text.ends_with('.') &&
                          std::ranges::all_of(text, [](char c) { return c == '.' || is_base64url(c); });
  if (!is_compact) return invalid_token("The token is not a signed JSON Web Token");
  const std::size_t first = text.find('.'), second = text.rfind('.');
  const json::object header = decode_segment(text.substr(0, first));
  Jwt token{.text = std::string(text),
            .algorithm = std::string(text_in(header, "alg")),
            .key_id = std::string(text_in(header, "kid")),
            .claims = decode_segment(text.substr(first + 1, second - first - 1))};
  if (std::ranges::count(kAlgorithms, token.algorithm) == 0 || header.contains("crit")) {
    return invalid_token("The token must be signed with RSA or ECDSA, without critical extensions");
  }
  token.issuer = text_in(token.claims, "iss");
  if (token.issuer.empty()) return invalid_token("The token has no issuer");
  return token;
}

KeySet parse_key_set(std::string_view document) {
  KeySet keys;
  const json::object set = parse_object(document);
  const json::value* listed = set.if_contains("keys");
  if (listed == nullptr || !listed->is_array()) return keys;
  for (const json::value& each : listed->get_array()) {
    if (!each.is_object() || keys.size() == kKeysMax) continue;
    const json::object& jwk = each.get_object();
    if (jwk.contains("use") && text_in(jwk, "use") != "sig") continue;
    if (auto key = key_of(jwk)) {
      keys.push_back({std::string(text_in(jwk, "kid")), std::string(text_in(jwk, "alg")), std::move(*key)});
    }
  }
  return keys;
}

bool is_signed_by(const Jwt& token, const KeySet& keys) {
  const std::string_view text = token.text, message = text.substr(0, text.rfind('.'));
  const std::string signature = from_base64url(text.substr(message.size() + 1));
  return std::ranges::any_of(keys, [&](const PublicKey& key) {
    if (!token.key_id.empty() && key.id != token.key_id) return false;
    if (!key.algorithm.empty() && key.algorithm != token.algorithm) return false;
    return key.key.verifies(token.algorithm, message, signature);
  });
}

Result<identity::WebIdentity> read_claims(const Jwt& token, const identity::OidcProvider& provider, UnixMs now) {
  identity::WebIdentity web{.provider = provider, .subject = std::string(text_in(token.claims, "sub"))};
  if (web.subject.empty() || web.subject.size() > kSubjectBytesMax)
    return invalid_token("The token has no valid subject");
  for (const auto& claim : token.claims) flatten(claim.key(), claim.value(), web.claims);
  TRY_LET(web.audience, find_audience(web.claims, provider));
  TRY_LET(web.expires_ms, check_times(token.claims, now));
  web.issued_ms = time_of(token.claims.if_contains("iat")).value_or(0);
  add_context(web);
  return web;
}

}  // namespace firn::federation
