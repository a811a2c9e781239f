#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "auth/credentials.h"
#include "firn/base/clock.h"
#include "firn/base/result.h"

// The web console's session cookie (docs/internals/formats/identity.md). All functions are pure.
namespace firn::gateway {

/// Browsers drop a cookie whose name and value exceed 4,096 bytes.
inline constexpr std::size_t kCookiePartBytesMax = 4032;
/// The value for a long session token is spread over several cookies.
inline constexpr std::size_t kCookiePartsMax = 3;
inline constexpr std::size_t kSessionCookieBytesMax = kCookiePartsMax * kCookiePartBytesMax;

struct CookieSession {
  CallerCredential caller;
  UnixMs expires_ms = 0;
  std::string csrf_token;
};

/// The value of the cookie `name` in a Cookie header. Empty if it is absent or repeated: a page on another port of the
/// host can add a second cookie of that name, but cannot replace an HttpOnly one.
std::string_view find_cookie(std::string_view cookies, std::string_view name);

/// "1.KEY.TOKEN.SEAL": the version, the access key, the session token if any, and the expiry, sealed under a key that
/// is derived from the secret. Nothing is stored, so every node that has the secret accepts it.
std::string seal_session_cookie(const CallerCredential& caller, UnixMs expires_ms);

/// Errc::unauthenticated if the cookie is malformed, forged or expired, if its key or secret no longer works, or if its
/// user's sessions were ended.
Result<CookieSession> open_session_cookie(const CredentialSource& credentials, std::string_view cookie, UnixMs now);

}  // namespace firn::gateway
