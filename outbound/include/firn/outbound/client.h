#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/outbound/url.h"

namespace firn::outbound {

/// A server that an administrator has named, and the limits of each Client for it.
struct Target {
  Origin origin;
  std::string ca_pem;  ///< The certificates to trust. Empty: the system's.
  std::size_t connections_max = 4;
  std::size_t waiting_max = 256;                    ///< Requests that wait for a connection.
  std::chrono::milliseconds stall_timeout{30'000};  ///< Without a byte sent or received.
  std::chrono::milliseconds timeout{300'000};       ///< For one attempt, however busy.
};

struct Request {
  std::string method = "GET";
  std::string path;  ///< With the query. Sent as it is.
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
  /// The server may receive it twice. It is then retried after a broken connection, 429, 502, 503 and 504.
  bool idempotent = false;
  std::size_t response_bytes_max = 1 << 20;
};

struct Response {
  unsigned status = 0;
  std::string body;
};

/// Sends HTTP/1.1 requests to one target. Follows no redirect, uses no proxy, and verifies certificates.
///
/// Threads: the io thread of `executor`, which it never blocks. Destroy it there, or after that thread has ended, and
/// only when no call is under way.
/// Memory: `connections_max` responses.
class Client {
 public:
  Client(const boost::asio::any_io_executor& executor, Target target);
  ~Client();

  /// Any complete response is a value, whatever its status. Errors have a message that names the origin.
  /// Errc::ambiguous: the request is not idempotent, and the server may have received it. After any other error such
  /// a request was not sent: Errc::io_error, slow_down (too many are waiting), invalid_argument, cancelled.
  Task<Response> send(const Request& request);

  /// Aborts the calls under way. Later ones fail with Errc::cancelled.
  void close();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::outbound
