#pragma once

#include <memory>
#include <stop_token>
#include <thread>

#include "firn/base/cluster_identity.h"
#include "firn/base/result.h"
#include "firn/tls/tls_files.h"

namespace firn::metadata::transport {

/// Gives gRPC only TLS files that TlsReloader has accepted. gRPC 1.51 reloads credentials only from paths, and takes
/// whatever it finds there, so the accepted contents are kept in memory files (memfd) and gRPC watches those.
///
/// Threads: one of its own polls the files; the paths are constant. Where memory files are not available, the paths are
/// those of the original files, which must then be plain PEM with the chain in order.
class CertificateFeed {
 public:
  /// Errc::io_error for files that are rejected.
  static Result<std::unique_ptr<CertificateFeed>> start(const PeerTls& files);

  /// The files for gRPC to watch.
  const PeerTls& paths() const { return paths_; }

 private:
  explicit CertificateFeed(const PeerTls& files);
  Result<> publish(const TlsMaterial& material);
  void poll_until(const std::stop_token& stop);

  PeerTls paths_;
  // Never closed: gRPC's watcher can outlive this object, and must not find another file under the same number.
  int identity_descriptor_ = -1;
  int authorities_descriptor_ = -1;
  TlsReloader reloader_;
  std::jthread thread_;
};

}  // namespace firn::metadata::transport
