#pragma once

#include <optional>
#include <string_view>

#include "firn/base/try.h"
#include "firn/metadata/request_client.h"
#include "firn/objects/store.h"
#include "s3/request_access.h"

/// Metadata reads that share the request's barrier (docs/internals/decisions/0105). Those of `request.store` take one
/// each.
namespace firn::gateway {

inline metadata::RequestClient& metadata_of(const Request& request) { return request.access->buckets().client(); }

/// Empty once bytes of the body have arrived, until the next read through `metadata_of`.
inline metadata::ReadToken token_of(const Request& request) { return metadata_of(request).token(); }

/// As objects::Store::find_version, without the inline bodies.
inline Task<metadata::FoundObject> find_version(const Request& request, BucketId bucket, std::string_view key,
                                                std::optional<metadata::VersionId> version = {}) {
  CO_TRY_LET(const metadata::ReadToken token, co_await metadata_of(request).token_for(bucket));
  co_return co_await request.store->find_version(bucket, key, version, false, token);
}

}  // namespace firn::gateway
