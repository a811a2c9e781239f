#pragma once

#include "s3/request.h"

namespace firn::gateway {

Task<Reply> get_bucket_replication(Request& request);
Task<Reply> put_bucket_replication(Request& request);
Task<Reply> delete_bucket_replication(Request& request);

// MinIO's extensions, for `mc replicate status` and `mc replicate resync`. The responses are JSON.
Task<Reply> get_replication_metrics(Request& request);
Task<Reply> start_replication_resync(Request& request);
Task<Reply> get_replication_resync(Request& request);

/// PutBucketVersioning, which cannot suspend versioning while the bucket has a replication configuration.
Task<Reply> put_versioning_unless_replicated(Request& request);

}  // namespace firn::gateway
