#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/clock.h"
#include "firn/base/runtime.h"
#include "firn/iceberg/remote_catalogs.h"
#include "firn/outbound/client.h"
#include "responses.h"

namespace firn::iceberg::remote {

/// One io thread's connections to one catalog, with the access token and the catalog's configuration.
///
/// Threads: the io thread that created it. Calls may overlap.
/// Errors have a message that names the catalog and holds no secret.
class Session {
 public:
  /// `settings` must have passed `check_settings`.
  Session(Runtime& runtime, std::string name, CatalogSettings settings);

  /// Fetches the configuration unless a recent one is cached.
  Task<Routes> routes();
  /// Authenticates and sends `request`. Any response is a value. Errors as for outbound::Client::send.
  Task<outbound::Response> send(outbound::Request request);
  Task<outbound::Response> get(std::string path, std::size_t response_bytes_max);
  void close();

  /// Parses the body of a 200 response, on the blocking pool if it is large.
  template <class T>
  Task<T> parse(const outbound::Response& response, Result<T> (*parser)(std::string_view)) {
    if (response.status != 200) co_return rejection(response);
    Result<T> parsed = Errc::internal;
    if (response.body.size() <= kInlineBytesMax) {
      parsed = parser(response.body);
    } else {
      std::function<Result<T>()> work = [&response, parser] { return parser(response.body); };
      parsed = co_await run_blocking<T>(runtime_, std::move(work));
    }
    if (!parsed) co_return malformed(parsed.error());
    co_return parsed;
  }

  /// Describes an unexpected status. Errc::access_denied or io_error.
  Error rejection(const outbound::Response& response) const;
  Error failure(Errc code, std::string_view reason) const;

 private:
  using Time = std::chrono::steady_clock::time_point;
  /// Parsing this much JSON takes about half a millisecond.
  static constexpr std::size_t kInlineBytesMax = 32 << 10;

  Error malformed(const Error& cause) const;
  Task<> renew_token();
  Task<outbound::Response> send_once(outbound::Request request);

  Runtime& runtime_;
  const std::string name_;
  const CatalogSettings settings_;
  const outbound::Url url_, token_url_;
  outbound::Client catalog_, token_server_;
  std::string token_, previous_token_;
  Time token_renewal_;
  Routes routes_;
  Time routes_expiry_;
};

}  // namespace firn::iceberg::remote
