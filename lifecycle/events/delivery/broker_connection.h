#pragma once

#include <openssl/bio.h>

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/outbound/url.h"

namespace firn::events {

/// A blocking TCP or TLS connection, for a client library that leaves the I/O to its caller. Every failure is
/// Errc::io_error, and makes the connection unusable. The process must ignore SIGPIPE.
///
/// Threads: one spare thread at a time.
class BrokerConnection {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  /// Connects only to addresses that pass the address rule. With TLS, the certificate must name `server.host`, and
  /// chain to `ca_pem`, or to the system's CAs if that is empty. `timeout` applies to each address and to the
  /// handshake.
  static Result<BrokerConnection> open(const outbound::Origin& server, const std::string& ca_pem,
                                       std::chrono::seconds timeout);

  Result<> write(std::string_view bytes, Deadline deadline);
  /// Returns at least one byte, and at most 16 KiB.
  Result<std::string> read(Deadline deadline);
  /// False if the server has closed the connection, or has sent bytes that were not read.
  bool is_idle() const;

 private:
  BrokerConnection() = default;
  Result<> connect(const outbound::Origin& server, std::chrono::seconds timeout);
  Result<> start_tls(const std::string& host, const std::string& ca_pem, Deadline deadline);
  /// After a call of OpenSSL that made no progress, waits until it can be repeated.
  Result<> await_retry(Deadline deadline) const;

  std::unique_ptr<BIO, decltype(&BIO_free_all)> chain_{nullptr, BIO_free_all};  ///< Owns the socket.
  int socket_ = -1;
};

}  // namespace firn::events
