#pragma once

#include <string_view>
#include <vector>

#include "firn/gateway/bucket_access.h"
#include "s3/condition_keys.h"

// The rights that follow from a request's head and its operation's AccessRules.
namespace firn::gateway {

/// The two canned ACLs that share nothing need no further right. Many clients send one of them with every write.
bool sets_acl(const Request& request);

/// `action` on the request's bucket, key and version. The handler rejects an invalid version id.
Need need_of(const Request& request, std::string_view action);

/// The further actions on the request's own bucket and key.
std::vector<Need> further_needs(const Request& request);
/// Decides those, and the actions on the request's source.
Task<> check_further(const Request& request, std::vector<Need> needs);

/// A missing bucket counts as the caller's own. Release 0.1 took the canonical id, which is still accepted.
Result<> check_expected_owner(const Request& request, std::string_view header, const BucketAccess* bucket);

}  // namespace firn::gateway
