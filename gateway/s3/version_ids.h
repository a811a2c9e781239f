#pragma once

#include <optional>
#include <string_view>

#include "firn/metadata/client.h"
#include "s3/request.h"

namespace firn::metadata {
struct ChangeVersion;
}

namespace firn::gateway {

/// The version that a request names. Unset: the current one.
using AskedVersion = std::optional<metadata::VersionId>;

/// The versionId parameter. Errc::invalid_argument, or no_such_version for an id of another S3 store.
Result<AskedVersion> asked_version(const Request& request);
/// The same for an id in a document or a header, where an empty one names no version.
Result<AskedVersion> parse_asked_version(std::string_view text);

/// The action that replaces `action` when a request names a version, such as s3:GetObjectVersion.
std::string_view action_on_version(std::string_view action);

/// That version of the request's key, without its inline bodies. A delete marker is an error: Errc::no_such_key as the
/// current version, and `marker_not_allowed` if it was named.
Task<metadata::Object> find_asked_version(const Request& request, BucketId bucket, AskedVersion version);

/// Runs `change` on the version that the request names, and returns 200 with its id. Fills in the bucket, key, version
/// and cause.
Task<Reply> change_asked_version(const Request& request, metadata::ChangeVersion change);

/// Adds x-amz-version-id for an object of the request's bucket. The null version is reported if it was asked for, or if
/// versioning is enabled or suspended.
void add_object_version(Reply& reply, const Request& request, const metadata::VersionId& version,
                        const AskedVersion& asked = {});
/// Adds x-amz-version-id, or `header`. The null version is reported only if it was asked for. AWS does that for uploads
/// and for the source of a copy.
void add_version_id(Reply& reply, const metadata::VersionId& version, const AskedVersion& asked = {},
                    std::string_view header = "x-amz-version-id");
/// Adds x-amz-delete-marker and the marker's x-amz-version-id.
void add_delete_marker(Reply& reply, const metadata::VersionId& marker);

/// The 405 for a delete marker: the one that the request's versionId names, or else `current`.
Error marker_not_allowed(const Request& request, const AskedVersion& current = {});
/// Adds the headers of a delete marker to the response for `failure`, if a marker caused it.
void add_marker_of_failure(Reply& reply, const Error& failure, const Request& request);

}  // namespace firn::gateway
