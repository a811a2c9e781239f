#pragma once

#include <memory>
#include <string>

#include "firn/gateway/site_relay.h"
#include "firn/replication/services.h"

namespace firn::replication {

/// Forwards clients' requests to the sites that write their buckets, and accepts theirs. `server_url` is this site's
/// `--server-url`. The relay must outlive the gateway's last request.
///
/// Memory: about 700 KiB for each request, of which an io thread has at most 128 in progress for each site.
std::unique_ptr<gateway::SiteRelay> make_relay(const Services& services, std::string server_url);

}  // namespace firn::replication
