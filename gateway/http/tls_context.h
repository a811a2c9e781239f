#pragma once

#include <openssl/ssl.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/tls/tls_files.h"
#include "http/transport.h"

namespace firn::gateway {

/// The server's certificate and TLS settings: version 1.2 or newer, HTTP/1.1 by ALPN. Reloads changed files for new
/// connections, without affecting existing ones. Reports the expiry in the log and as a metric, and warns daily in the
/// last two weeks.
///
/// Threads: any io thread. The files are polled, and read, by the thread that accepts a connection.
class TlsContext {
 public:
  /// Fails for files that can't be read, a key that does not fit, and a certificate that is not valid now.
  static Result<std::unique_ptr<TlsContext>> load(std::string certificate_path, std::string key_path,
                                                  const Clock& clock);

  /// Null only out of memory.
  std::unique_ptr<Transport> make_transport(Transport::Socket socket);

 private:
  struct Free {
    void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
  };
  using ContextPtr = std::unique_ptr<SSL_CTX, Free>;
  TlsContext(std::string certificate_path, std::string key_path, const Clock& clock);
  /// Serves the material to new connections.
  Result<> install(const TlsMaterial& material);
  void warn_of_expiry(std::chrono::steady_clock::time_point now);

  const std::string certificate_path_;
  const Clock& clock_;
  std::mutex mutex_;  // Held for a pointer copy, or once per change while the files are read.
  ContextPtr context_;
  TlsReloader reloader_;
  std::chrono::sys_seconds expires_;
  std::optional<std::chrono::steady_clock::time_point> warned_;  // The last warning about this certificate.
};

/// Over an established TCP connection; takes part of the ownership of `context` with it.
std::unique_ptr<Transport> make_tls_transport(Transport::Socket socket, SSL_CTX* context);

}  // namespace firn::gateway
