#pragma once

#include <chrono>
#include <cstddef>
#include <string>

namespace firn::config {

inline constexpr std::size_t kBackupsKeptMax = 1000;

/// The settings of scheduled metadata backups. `firn` reads them too, so an incomplete target is no error here.
struct Backup {
  std::string target;  ///< Empty: there is no schedule.
  std::chrono::seconds interval{0};
  std::size_t keep = 0;
  std::string url, region, access_key, secret_key, ca_path;
  std::string session_token, role_arn, proxy;
  bool virtual_host = false;
  std::string staging;  ///< Empty: on a drive.
};

}  // namespace firn::config
