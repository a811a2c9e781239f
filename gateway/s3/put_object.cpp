#include "s3/put_object.h"

#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/checksum_headers.h"
#include "s3/conditions.h"
#include "s3/encryption/sse_headers.h"
#include "s3/handlers.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/lock_headers.h"
#include "s3/minio/extensions.h"
#include "s3/object_headers.h"
#include "s3/request_access.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/version_ids.h"

namespace firn::gateway {
namespace {

/// The reply to a caller who may only create the folder marker, which exists. It stays as it is.
Task<Reply> confirm_marker(Request& request, BucketId bucket) {
  CO_TRY_LET(const auto found, co_await request.store->find(bucket, request.key));
  if (found.object.size_bytes != 0) co_return Errc::access_denied;
  Reply reply;
  reply.add("ETag", gateway::quoted(found.object.etag));
  co_return reply;
}

/// For such a caller, the write stores nothing of its own and replaces nothing.
Task<> limit_to_new_marker(Request& request, objects::PutRequest& put) {
  put.conditions.if_none_match = "*";
  put.attributes = {.content_type = "application/x-directory",
                    .encryption = put.attributes.encryption,
                    .owner = put.attributes.owner,
                    .acl = put.attributes.acl};
  // While versioning is suspended, it would replace a null version that lies below a delete marker.
  const metadata::VersionId null_version;
  const auto null = co_await find_version(request, put.bucket, request.key, null_version);
  if (null.code() == Errc::no_such_key || null.code() == Errc::no_such_version) co_return Unit{};
  if (!null) co_return null.error();
  if (null->object.delete_marker) co_return Unit{};
  const auto current = co_await find_version(request, put.bucket, request.key);
  if (current.code() == Errc::no_such_key) co_return Errc::access_denied;
  if (!current) co_return current.error();
  co_return Unit{};
}

}  // namespace

Task<objects::PutRequest> prepare_put(const Request& request) {
  objects::PutRequest put{.key = request.key, .cause = cause_of(request)};
  CO_TRY_LET(put.conditions, write_conditions(request));
  CO_TRY_LET(put.attributes, request_attributes(request));
  CO_TRY(read_encryption(request, put.attributes.encryption, put.customer_key));
  CO_TRY_LET(put.integrity, stated_integrity(request, ChecksumAlgorithm::crc64nvme));
  CO_TRY_LET(put.bucket, bucket_id(request));
  if (has_lock(put.attributes)) CO_TRY(co_await require_object_lock(request, put.bucket));
  CO_TRY(co_await set_owner_and_acl(request, put.attributes));
  if (has_quota(request)) CO_TRY(co_await check_metadata_quota(request, bytes_of(put.attributes)));
  put.token = token_of(request);
  co_return put;
}

// PutObject. All checks that do not need the body run before it is read.
Task<Reply> put_object(Request& request) {
  if (read_boolean_header(request, kBatchHeader).value_or(false)) co_return co_await put_batch(request);
  CO_TRY_LET(const std::uint64_t length, checked_length(request));
  CO_TRY_LET(objects::PutRequest put, co_await prepare_put(request));
  const BucketId bucket = put.bucket;
  CO_TRY(co_await check_quota(request, length));
  const metadata::NameValues tags = put.attributes.tags;

  const bool keeps_marker = request.access->is_limited_to_folder() && put.conditions.if_none_match != "*";
  if (request.access->is_limited_to_folder()) CO_TRY(co_await limit_to_new_marker(request, put));

  HttpBodySource source(*request.body, length, put.integrity.stated);
  auto written = co_await request.store->put(std::move(put), source);
  if (keeps_marker && written.code() == Errc::precondition_failed) co_return co_await confirm_marker(request, bucket);
  CO_TRY_LET(const auto stored, std::move(written));

  Reply reply;
  reply.headers.reserve(4);
  reply.add("ETag", gateway::quoted(stored.committed.etag));
  add_checksum_headers(reply, stored.checksum, 0);
  add_version_id(reply, stored.committed.version);
  add_encryption_headers(reply, request, stored.encryption);
  if (may_have_rules(request, bucket)) {
    const ExpiringObject object{.size_bytes = length, .modified_ms = stored.committed.modified_ms, .tags = &tags};
    co_await add_expiration(request, bucket, object, reply);
  }
  co_return reply;
}

}  // namespace firn::gateway
