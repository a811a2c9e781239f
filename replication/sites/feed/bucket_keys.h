#pragma once

#include <string>

#include "firn/replication/calls.h"
#include "firn/replication/feed.h"

/// Bucket keys on their way between sites.
namespace firn::replication {

/// Serves ReadBucketKey.
Task<FedKey> read_bucket_key(const Services& services, const Caller& caller, const ReadBucketKey& request);

/// Fetches the key from `source` and stores it under a master key of this site, unless this site can unwrap it.
/// Errc::kms_not_configured, with a message that names the site without a master key.
Task<> ensure_bucket_key(const Services& services, const Member& source, const ReadBucketKey& request);

}  // namespace firn::replication
