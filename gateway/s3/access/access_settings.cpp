#include "s3/access/access_settings.h"

#include <algorithm>
#include <any>
#include <array>
#include <mutex>
#include <span>
#include <utility>

#include "firn/base/try.h"
#include "firn/gateway/quotas.h"
#include "firn/metadata/entry_value.h"
#include "firn/objects/quota_ledger.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/bucket_settings.h"
#include "s3/bucket_tags.h"

namespace firn::gateway {
namespace {

struct ActionPermission {
  std::string_view action;
  Permission permission;
};

constexpr auto kBucketActions = std::to_array<ActionPermission>({
    {"s3:ListBucket", Permission::read},
    {"s3:ListBucketVersions", Permission::read},
    {"s3:ListBucketMultipartUploads", Permission::read},
    {"s3:PutObject", Permission::write},
    {"s3:DeleteObject", Permission::write},
    {"s3:AbortMultipartUpload", Permission::write},
    {"s3:ListMultipartUploadParts", Permission::write},
    {"s3:GetBucketAcl", Permission::read_acp},
    {"s3:PutBucketAcl", Permission::write_acp},
});

constexpr auto kObjectPermissions = std::to_array<ActionPermission>({
    {"s3:GetObject", Permission::read},
    {"s3:GetObjectVersion", Permission::read},
    {"s3:GetObjectAttributes", Permission::read},
    {"s3:GetObjectVersionAttributes", Permission::read},
    {"s3:GetObjectAcl", Permission::read_acp},
    {"s3:GetObjectVersionAcl", Permission::read_acp},
    {"s3:PutObjectAcl", Permission::write_acp},
    {"s3:PutObjectVersionAcl", Permission::write_acp},
});

const Permission* needed_permission(std::span<const ActionPermission> table, std::string_view action) {
  const auto row = std::ranges::find(table, action, &ActionPermission::action);
  return row == table.end() ? nullptr : &row->permission;
}

BucketAccess::Grants grants_of(const Acl& acl, const identity::Principal* principal, Permission needed) {
  BucketAccess::Grants granted;
  for (const Grant& grant : acl.grants) {
    if (grant.permission != needed && grant.permission != Permission::full_control) continue;
    if (grant.grantee == Grantee::all_users) granted.to_public = true;
    if (principal == nullptr) continue;
    if (grant.grantee == Grantee::authenticated_users) granted.to_public = true;
    if (grant.grantee == Grantee::account && grant.account == principal->account) granted.account = true;
  }
  return granted;
}

/// The default value if the bucket has no such setting.
template <class Stored>
Result<Stored> decode_setting(const objects::BucketSettings& settings, std::string_view name) {
  const std::string* value = settings.find(name);
  if (value == nullptr) return Stored{};
  return metadata::decode_value<Stored>(*value);
}

}  // namespace

Result<AccessSettings> AccessSettings::parse(const objects::BucketSettings& settings, std::string_view bucket) {
  AccessSettings parsed;
  TRY_LET(parsed.owner_, decode_setting<StoredOwner>(settings, kOwnerSetting));
  TRY_LET(parsed.ownership_, decode_setting<StoredOwnership>(settings, kOwnershipSetting));
  TRY_LET(parsed.quota_, decode_setting<StoredQuota>(settings, kQuotaSetting));
  TRY_LET(parsed.load_limit_, decode_setting<identity::LoadLimit>(settings, kLoadLimitSetting));
  TRY_LET(parsed.dialect_, decode_setting<metadata::StoredDialect>(settings, metadata::kDialectKey));
  TRY_LET(parsed.block_, decode_setting<PublicAccessBlock>(settings, kPublicBlockSetting));
  TRY_LET(parsed.system_tables_, decode_setting<SystemTableNames>(settings, kSystemTablesSetting));
  // A damaged configuration must not close the bucket.
  parsed.read_events_ = metadata::decode_value<events::Configuration>(settings.notification).value_or({});
  std::erase_if(parsed.read_events_.rules,
                [](const events::Rule& rule) { return std::ranges::none_of(rule.events, events::is_read_event); });
  const std::string* acl = settings.find(kAclSetting);
  TRY_LET(parsed.acl_, decode_acl(acl != nullptr ? std::string_view(*acl) : "", parsed.owner_.account));
  TRY_LET(const StoredPolicy stored, decode_setting<StoredPolicy>(settings, kPolicySetting));
  if (stored.document.empty()) return parsed;
  TRY_LET(parsed.policy_, policy::Policy::parse(stored.document, policy::Kind::bucket, bucket));
  parsed.has_public_policy_ = parsed.policy_->is_public();
  if (!parsed.has_minio_dialect() || parsed.policy_->dialect() == policy::Dialect::minio) return parsed;
  // A policy that MinIO cannot read was not written for it.
  if (const auto marked = policy::from_minio(stored.document, policy::Kind::bucket, bucket)) {
    TRY_LET(parsed.policy_as_on_minio_, policy::Policy::parse(marked->document, policy::Kind::bucket, bucket));
  }
  return parsed;
}

BucketAccess::Grants AccessSettings::acl_grants(const identity::Principal* principal, std::string_view action,
                                                const metadata::Object* object) const {
  Grants granted;
  if (!uses_acls()) return granted;
  if (const Permission* on_bucket = needed_permission(kBucketActions, action)) {
    granted = grants_of(acl_, principal, *on_bucket);
  } else if (const Permission* on_object = needed_permission(kObjectPermissions, action); on_object && object) {
    // An ACL that cannot be read grants nothing.
    const auto acl = decode_acl(object->attributes.acl, owner_account(*object));
    if (acl) granted = grants_of(*acl, principal, *on_object);
  }
  if (block_.ignore_acls) granted.to_public = false;
  return granted;
}

bool AccessSettings::is_public() const {
  return has_public_policy_ || (uses_acls() && !block_.ignore_acls && acl_.is_public());
}

Result<const BucketAccess*> bucket_access(const objects::BucketSettings& settings, std::string_view bucket) {
  std::call_once(settings.parsed_once, [&] { settings.parsed = AccessSettings::parse(settings, bucket); });
  const auto& parsed = std::any_cast<const Result<AccessSettings>&>(settings.parsed);
  if (parsed) return &*parsed;
  return error(Errc::corrupt,
               "invalid access settings of bucket " + std::string(bucket) + ": " + parsed.error().detail);
}

Result<const AccessSettings*> access_settings(const Request& request) {
  TRY(bucket_id(request));
  const BucketAccess* access = bucket_access_of(request);
  if (access == nullptr) return Errc::no_such_bucket;
  return &AccessSettings::of(*access);
}

Task<std::string> read_owner(objects::Store& store, BucketId bucket, metadata::ReadToken token) {
  CO_TRY_LET(const auto settings, co_await store.settings().read(bucket, token));
  CO_TRY_LET(StoredOwner owner, decode_setting<StoredOwner>(*settings, kOwnerSetting));
  co_return std::move(owner.account);
}

Task<BucketLabels> read_labels(objects::Store& store, BucketId bucket) {
  CO_TRY_LET(const auto settings, co_await store.settings().read(bucket));
  CO_TRY_LET(StoredOwner owner, decode_setting<StoredOwner>(*settings, kOwnerSetting));
  const std::string* const stored = settings->find(kTagsSetting);
  CO_TRY_LET(metadata::NameValues tags, stored != nullptr ? decode_bucket_tags(*stored) : metadata::NameValues());
  co_return BucketLabels{std::move(owner.account), std::move(tags)};
}

Task<> check_room(objects::Store& store, const metadata::Bucket& bucket, std::uint64_t bytes,
                  metadata::ReadToken token) {
  CO_TRY_LET(const auto settings, co_await store.settings().read(bucket.id, token));
  CO_TRY(bucket_access(*settings, bucket.name));
  const std::uint64_t quota = std::any_cast<const Result<AccessSettings>&>(settings->parsed)->quota_bytes();
  if (quota == 0) co_return Unit{};
  const auto ledger = store.settings().quota_ledger(bucket.id);
  CO_TRY(co_await ledger->reserve(store, quota, bytes, objects::QuotaLedger::Write::object, token));
  co_return Unit{};
}

Result<> check_records_fit(std::uint64_t quota_bytes, std::uint64_t records, std::uint64_t metadata_bytes) {
  if (records <= quota_bytes / (kRecordBytesMin + metadata_bytes)) return Unit{};
  return client_error(Errc::quota_exceeded, "The bucket's quota of " + std::to_string(quota_bytes) +
                                                " bytes is exceeded by names, tags and other metadata.");
}

Task<std::uint64_t> read_quota(objects::Store& store, BucketId bucket, metadata::ReadToken token) {
  CO_TRY_LET(const auto entry, co_await read_setting(store, bucket, kQuotaSetting, token));
  if (!entry) co_return std::uint64_t{0};
  CO_TRY_LET(const StoredQuota quota, metadata::decode_value<StoredQuota>(entry->value));
  co_return quota.bytes;
}

Task<std::vector<BucketQuota>> list_quotas(metadata::Client& client) {
  CO_TRY_LET(const auto rows, co_await list_buckets_with_setting(client, kQuotaSetting));
  std::vector<BucketQuota> quotas;
  for (const metadata::BucketWithSetting& row : rows) {
    CO_TRY_LET(const StoredQuota quota, metadata::decode_value<StoredQuota>(row.setting));
    if (quota.bytes != 0) quotas.push_back({row.bucket, quota.bytes, row.counted});
  }
  co_return quotas;
}

// Removing an absent quota writes nothing, so it also succeeds at feature level 1.
Task<> write_quota(objects::Store& store, BucketId bucket, std::uint64_t bytes) {
  std::string value;
  if (bytes != 0) {
    value = metadata::encode_value(StoredQuota{bytes});
  } else {
    CO_TRY_LET(const auto entry, co_await read_setting(store, bucket, kQuotaSetting));
    if (!entry) co_return Unit{};
  }
  co_return co_await write_setting(store, bucket, kQuotaSetting, std::move(value));
}

}  // namespace firn::gateway
