#include "auth/bearer_token.h"

#include <fmt/format.h>

#include <charconv>

#include "firn/base/digest.h"
#include "s3/header_value.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kVersion = "firn1.";
/// Allows access keys of about 1,000 bytes.
constexpr std::size_t kTokenBytesMax = 2048;

std::string mac_of(std::string_view secret_key, std::string_view claims) {
  return to_hex(hmac_sha256(hmac_sha256(secret_key, "firn bearer token"), claims));
}

Error invalid_token() { return client_error(Errc::unauthenticated, "The bearer token is not valid."); }

}  // namespace

std::optional<std::string_view> credentials_of_scheme(std::string_view authorization, std::string_view scheme) {
  const std::size_t space = authorization.find(' ');
  if (space == std::string_view::npos || !boost::beast::iequals(authorization.substr(0, space), scheme)) return {};
  return trimmed(authorization.substr(space));
}

std::string make_bearer_token(const Credential& credential, UnixMs expiry) {
  const std::string claims = fmt::format("{}{}.{}", kVersion, expiry / 1000, to_hex(credential.identity.access_key));
  return claims + '.' + mac_of(credential.secret_key, claims);
}

Result<CredentialPtr> verify_bearer_token(const CredentialSource& credentials, std::string_view token, UnixMs now) {
  if (token.size() > kTokenBytesMax || !token.starts_with(kVersion)) return invalid_token();
  const std::size_t key_dot = token.find('.', kVersion.size());
  const std::size_t mac_dot = token.rfind('.');
  if (key_dot == std::string_view::npos || mac_dot == key_dot) return invalid_token();
  std::int64_t expiry_seconds = 0;
  const auto [end, failure] = std::from_chars(token.data() + kVersion.size(), token.data() + key_dot, expiry_seconds);
  std::string access_key;
  if (failure != std::errc{} || end != token.data() + key_dot ||
      !from_hex(token.substr(key_dot + 1, mac_dot - key_dot - 1), access_key) || access_key.empty()) {
    return invalid_token();
  }
  CredentialPtr credential = credentials.find(access_key);
  // An unknown key costs the same time as a wrong MAC.
  const std::string mac = mac_of(credential ? credential->secret_key : std::string_view(), token.substr(0, mac_dot));
  if (!equal_in_constant_time(mac, token.substr(mac_dot + 1)) || !credential) return invalid_token();
  if (now / 1000 >= expiry_seconds) return client_error(Errc::unauthenticated, "The bearer token has expired.");
  return credential;
}

}  // namespace firn::gateway
