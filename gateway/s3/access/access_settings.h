#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "firn/events/configuration.h"
#include "firn/gateway/bucket_access.h"
#include "firn/metadata/dialect.h"
#include "s3/access/grants.h"
#include "s3/request.h"
#include "s3/system_tables/names.h"

/// The bucket settings that decide access (docs/bucket-access.md). Members are stored by position (wire.h), and the
/// numbers are on disk.
namespace firn::gateway {

inline constexpr std::string_view kAclSetting = "acl";
inline constexpr std::string_view kLoadLimitSetting = "loadLimit";
inline constexpr std::string_view kOwnerSetting = "owner";
inline constexpr std::string_view kOwnershipSetting = "ownershipControls";
inline constexpr std::string_view kPolicySetting = "policy";
inline constexpr std::string_view kPublicBlockSetting = "publicAccessBlock";
inline constexpr std::string_view kQuotaSetting = "quota";

struct StoredOwner {
  std::string account = std::string(identity::kDefaultAccount);
};

struct StoredPolicy {
  std::string document;
};

struct StoredQuota {
  std::uint64_t bytes = 0;
};

enum class Ownership : std::uint8_t { bucket_owner_enforced = 0, bucket_owner_preferred = 1, object_writer = 2 };

struct StoredOwnership {
  Ownership mode = Ownership::bucket_owner_enforced;
  bool deleted = false;  ///< Get then returns 404, for which Terraform waits, and not a new bucket's default.
};

struct PublicAccessBlock {
  bool block_acls = false, ignore_acls = false, block_policy = false, restrict_buckets = false;
};

/// The only implementation of BucketAccess.
class AccessSettings final : public BucketAccess {
 public:
  static Result<AccessSettings> parse(const objects::BucketSettings& settings, std::string_view bucket);
  static const AccessSettings& of(const BucketAccess& access) {
    return static_cast<const AccessSettings&>(access);  // NOLINT(cppcoreguidelines-pro-type-static-cast-downcast)
  }

  std::string_view owner_account() const override { return owner_.account; }
  const policy::Policy* policy() const override { return policy_.get(); }
  bool restricts_policy() const override { return block_.restrict_buckets && has_public_policy_; }
  bool uses_acls() const override { return ownership() != Ownership::bucket_owner_enforced; }
  std::string_view owner_account(const metadata::Object& object) const override {
    return object_owner(object.attributes.owner);
  }
  Grants acl_grants(const identity::Principal* principal, std::string_view action,
                    const metadata::Object* object) const override;

  /// `stored` is Attributes::owner.
  std::string_view object_owner(std::string_view stored) const {
    return stored.empty() || !uses_acls() ? owner_account() : stored;
  }
  Ownership ownership() const { return ownership_.mode; }
  bool has_minio_dialect() const { return dialect_.dialect == metadata::BucketDialect::minio; }
  /// The policy by MinIO's rules, if the bucket has that dialect and the policy has AWS's rules. Otherwise null.
  const policy::Policy* policy_as_on_minio() const { return policy_as_on_minio_.get(); }
  const PublicAccessBlock& public_block() const { return block_; }
  /// As stored, also while ACLs are off.
  const Acl& acl() const { return acl_; }
  /// 0 if the bucket has no quota.
  std::uint64_t quota_bytes() const { return quota_.bytes; }
  const identity::LoadLimit& load_limit() const { return load_limit_; }
  /// Whether the policy or the bucket's ACL is public.
  bool is_public() const;
  /// The bucket's notification rules that select reads.
  const events::Configuration& read_events() const { return read_events_; }
  const SystemTableNames& system_tables() const { return system_tables_; }

 private:
  StoredOwner owner_;
  StoredOwnership ownership_;
  StoredQuota quota_;
  identity::LoadLimit load_limit_;
  metadata::StoredDialect dialect_;
  PublicAccessBlock block_;
  Acl acl_;
  policy::PolicyPtr policy_, policy_as_on_minio_;
  bool has_public_policy_ = false;
  events::Configuration read_events_;
  SystemTableNames system_tables_;
};

/// The settings that the request was authorised with. Errc::no_such_bucket.
Result<const AccessSettings*> access_settings(const Request& request);

/// The account that owns a bucket other than the request's. Errc::no_such_bucket.
Task<std::string> read_owner(objects::Store& store, BucketId bucket, metadata::ReadToken token = {});

}  // namespace firn::gateway
