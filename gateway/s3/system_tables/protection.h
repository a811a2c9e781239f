#pragma once

#include <optional>

#include "firn/gateway/bucket_access.h"
#include "firn/gateway/system_tables.h"
#include "firn/identity/decision.h"
#include "s3/condition_keys.h"

namespace firn::gateway {

/// `Decision::policy` of a denial by the rule below. Its `sid` is the missing right, or empty for a write.
inline constexpr std::string_view kSystemTableRule = "the protection of system tables";

/// Whether the bucket has any. `bucket` may be null.
bool has_system_tables(const BucketAccess* bucket);

/// Errc::slow_down if the bucket has reserved a name since a request read `decided`, which may be null.
Task<> check_no_new_system_tables(objects::Store& store, BucketId bucket, const BucketAccess* decided,
                                  metadata::ReadToken token);

/// For an action that the policies allow: its denial if it would change a system table, or read or drop one without
/// the right to that. Pure.
std::optional<identity::Decision> protect_system_tables(const identity::Principal* principal, const Need& need,
                                                        const BucketAccess& bucket, const policy::Context& context,
                                                        policy::Budget& budget);

}  // namespace firn::gateway
