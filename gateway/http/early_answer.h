#pragma once

#include <boost/asio/awaitable.hpp>
#include <string>
#include <string_view>

#include "http/connection.h"
#include "http/limits.h"

namespace firn::gateway {

/// A response that starts before its result is known, for operations that may exceed a client's timeout. As in S3:
/// status 200 and the XML declaration, periodic white space, then the result or an <Error>.
///
/// Threads: the session's. Memory: one response head, and the document at the end.
class EarlyAnswer {
 public:
  /// Starts the timer for a new request.
  void reset(SteadyTime now);
  /// Whether the client has been without a byte for as long as it should be.
  bool due(SteadyTime now) const { return now - last_sign_ >= limits::kSilenceMax; }
  bool begun() const { return begun_; }

  /// Sends `head`, which announces the chunked coding, and the declaration. Like `go_on`, it never waits: what the
  /// connection does not take at once is sent later.
  void begin(Transport& transport, std::string_view head, SteadyTime now);
  void go_on(Transport& transport, SteadyTime now);
  /// Sends the document, which may have the declaration again. False when the connection is gone or too slow.
  boost::asio::awaitable<bool> finish(Connection& connection, std::string_view document);

 private:
  void send_what_fits(Transport& transport, SteadyTime now);

  std::string unsent_;
  SteadyTime last_sign_;
  bool begun_ = false;
};

}  // namespace firn::gateway
