#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "auth/session_cookie.h"
#include "firn/base/guess_limit.h"
#include "firn/gateway/console.h"
#include "http/server_context.h"
#include "s3/request.h"

namespace firn::gateway {

/// The state of the console's port.
///
/// Threads: the one io thread that listens there. The options are constant, and any thread may read them.
struct ConsolePort {
  ConsoleOptions options;
  ConsoleHandler& handler;
  std::uint16_t s3_port = 0;
  /// By source address and access key, so that one guesser behind a proxy does not lock out every user.
  GuessLimit key_guesses = GuessLimit(10, std::chrono::seconds(6));
  GuessLimit address_guesses = GuessLimit(100, std::chrono::seconds(1));
  DocumentMemory archives = {};  ///< For the lists of objects that are being downloaded.
};

/// The URL of another port of this server, for the client that sent `request`.
std::string url_of_port(const Request& request, std::uint16_t port);

/// One request to the console's port: its origin, its cookie and its CSRF token.
class ConsoleCall final : public ConsoleRequest {
 public:
  /// All must outlive the call. `request` receives the identity.
  ConsoleCall(ServerContext& context, ConsolePort& port, Request& request)
      : context_(context), port_(port), request_(request) {}

  /// As `authenticate`. `changes_state`: the request needs the CSRF token whatever its method.
  Task<ConsoleSession> authenticate(bool changes_state);
  std::string_view operation() const { return operation_; }
  /// The Set-Cookie headers of the response.
  const TextPairs& cookies() const { return cookies_; }

  std::string_view method() const override;
  std::string_view raw_path() const override { return request_.raw_path; }
  std::string_view parameter(std::string_view name) const override;
  std::string_view header(std::string_view name) const override { return request_.header(name); }
  std::string_view cookie(std::string_view name) const override;
  std::string_view source_address() const override { return request_.source_address; }
  UnixMs received_ms() const override { return request_.received_ms; }
  std::string console_url() const override;
  const std::string& base_path() const override { return port_.options.path; }
  std::string s3_url() const override;
  Access& access() override;
  bool is_public(std::string_view action, const Resource& resource) const override;
  Task<std::string> read_body(std::size_t bytes_max) override;
  void set_operation(std::string_view name) override { operation_ = name; }
  void set_lax_cookie(std::string_view name, std::string_view value, std::chrono::seconds lifetime) override;
  Result<> check_origin() const override;
  Task<ConsoleSession> authenticate() override { return authenticate(false); }
  Task<ConsoleSession> sign_in(std::string access_key, std::string secret_key) override;
  Task<ConsoleSession> begin_session(const identity::TemporaryCredentials& issued) override;
  void delete_session_cookie() override;
  Task<> end_session(const ConsoleSession& session) override;
  Task<SharedLink> share(LinkRequest link) override;

 private:
  bool is_secure() const;
  std::string cookie_name(std::string_view name) const;
  void set_cookie(std::string_view name, std::string_view value, std::chrono::seconds lifetime,
                  std::string_view same_site);
  std::string session_cookie() const;
  void set_session_parts(std::string_view value, std::chrono::seconds lifetime);
  Result<ConsoleSession> set_session_cookie(const CallerCredential& caller);
  ConsoleSession adopt(CookieSession session);

  ServerContext& context_;
  ConsolePort& port_;
  Request& request_;
  std::string_view operation_;
  TextPairs cookies_;
};

}  // namespace firn::gateway
