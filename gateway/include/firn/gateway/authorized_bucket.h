#pragma once

#include "firn/base/result.h"
#include "firn/gateway/service.h"
#include "firn/metadata/request_client.h"
#include "firn/objects/store.h"

namespace firn::gateway {

/// The client for the request's metadata reads, which share its barrier. The server must be serving.
metadata::RequestClient& metadata_of(const ServiceRequest& request);

/// The current record of the route's bucket, for the handler of a route that is not public. Errc::no_such_bucket unless
/// it is the bucket whose settings decide the request: another account can take the name while the body is read.
/// Takes a barrier only if bytes of the body have arrived since the request's lookup of the bucket.
Task<metadata::Bucket> find_authorized_bucket(objects::Store& store, const ServiceRequest& request,
                                              const ServiceRoute& route);

}  // namespace firn::gateway
