#pragma once

#include <string>

#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

/// The conditions for `firn site set NAME --forward on`.
namespace firn::replication {

/// Whether `sender` may forward requests to `writer`. Errc::site_conflict, with the reason.
Result<> check_route(const Member& sender, const Member& writer);

/// Fails if a site of the set forwards, but could not do so to every site that takes all buckets.
Result<> check_routes(const SiteSet& set);

/// Before forwarding is turned on: every site that takes all buckets must have feature level 5.
/// Only `site` must be reachable, because another may be the lost writer.
Task<> check_sites_can_forward(const Services& services, const Membership& membership, const Uuid& site);

/// Waits some seconds until all those sites know the setting of `site`. Returns a warning if one does not.
Task<std::string> await_setting(const Services& services, const Membership& membership, const Member& site);

}  // namespace firn::replication
