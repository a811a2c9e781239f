#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "admin_client.h"
#include "command.h"
#include "firn/base/result.h"

// Credentials for other systems. They never come from a flag, which other users of the machine could read.

namespace firn::cli {

/// Reads FIRN_REMOTE_ACCESS_KEY, _SECRET_KEY and _SESSION_TOKEN from `file`, which has lines of the form NAME=VALUE, or
/// from the environment if `file` is empty. A value that is not set is empty.
Result<Credential> read_remote_credential(const std::string& file, const Environment& environment);

/// Asks on the terminal, without echo. Empty if standard input is not a terminal.
std::string prompt_for(std::string_view label);

/// `read_remote_credential`, with a prompt for each key that is missing. `description` names them in the error.
Result<Credential> require_remote_keys(const std::string& file, const Environment& environment,
                                       std::string_view description);

/// If the option names a CA file, stores its certificates as that member of `body`.
Result<> add_authorities(const Arguments& arguments, boost::json::object& body, const char* option = "--remote-ca-file",
                         std::string_view member = "ca_pem");

inline constexpr Option kRoleOption{"--role-arn", Option::Kind::text, "ARN",
                                    "In place of keys, assume this role with the server's web identity token."};
inline constexpr Option kProxyOption{"--proxy", Option::Kind::text, "URL", "Connect through this HTTP proxy."};
inline constexpr Option kVirtualHostOption{"--virtual-host", Option::Kind::flag, "",
                                           "Name the bucket in the host, and not in the path."};

/// The members of a request that say how to reach an S3 store: its URL, region, credentials and CA, and the three
/// options above.
Result<boost::json::object> remote_store_body(const Arguments& arguments, const Environment& environment,
                                              std::string_view description);

}  // namespace firn::cli
