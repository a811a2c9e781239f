#pragma once

#include "firn/metadata/model.h"
#include "s3/request.h"

/// x-amz-replication-status. Each thread caches the configurations, so another node's change shows within a second.
namespace firn::gateway {

/// False if the bucket is known to have no configuration. Lets the request path skip the coroutine below.
bool may_replicate(const Request& request, BucketId bucket);

/// Adds the header for a version of `request.key`. A failure to read the status only omits it.
boost::asio::awaitable<void> add_replication_status(const Request& request, BucketId bucket,
                                                    const metadata::Object& version, Reply& reply);

/// Call it after this node has changed any bucket's configuration.
void invalidate_replication_cache();

}  // namespace firn::gateway
