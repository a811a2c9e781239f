#pragma once

#include <string>

namespace firn::config {

/// An event target that MinIO's variables describe.
struct EventTarget {
  std::string name;
  std::string type;  ///< As in its ARN.
  std::string url;
  std::string brokers, topic;
  std::string address, key, format;
  bool tls = false;
  std::string sasl, user;
  std::string secret;  ///< The webhook's token, or the password.
};

}  // namespace firn::config
