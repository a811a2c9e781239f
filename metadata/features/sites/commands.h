#pragma once

#include <optional>
#include <string>

#include "firn/metadata/sites.h"

/// The commands behind the functions of sites.h. Members are stored by position (wire.h): append only.
namespace firn::metadata {

/// Binds `bucket` if it exists, and otherwise creates it as CreateBucket does. With the id 0, the client of a cluster
/// chooses the group.
struct CreateReplica {
  using Response = Bucket;
  BucketId bucket;
  std::string name;
  Uuid self;
  SyncStart start;
};

/// In group 0: returns an unused bucket id of `group`.
struct ReserveBucketId {
  using Response = BucketId;
  GroupId group;
};

/// Errc::conditional_request_conflict if the id `shadow` is no longer available.
struct CreateShadow {
  using Response = BoundBucket;
  BucketId bucket;  ///< The replica.
  BucketId shadow;
  SyncStart start;
  std::optional<std::uint64_t> fork;
};

struct SwapShadow {
  using Response = BoundBucket;
  BucketId bucket;  ///< The shadow.
};

/// Returns the bucket's name.
struct RetireBucket {
  using Response = std::string;
  BucketId bucket;
  std::optional<DeletedBucket> deleted;  ///< Unset: the bucket is discarded.
};

/// In group 0: gives a name to a bucket of another group, or frees it if `id` is 0.
/// Errc::bucket_already_owned_by_you unless the name belongs to `instead_of` (0: to no bucket), or to `id` already.
struct NameBucket {
  using Response = Unit;
  std::string name;
  BucketId id, instead_of;
};

}  // namespace firn::metadata
