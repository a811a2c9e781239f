#include "auth/session_cookie.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "auth/authenticator.h"
#include "auth/bearer_token.h"
#include "firn/base/aead.h"
#include "firn/base/ascii.h"
#include "firn/base/digest.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kCookieVersion = "1";

/// Removes the text up to the next separator from `rest`, and returns it.
std::string_view take_until(std::string_view& rest, char separator) {
  const std::string_view part = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

std::string seal_key(const Credential& credential) { return hmac_sha256(credential.secret_key, "firn console cookie"); }

/// Binds the seal to the rest of the cookie, and to the user and the generation of its sessions.
std::string seal_context(std::string_view clear_part, const identity::Principal* principal) {
  if (principal == nullptr) return std::string(clear_part);
  return fmt::format("{}\n{}\n{}", clear_part, principal->id, principal->session.generation);
}

Error no_session() { return client_error(Errc::unauthenticated, "The session is not valid. Sign in again."); }

}  // namespace

std::string_view find_cookie(std::string_view cookies, std::string_view name) {
  std::optional<std::string_view> found;
  while (!cookies.empty()) {
    std::string_view pair = trimmed(take_until(cookies, ';'));
    if (take_until(pair, '=') != name) continue;
    if (found) return {};
    found = pair;
  }
  return found.value_or(std::string_view());
}

std::string seal_session_cookie(const CallerCredential& caller, UnixMs expires_ms) {
  const Credential& credential = *caller.credential;
  const std::string clear_part =
      fmt::format("{}.{}.{}.", kCookieVersion, to_base64(credential.access_key), caller.token);
  const std::string context = seal_context(clear_part, credential.principal.get());
  return clear_part + to_base64(aead_seal(seal_key(credential), context, std::to_string(expires_ms)));
}

Result<CookieSession> open_session_cookie(const CredentialSource& credentials, std::string_view cookie, UnixMs now) {
  std::string_view rest = cookie;
  std::string access_key, seal;
  if (cookie.size() > kSessionCookieBytesMax || take_until(rest, '.') != kCookieVersion) return no_session();
  if (!from_base64(take_until(rest, '.'), access_key) || access_key.empty()) return no_session();
  CookieSession session;
  session.caller.token = take_until(rest, '.');
  if (!from_base64(rest, seal)) return no_session();

  auto found = credentials.find(access_key, session.caller.token);
  if (!found && !is_rejected_credential(found.error().code)) return std::move(found).error();
  session.caller.credential = found.value_or(nullptr);
  const Credential& credential = session.caller.credential ? *session.caller.credential : nobody();
  const std::string key = seal_key(credential);
  const std::string_view clear_part = cookie.substr(0, cookie.size() - rest.size());
  const auto expiry = aead_open(key, seal_context(clear_part, credential.principal.get()), seal);
  if (!expiry || !session.caller.credential) return no_session();
  const auto parsed = std::from_chars(expiry->data(), expiry->data() + expiry->size(), session.expires_ms);
  if (parsed.ec != std::errc{} || now >= session.expires_ms) return no_session();
  session.csrf_token = to_hex(hmac_sha256(hmac_sha256(credential.secret_key, "firn console csrf"), seal));
  return session;
}

}  // namespace firn::gateway
