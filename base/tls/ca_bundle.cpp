#include "firn/tls/ca_bundle.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <sstream>
#include <system_error>
#include <utility>

namespace firn {
namespace {

constexpr std::array kCaBundles{
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
    "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL 9, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // RHEL 10, Fedora
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",
};

/// OpenSSL finds a certificate in a directory only under the name HASH.0, HASH.1 and so on.
bool has_hashed_certificates(const char* directory) {
  std::error_code failure;
  for (std::filesystem::directory_iterator at(directory, failure), end; !failure && at != end; at.increment(failure)) {
    if (at->path().extension() == ".0") return true;
  }
  return false;
}

const char* host_bundle() {
  const auto* const found = std::ranges::find_if(kCaBundles, [](const char* path) { return access(path, R_OK) == 0; });
  return found == kCaBundles.end() ? nullptr : *found;
}

/// The inode, the size and the time of the last change. Zeros for a missing file.
using FileStamp = std::array<std::int64_t, 3>;

FileStamp stamp_of(const char* path) {
  struct stat status{};
  if (path == nullptr || stat(path, &status) != 0) return {};
  return {static_cast<std::int64_t>(status.st_ino), status.st_size, status.st_ctime};
}

}  // namespace

bool trust_system_authorities(ssl_ctx_st* context, const char* directory) {
  static std::mutex mutex;
  static X509_STORE* store = nullptr;
  static std::array<FileStamp, 4> loaded;
  const std::array<const char*, 2> files{host_bundle(), secure_getenv(X509_get_default_cert_file_env())};
  const std::array<const char*, 2> directories{directory, secure_getenv(X509_get_default_cert_dir_env())};
  const std::array stamps{stamp_of(files[0]), stamp_of(files[1]), stamp_of(directories[0]), stamp_of(directories[1])};
  const std::scoped_lock lock(mutex);
  if (store == nullptr || stamps != loaded) {
    X509_STORE_free(std::exchange(store, X509_STORE_new()));  // Connections hold their own references.
    if (store == nullptr) return false;
    loaded = stamps;
    // A location that is missing or damaged adds no trust, and the others still apply.
    for (const char* const path : files) {
      if (path != nullptr) X509_STORE_load_file(store, path);
    }
    for (const char* const path : directories) {
      if (path != nullptr) X509_STORE_load_path(store, path);
    }
    ERR_clear_error();
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);  // As libcurl does.
  }
  return SSL_CTX_set1_verify_cert_store(context, store) == 1;
}

const char* system_ca_bundle() {
  const char* const named = secure_getenv(X509_get_default_cert_file_env());
  return named != nullptr && access(named, R_OK) == 0 ? named : host_bundle();
}

std::string system_ca_directory() {
  const char* const named = secure_getenv(X509_get_default_cert_dir_env());
  std::istringstream list(named != nullptr ? named : "");
  std::error_code ignored;
  for (std::string path; std::getline(list, path, ':');) {
    if (std::filesystem::is_directory(path, ignored)) return path;
  }
  return {};
}

const char* openssl_fallback_ca_bundle() {
  static const char* const kBundle = []() -> const char* {
    const bool configured = secure_getenv(X509_get_default_cert_file_env()) != nullptr ||
                            secure_getenv(X509_get_default_cert_dir_env()) != nullptr;
    if (configured || access(X509_get_default_cert_file(), R_OK) == 0) return nullptr;
    return has_hashed_certificates(X509_get_default_cert_dir()) ? nullptr : host_bundle();
  }();
  return kBundle;
}

}  // namespace firn
