#include "firn/tls/ca_bundle.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <mutex>
#include <sstream>
#include <system_error>
#include <utility>
#include <vector>

namespace firn {
namespace {

constexpr std::array kCaBundles{
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
    "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL 9, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // RHEL 10, Fedora
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",
};

constexpr const char* kHashedDirectory = "/etc/ssl/certs";

std::vector<std::string> files_in(const std::string& directory) {
  std::vector<std::string> files;
  std::error_code failure, ignored;
  for (std::filesystem::directory_iterator at(directory, failure), end; !failure && at != end; at.increment(failure)) {
    if (at->is_regular_file(ignored)) files.push_back(at->path());
  }
  return files;
}

/// OpenSSL finds a certificate in a directory only under the name HASH.0, HASH.1 and so on.
bool is_hashed(const std::filesystem::path& file) {
  const std::string name = file.filename();
  return name.find_first_not_of("0123456789abcdef") == 8 && name.find_last_not_of("0123456789") == 8 && name[8] == '.';
}

const char* host_bundle() {
  const auto* const found = std::ranges::find_if(kCaBundles, [](const char* path) { return access(path, R_OK) == 0; });
  return found == kCaBundles.end() ? nullptr : *found;
}

/// The inode, the size and the time of the last change. Zeros for a missing file.
using FileStamp = std::array<std::int64_t, 4>;

FileStamp stamp_of(const std::string& path) {
  struct stat status{};
  if (stat(path.c_str(), &status) != 0) return {};
  return {static_cast<std::int64_t>(status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec};
}

/// A file that is missing or damaged adds no trust, and the others still apply.
void load_authorities(X509_STORE* store, const std::vector<std::string>& files) {
  std::string seen;  // A directory usually repeats the bundle, and parsing is far slower than searching.
  for (const std::string& path : files) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    if (seen.find(text.view()) == std::string::npos && X509_STORE_load_file(store, path.c_str()) == 1) {
      seen += text.view();
    }
  }
  ERR_clear_error();
}

/// False if it wrote none, or not all.
bool write_authorities(X509_STORE* store, int descriptor) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_fd(descriptor, BIO_NOCLOSE), BIO_free);
  STACK_OF(X509)* const all = X509_STORE_get1_all_certs(store);
  bool written = file != nullptr && sk_X509_num(all) > 0;
  for (int i = 0; written && i < sk_X509_num(all); ++i) {
    X509* const each = sk_X509_value(all, i);
    if (X509_check_trust(each, X509_TRUST_SSL_SERVER, 0) == X509_TRUST_REJECTED) continue;
    written = PEM_write_bio_X509(file.get(), each) == 1;
  }
  sk_X509_pop_free(all, X509_free);
  return written;
}

class TrustStore {
 public:
  void set_directory(std::string directory) {
    const std::scoped_lock lock(mutex_);
    directory_ = std::move(directory);
  }

  bool install(SSL_CTX* context) {
    const std::scoped_lock lock(mutex_);
    return refresh() && SSL_CTX_set1_verify_cert_store(context, store_) == 1;
  }

  const char* bundle() {
    const std::scoped_lock lock(mutex_);
    if (!refresh()) return nullptr;
    if (!is_exported_) is_exported_ = export_bundle();
    return is_exported_ ? bundle_path_.c_str() : nullptr;
  }

 private:
  bool refresh() {
    std::vector<std::string> files = files_in(directory_), directories;
    if (const char* const path = host_bundle()) files.emplace_back(path);
    if (const char* const path = secure_getenv(X509_get_default_cert_file_env())) files.emplace_back(path);
    const char* const named = secure_getenv(X509_get_default_cert_dir_env());
    std::istringstream list(named != nullptr ? named : "");
    for (std::string path; std::getline(list, path, ':');) directories.push_back(path);

    std::vector<FileStamp> stamps{stamp_of(kHashedDirectory)};
    std::ranges::transform(files, std::back_inserter(stamps), stamp_of);
    std::ranges::transform(directories, std::back_inserter(stamps), stamp_of);
    if (store_ != nullptr && stamps == stamps_) return true;

    X509_STORE_free(std::exchange(store_, X509_STORE_new()));  // Connections hold their own references.
    if (store_ == nullptr) return false;
    std::ranges::copy_if(files_in(kHashedDirectory), std::back_inserter(files), is_hashed);
    for (const std::string& path : directories) std::ranges::move(files_in(path), std::back_inserter(files));
    load_authorities(store_, files);
    X509_STORE_set_flags(store_, X509_V_FLAG_PARTIAL_CHAIN);  // As libcurl does.
    stamps_ = std::move(stamps);
    is_exported_ = false;
    return true;
  }

  /// The file is in memory, because a container may have no writable directory. Each version takes over the descriptor
  /// of the first, so the path stays valid.
  bool export_bundle() {
    const int fresh = memfd_create("firn-trusted-cas", MFD_CLOEXEC);
    if (fresh < 0) return false;
    const bool written = write_authorities(store_, fresh);
    if (bundle_ < 0) {
      bundle_ = fresh;
      bundle_path_ = "/proc/self/fd/" + std::to_string(bundle_);
      return written;
    }
    const bool replaced = written && dup3(fresh, bundle_, O_CLOEXEC) == bundle_;
    close(fresh);
    return replaced;
  }

  std::mutex mutex_;
  std::string directory_, bundle_path_;
  X509_STORE* store_ = nullptr;
  std::vector<FileStamp> stamps_;
  int bundle_ = -1;
  bool is_exported_ = false;
};

TrustStore& trust_store() {
  static TrustStore store;
  return store;
}

}  // namespace

void trust_directory(std::string directory) { trust_store().set_directory(std::move(directory)); }

bool trust_system_authorities(ssl_ctx_st* context) { return trust_store().install(context); }

const char* system_ca_bundle() { return trust_store().bundle(); }

const char* openssl_fallback_ca_bundle() {
  static const char* const kBundle = []() -> const char* {
    const bool configured = secure_getenv(X509_get_default_cert_file_env()) != nullptr ||
                            secure_getenv(X509_get_default_cert_dir_env()) != nullptr;
    if (configured || access(X509_get_default_cert_file(), R_OK) == 0) return nullptr;
    return std::ranges::any_of(files_in(X509_get_default_cert_dir()), is_hashed) ? nullptr : host_bundle();
  }();
  return kBundle;
}

}  // namespace firn
