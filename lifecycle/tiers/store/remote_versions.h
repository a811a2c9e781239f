#pragma once

#include <string>

#include "firn/outbound/s3_client.h"

// Listing and deletion that work whether or not the remote bucket keeps versions. Errors are those of S3Client.

namespace firn::tiers {

/// A page of versions and delete markers, or of objects if the store does not implement ListObjectVersions. `token` is
/// empty or the `next->token` of the previous page. The next page may skip further versions of this page's last key.
Task<outbound::S3Page> list_remote(outbound::S3Client& client, const std::string& prefix, const std::string& token);

/// Deletes every version and delete marker of the key by its id, so that no new marker appears.
Task<> remove_all_versions(outbound::S3Client& client, const std::string& key);

}  // namespace firn::tiers
