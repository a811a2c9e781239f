#pragma once

#include <string>

#include "admin_client.h"
#include "command.h"
#include "firn/base/result.h"

namespace firn::cli {

/// --wait for `firn site add` and `firn site resync`. Polls the site status until no replica is syncing. An empty
/// `site` means the queried site, and an empty `bucket` means all.
Result<> await_sync(const AdminClient& server, const Arguments& arguments, const std::string& site,
                    const std::string& bucket);

}  // namespace firn::cli
