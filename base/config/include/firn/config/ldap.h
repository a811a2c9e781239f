#pragma once

#include <chrono>
#include <string>
#include <vector>

namespace firn::config {

struct Ldap {
  std::string server;
  bool start_tls = false, insecure = false, skip_verify = false;
  std::string ca_path;  ///< A file or a directory.
  std::string bind_dn, bind_password;
  std::vector<std::string> user_bases, group_bases;
  std::string user_filter, group_filter;
  std::chrono::seconds sync_interval{0};
  /// Earlier releases ignored MinIO's variables, so invalid ones must not stop a start.
  bool is_from_minio = false;
};

}  // namespace firn::config
