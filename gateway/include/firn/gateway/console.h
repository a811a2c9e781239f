#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/gateway/service.h"

namespace firn::identity {
struct TemporaryCredentials;
}

// The web console's port. The gateway serves /api/X as it serves /X on the S3 port, but authenticates it by a session
// cookie. All other paths go to a ConsoleHandler.
namespace firn::gateway {

inline constexpr std::chrono::milliseconds kConsoleSessionLifetime = std::chrono::hours(12);

struct ConsoleOptions {
  std::string host;
  std::uint16_t port = 0;  ///< 0: the kernel chooses.
  /// The public URLs of the console and of S3, without a path. Empty: taken from each request's Host header.
  std::string url, s3_url;
  std::string path = {};  ///< Below `url`. Requests may come with or without it.
};

struct ConsoleSession {
  std::shared_ptr<const identity::Principal> principal;
  UnixMs expires_ms = 0;
  std::string csrf_token;
};

struct LinkRequest {
  std::string bucket, key;
  std::string version_id;  ///< Empty: the current version.
  std::chrono::seconds lifetime{0};
};

struct SharedLink {
  std::string url;
  UnixMs expires_ms = 0;
};

/// A request to the console's port outside /api/.
///
/// Threads: the request's coroutine.
class ConsoleRequest {
 public:
  virtual ~ConsoleRequest() = default;

  virtual std::string_view method() const = 0;
  virtual std::string_view raw_path() const = 0;
  /// These three are empty if absent. A cookie that is sent twice counts as absent.
  virtual std::string_view parameter(std::string_view name) const = 0;
  virtual std::string_view header(std::string_view name) const = 0;
  virtual std::string_view cookie(std::string_view name) const = 0;
  virtual std::string_view source_address() const = 0;
  virtual UnixMs received_ms() const = 0;
  /// With `base_path`.
  virtual std::string console_url() const = 0;
  /// The prefix of `raw_path` in the browser's URL. It needs no escaping, and is empty for the root.
  virtual const std::string& base_path() const = 0;
  virtual std::string s3_url() const = 0;
  virtual Access& access() = 0;
  /// Whether an anonymous caller would be allowed the action. Only for a bucket that `access().check` has named.
  virtual bool is_public(std::string_view action, const Resource& resource) const = 0;
  /// Errc::max_message_length_exceeded.
  virtual Task<std::string> read_body(std::size_t bytes_max) = 0;

  /// The label in metrics and logs. Must have static storage.
  virtual void set_operation(std::string_view name) = 0;
  /// An HttpOnly cookie that the browser also sends when another site links here. A lifetime of 0 deletes it.
  virtual void set_lax_cookie(std::string_view name, std::string_view value, std::chrono::seconds lifetime) = 0;

  /// Errc::access_denied if a page of another origin sent the request.
  virtual Result<> check_origin() const = 0;
  /// Checks the origin, the cookie and, unless the method is GET or HEAD, the CSRF token.
  /// Errc::unauthenticated without a valid session; access_denied for a forged request.
  virtual Task<ConsoleSession> authenticate() = 0;
  /// Checks the origin and the secret, and sets the cookie. Errc::unauthenticated, too_many_attempts, access_denied.
  virtual Task<ConsoleSession> sign_in(std::string access_key, std::string secret_key) = 0;
  /// Sets the cookie for credentials that were just issued. Errc::packed_policy_too_large if they exceed a cookie.
  virtual Task<ConsoleSession> begin_session(const identity::TemporaryCredentials& issued) = 0;
  virtual void delete_session_cookie() = 0;
  /// After `authenticate`: ends the session for all copies of its cookie.
  virtual Task<> end_session(const ConsoleSession& session) = 0;
  /// After `authenticate`: a GET on the S3 port, presigned with the caller's own key. The caller must be allowed to
  /// read the object. The link expires with that key at the latest.
  virtual Task<SharedLink> share(LinkRequest link) = 0;
};

/// Threads: one io thread, always the same.
class ConsoleHandler {
 public:
  virtual ~ConsoleHandler() = default;
  /// A failure is sent as {"code", "message"}. A response without a content security policy gets one that allows
  /// nothing, and one without Cache-Control is not stored.
  virtual Task<ServiceResponse> handle(ConsoleRequest& request) = 0;
};

}  // namespace firn::gateway
