#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "firn/identity/principal.h"
#include "firn/objects/settings_cache.h"

namespace firn::objects {
class Store;
}

namespace firn::gateway {

/// A bucket's owner, policy, ACL, ownership controls and public access block, parsed. Immutable.
class BucketAccess {
 public:
  virtual ~BucketAccess() = default;
  virtual std::string_view owner_account() const = 0;
  /// Null if it has none.
  virtual const policy::Policy* policy() const = 0;
  /// The public access block limits the policy to the owner's account.
  virtual bool restricts_policy() const = 0;
  /// ACLs are on, so that actions on an existing object depend on its owner and grants.
  virtual bool uses_acls() const = 0;
  virtual std::string_view owner_account(const metadata::Object& object) const = 0;

  struct Grants {
    bool account = false, to_public = false;
  };
  /// Whether the ACL of the bucket, or of `object` if the action is one on an existing object, grants the action.
  /// `principal` is null for an anonymous caller.
  virtual Grants acl_grants(const identity::Principal* principal, std::string_view action,
                            const metadata::Object* object) const = 0;
};

/// Parses the settings once. The result lasts as long as they do. Errc::corrupt, so that the request fails closed.
Result<const BucketAccess*> bucket_access(const objects::BucketSettings& settings, std::string_view bucket);

/// The names under which a bucket's usage is summed.
struct BucketLabels {
  std::string account;
  metadata::NameValues tags;
};
Task<BucketLabels> read_labels(objects::Store& store, BucketId bucket);

/// The limit on the bytes of all versions of a bucket. 0: none.
Task<std::uint64_t> read_quota(objects::Store& store, BucketId bucket, metadata::ReadToken token = {});
Task<> write_quota(objects::Store& store, BucketId bucket, std::uint64_t bytes);
/// Errc::quota_exceeded unless `bytes` more bytes fit. Reserves nothing.
Task<> check_room(objects::Store& store, const metadata::Bucket& bucket, std::uint64_t bytes,
                  metadata::ReadToken token = {});

/// The least that a version, a delete marker, an upload or a namespace counts as.
inline constexpr std::uint64_t kRecordBytesMin = 64;
/// The usage has no sum of the metadata. Instead, a record is accepted only if `records` of its size fit into the
/// quota. The k-th oldest record is then at most quota / k, so their sum is at most quota * (1 + ln(largest /
/// smallest)). Errc::quota_exceeded.
Result<> check_records_fit(std::uint64_t quota_bytes, std::uint64_t records, std::uint64_t metadata_bytes);

}  // namespace firn::gateway
