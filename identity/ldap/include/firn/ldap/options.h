#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace firn::ldap {

struct Options {
  enum class Transport : std::uint8_t { tls, start_tls, plain };

  std::string address;  ///< HOST or HOST:PORT.
  Transport transport = Transport::tls;
  bool verifies_certificate = true;
  std::string ca_file;                 ///< Empty: the system's CAs.
  std::string ca_directory;            ///< Further CAs, or empty.
  std::string bind_dn, bind_password;  ///< For searches. Without a password they are anonymous.
  std::vector<std::string> user_bases, group_bases;
  /// %s stands for the login name, and in the group filter %d for the user's DN.
  std::string user_filter, group_filter;
};

}  // namespace firn::ldap
