#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "admin_client.h"
#include "command.h"
#include "firn/base/result.h"

// Sends a command's request to the server that the global options and the environment select.

namespace firn::cli {

/// Finds the endpoint and the credential. Opens no connection yet.
Result<AdminClient> connect(const Arguments& arguments, const Environment& environment);

/// `connect`, then AdminClient::call.
Result<boost::json::object> call(const Arguments& arguments, const Environment& environment, const std::string& method,
                                 const std::string& path, AdminClient::Parameters parameters = {});

/// Makes a path on the server absolute. A relative path is resolved locally, which is correct on the server's machine.
std::string server_path(const std::string& path);

}  // namespace firn::cli
