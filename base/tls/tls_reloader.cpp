#include <utility>

#include "firn/base/log.h"
#include "firn/base/time_formats.h"
#include "firn/tls/tls_files.h"

namespace firn {
namespace {

constexpr std::chrono::seconds kPollInterval{1};

Result<> check_validity(const TlsFile& file, const TlsMaterial& material) {
  const auto now = std::chrono::system_clock::now();
  // Compared in seconds: a certificate that ends in the year 9999 overflows nanoseconds.
  const auto second = std::chrono::floor<std::chrono::seconds>(now);
  if (second < material.valid_from) {
    return error(Errc::io_error,
                 fmt::format("{} {}: the certificate is not valid before {}. Wait until then, or correct "
                             "this machine's clock",
                             file.setting, file.path, format_utc(material.valid_from)));
  }
  if (second >= material.valid_until) {
    return error(Errc::io_error,
                 fmt::format("{} {}: the certificate expired on {}. Renew it, or correct this machine's "
                             "clock",
                             file.setting, file.path, format_utc(material.valid_until)));
  }
  return {};
}

}  // namespace

std::string format_utc(std::chrono::sys_seconds time) { return readable_utc(time.time_since_epoch().count() * 1000); }

TlsReloader::TlsReloader(std::string purpose, TlsPaths paths, Install install)
    : purpose_(std::move(purpose)), paths_(std::move(paths)), install_(std::move(install)) {}

std::vector<FileVersion> TlsReloader::versions_on_disk() const {
  return file_versions({paths_.certificate.path, paths_.key.path, paths_.authority.path});
}

Result<> TlsReloader::read_and_install(OutOfDate out_of_date) {
  // Taken before reading, so that a change during the read is noticed by the next poll.
  std::vector<FileVersion> versions = versions_on_disk();
  const auto material = read_tls_files(paths_);
  if (!material) return material.error();
  if (auto valid = check_validity(paths_.certificate, *material); !valid) {
    if (out_of_date == OutOfDate::reject) return valid;
    log::warn("TLS for {}: {}", purpose_, valid.error().detail);
  }
  if (auto installed = install_(*material); !installed) return installed;
  installed_ = std::move(versions);
  return {};
}

Result<> TlsReloader::load(Time now, OutOfDate out_of_date) {
  polled_ = now;
  return read_and_install(out_of_date);
}

void TlsReloader::poll(Time now) {
  if (now - polled_ < kPollInterval) return;
  polled_ = now;
  if (versions_on_disk() == installed_) {
    last_rejection_.clear();
    return;
  }
  const auto reloaded = read_and_install(OutOfDate::reject);
  if (reloaded) {
    last_rejection_.clear();
    log::info("reloaded the TLS certificate for {} from {}", purpose_, paths_.certificate.path);
  } else if (reloaded.error().detail != last_rejection_) {
    last_rejection_ = reloaded.error().detail;
    log::warn("keeping the old certificate for {} and retrying: {}", purpose_, last_rejection_);
  }
}

}  // namespace firn
