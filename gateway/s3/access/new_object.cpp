#include "s3/access/new_object.h"

#include <set>
#include <utility>

#include "firn/gateway/bucket_access.h"
#include "firn/metadata/versions.h"
#include "firn/objects/settings_cache.h"
#include "firn/objects/store.h"
#include "s3/access/access_settings.h"
#include "s3/access/accounts.h"
#include "s3/access/acl_documents.h"
#include "s3/authorization.h"
#include "s3/minio/dialect.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"

namespace firn::gateway {
namespace {

Task<std::uint64_t> count_records(const Request& request, BucketId bucket) {
  CO_TRY_LET(const metadata::BucketUsage usage, co_await metadata_of(request).usage(bucket));
  co_return usage.objects + usage.noncurrent_versions + usage.delete_markers + usage.uploads;
}

}  // namespace

Task<> set_owner_and_acl(const Request& request, metadata::Attributes& attributes) {
  CO_TRY_LET(const AccessSettings* settings, access_settings(request));
  const bool has_headers = has_acl_headers(request) && !ignores_acls(request);
  if (!has_headers && !settings->uses_acls()) co_return Unit{};

  AclOwners owners{.owner = writer_account(request, *settings), .bucket_owner = settings->owner_account()};
  if (request.header(kCannedAclHeader) == kBucketOwnerFullControl &&
      settings->ownership() != Ownership::object_writer) {
    owners.owner = owners.bucket_owner;
  }
  if (has_headers) {
    CO_TRY_LET(const Accounts accounts, co_await Accounts::load_for(request, *settings));
    const Result<Acl> acl = acl_of_headers(request, accounts, owners);
    if (!settings->uses_acls()) {
      if (acl && acl->is_implied(owners.bucket_owner)) co_return Unit{};
      co_return Errc::access_control_list_not_supported;
    }
    if (!acl) co_return acl.error();
    if (settings->public_block().block_acls && acl->is_public()) co_return public_acl_blocked();
    attributes.acl = encode_acl(*acl, owners.owner);
  }
  if (owners.owner != owners.bucket_owner) attributes.owner = owners.owner;
  co_return Unit{};
}

std::uint64_t bytes_of(const metadata::Attributes& attributes) {
  std::uint64_t bytes = 0;
  for (const std::string* text :
       {&attributes.content_type, &attributes.content_encoding, &attributes.content_disposition,
        &attributes.content_language, &attributes.cache_control, &attributes.expires, &attributes.website_redirect,
        &attributes.acl}) {
    bytes += text->size();
  }
  for (const metadata::NameValues* pairs : {&attributes.user_metadata, &attributes.tags}) {
    for (const auto& [name, value] : *pairs) bytes += name.size() + value.size();
  }
  return bytes;
}

Task<> check_metadata_quota(const Request& request, std::uint64_t attribute_bytes) {
  CO_TRY_LET(const AccessSettings* settings, access_settings(request));
  if (settings->quota_bytes() == 0) co_return Unit{};
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const std::uint64_t records, co_await count_records(request, bucket));
  co_return check_records_fit(settings->quota_bytes(), records + 1, request.key.size() + attribute_bytes);
}

Task<std::vector<Result<>>> check_marker_quota(const Request& request, std::vector<std::string_view> keys) {
  std::vector<Result<>> results(keys.size(), Result<>(Unit{}));
  CO_TRY_LET(const AccessSettings* settings, access_settings(request));
  if (settings->quota_bytes() == 0) co_return results;
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto versioning, co_await metadata::read_versioning(metadata_of(request), bucket));
  if (versioning.state == metadata::Versioning::State::off) co_return results;
  CO_TRY_LET(std::uint64_t records, co_await count_records(request, bucket));
  std::set<std::string_view> earlier;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const bool is_first = earlier.insert(keys[i]).second;
    results[i] = check_records_fit(settings->quota_bytes(), records + 1, keys[i].size());
    if (!results[i] && is_first) {
      const auto found = co_await find_version(request, bucket, keys[i]);
      if (!found && found.code() != Errc::no_such_key) co_return found.error();
      if (found && !found->object.delete_marker) results[i] = Unit{};
    }
    if (results[i]) ++records;
  }
  co_return results;
}

bool has_quota(const Request& request) {
  const auto settings = access_settings(request);
  return settings && (*settings)->quota_bytes() != 0;
}

Task<> check_quota(const Request& request, std::uint64_t further_bytes, objects::QuotaLedger::Write write) {
  CO_TRY_LET(const AccessSettings* settings, access_settings(request));
  if (settings->quota_bytes() == 0) co_return Unit{};
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const auto ledger = request.store->settings().quota_ledger(bucket);
  CO_TRY_LET(auto reservation, co_await ledger->reserve(*request.store, settings->quota_bytes(), further_bytes, write,
                                                        token_of(request)));
  request.quota_share = std::make_shared<objects::QuotaLedger::Reservation>(std::move(reservation));
  co_return Unit{};
}

}  // namespace firn::gateway
