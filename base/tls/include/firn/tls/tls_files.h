#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "firn/base/cluster_identity.h"
#include "firn/base/file_versions.h"
#include "firn/base/result.h"

struct ssl_ctx_st;  // OpenSSL's SSL_CTX.

namespace firn {

struct TlsFile {
  std::string path;
  std::string setting;  ///< The setting that names the file, for error messages.
};

struct TlsPaths {
  TlsFile certificate;
  TlsFile key;
  TlsFile authority = {};  ///< An empty path: peers are not verified.
};
TlsPaths peer_tls_paths(const PeerTls& files);

/// The contents of TLS files as strict PEM.
struct TlsMaterial {
  std::string chain;  ///< The key's certificate, then its issuers in order.
  std::string key;
  std::string authorities;
  std::chrono::sys_seconds valid_from;
  std::chrono::sys_seconds valid_until;
};

/// Reads PEM or DER files of at most 4 MiB each. The chain may be in any order and may share a file with the key.
/// Errc::io_error names the setting, the file, the cause and the cure. Does not check the validity period.
Result<TlsMaterial> read_tls_files(const TlsPaths& paths);
/// The same for a file of trusted certificates alone.
Result<std::string> read_tls_authorities(const TlsFile& file);

/// Makes `context` present the certificate and trust the authorities.
Result<> install_tls(ssl_ctx_st* context, const TlsMaterial& material);

/// "2026-02-12 09:30:00 UTC"
std::string format_utc(std::chrono::sys_seconds time);

/// Loads TLS files, and reloads them when they change. Files that are rejected, for any reason, leave the previous ones
/// in use and are read again every second until they are accepted. Each reason is logged once.
///
/// Threads: not thread-safe. A poll costs one stat call for each file, at most once a second.
class TlsReloader {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// Puts the material to use. A failure counts as a rejection.
  using Install = std::function<Result<>(const TlsMaterial&)>;
  /// How `load` treats a certificate that has expired or is not valid yet. `poll` always rejects it.
  enum class OutOfDate : bool { reject, warn };

  /// `purpose` ("S3") appears in log lines.
  TlsReloader(std::string purpose, TlsPaths paths, Install install);

  Result<> load(Time now, OutOfDate out_of_date);
  void poll(Time now);

 private:
  std::vector<FileVersion> versions_on_disk() const;
  Result<> read_and_install(OutOfDate out_of_date);

  const std::string purpose_;
  const TlsPaths paths_;
  const Install install_;
  std::vector<FileVersion> installed_;
  std::string last_rejection_;
  Time polled_;
};

}  // namespace firn
