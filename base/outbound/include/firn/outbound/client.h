#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/result.h"
#include "firn/outbound/url.h"

namespace firn::outbound {

/// Counts the traffic of a target: every attempt, and the bytes of its bodies.
class Meter {
 public:
  virtual ~Meter() = default;
  virtual void count_request(std::string_view method) = 0;
  virtual void count_sent(std::size_t bytes) = 0;
  virtual void count_received(std::size_t bytes) = 0;
};

/// The progress of the latest attempt, for a caller that writes its own error messages.
struct Trace {
  enum class Phase : std::uint8_t { resolving, connecting, handshake, sending, waiting };
  enum class Fault : std::uint8_t { other, unknown_host, name_server, untrusted, closed, not_http, too_large };

  Phase phase = Phase::resolving;  ///< `handshake` is reported only for a target with `command_line`.
  Fault fault = Fault::other;
  int socket_errno = 0;
  bool response_started = false;
};

/// A server that an administrator has named, and the limits of each Client for it.
struct Target {
  Origin origin;
  std::string ca_pem;                ///< The certificates to trust. Empty: the system's.
  std::optional<Origin> proxy = {};  ///< An HTTP proxy, which then resolves the origin's name.
  std::size_t connections_max = 4;
  std::size_t waiting_max = 256;                    ///< Requests that wait for a connection.
  std::chrono::milliseconds stall_timeout{30'000};  ///< Without a byte sent or received.
  std::chrono::milliseconds timeout{300'000};       ///< For one attempt or one piece of a stream, however busy.
  Meter* meter = nullptr;                           ///< Must outlive the client.
  Trace* trace = nullptr;                           ///< Must outlive the client. Send one request at a time.
  /// After a 429 or 503 with Retry-After, all requests wait for that time, but at most for `stall_timeout`. Only for
  /// work that no client waits for.
  bool obeys_retry_after = false;
  /// The user of a command-line program named the server. Never set this in a server. Any address is allowed, and
  /// connecting may take all of `stall_timeout`. No User-Agent or Accept is added. OpenSSL's rules apply
  /// to certificates in place of libcurl's, including SSL_CERT_FILE and SSL_CERT_DIR.
  bool command_line = false;
};

using Headers = std::vector<std::pair<std::string, std::string>>;

struct Request {
  std::string method = "GET";
  std::string path;  ///< With the query. Sent as it is.
  Headers headers;
  std::string body;
  /// The server may receive it twice. It is then retried after a broken connection, 429, 502, 503 and 504.
  bool idempotent = false;
  std::size_t response_bytes_max = 1 << 20;
  unsigned transient_status = 0;  ///< A further status after which it is retried.
  /// Returns further headers, before each attempt. An error ends the attempt, with its detail as the reason.
  std::function<Task<Headers>()> authorize = {};
};

struct Response {
  unsigned status = 0;
  std::string body;
  Headers headers;  ///< Names are in lower case.

  /// The first header of that name. Empty if there is none.
  std::string_view header(std::string_view name) const;
};

/// Yields the body of a streamed request.
class BodyProducer {
 public:
  virtual ~BodyProducer() = default;
  /// The next pieces, valid until the next call. None at the end.
  virtual Task<std::span<const ByteView>> next() = 0;
  /// `exchange` needs no more of the body, so a `next` that waits may fail now.
  virtual void interrupt() {}
};

/// A response whose body is still arriving. The transfer pauses while nobody reads. Destroying it aborts the transfer.
///
/// Threads: one coroutine, on the client's io thread. The client must outlive it.
class Download {
 public:
  virtual ~Download() = default;
  /// The status and the headers.
  virtual const Response& head() const = 0;
  /// Fills `into`, unless the body ends or the transfer fails first. Then the next call returns 0 or the error.
  virtual Task<std::size_t> read(MutableBytes into) = 0;
};

/// Sends HTTP/1.1 requests to one target. Follows no redirect, ignores the environment's proxies, and verifies
/// certificates.
///
/// Threads: the io thread of `executor`, which it never blocks. Destroy it there, or after that thread has ended, and
/// only when no call is under way.
/// Memory: `connections_max` responses, or about 350 KiB for each of as many streams.
class Client {
 public:
  Client(const boost::asio::any_io_executor& executor, Target target);
  ~Client();

  /// Any complete response is a value, whatever its status. Errors have a message that names the origin.
  /// Errc::ambiguous: the request is not idempotent, and the server may have received it. After any other error such
  /// a request was not sent: Errc::io_error, slow_down (too many are waiting), invalid_argument, cancelled.
  Task<Response> send(const Request& request);

  // Streams are attempted once, and wait at most `stall_timeout` for a connection. A stall is Errc::request_timeout.

  /// Sends `length_bytes` from `body` in place of `request.body`. An error of `body` aborts the request and is returned
  /// unchanged. The server may respond before it has received the body.
  Task<Response> upload(const Request& request, std::uint64_t length_bytes, BodyProducer& body);
  /// Returns when the headers have arrived. If other requests wait for a connection, a download that nobody has read
  /// for a second is aborted with Errc::io_error. Slow readers therefore block nobody, and must be able to resume.
  Task<std::unique_ptr<Download>> download(Request request);
  /// A download with a streamed request body, which is chunked if it has no length. `body` is read only when the server
  /// is ready for it, so the request may have an Expect header. The response may begin before the body has ended.
  /// The request reuses a connection even if it is not idempotent, and then fails rather than being sent twice:
  /// with Errc::ambiguous if the server may have received it.
  Task<std::unique_ptr<Download>> exchange(Request request, std::optional<std::uint64_t> length_bytes,
                                           BodyProducer& body);

  /// Whether the server has closed the connection of the last call. An `exchange` would fail on it, so use a new
  /// client.
  bool has_dead_connection() const;

  /// Aborts the calls under way. Later ones fail with Errc::cancelled.
  void close();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::outbound
