#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/objects/encryption.h"
#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/checksum_headers.h"
#include "s3/conditions.h"
#include "s3/copy_source.h"
#include "s3/encryption/sse_headers.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/lock_headers.h"
#include "s3/minio/dialect.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/request_reads.h"
#include "s3/version_ids.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// x-amz-metadata-directive or x-amz-tagging-directive: true for COPY, which is also what none means.
Result<bool> keeps_source(const Request& request, std::string_view header, std::string_view what) {
  const std::string_view directive = request.header(header);
  if (directive.empty() || directive == "COPY") return true;
  if (directive == "REPLACE") return false;
  return invalid_argument("Unknown " + std::string(what) + " directive.", header, directive);
}

Result<ChecksumAlgorithm> asked_algorithm(const Request& request) {
  const std::string_view name = request.header("x-amz-checksum-algorithm");
  return name.empty() ? Result<ChecksumAlgorithm>(ChecksumAlgorithm::none) : parse_checksum_algorithm(name);
}

/// An object may be copied onto itself only to change something about it, or to make an older version current.
Task<> check_self_copy(const Request& request, const SourceName& source, const objects::CopyRequest& copy) {
  const bool onto_itself = source.bucket == request.bucket && source.key == request.key && !source.version;
  const bool changes = !copy.keep_attributes || request.has_header("x-amz-storage-class") ||
                       request.has_header("x-amz-website-redirect-location") ||
                       copy.algorithm != ChecksumAlgorithm::none || copy.attributes.encryption.is_on() ||
                       !copy.source.customer_key.empty() || (!copy.keep_tags && has_minio_dialect(request));
  if (!onto_itself || changes) co_return Unit{};
  if (const auto bucket = bucket_id(request)) {
    CO_TRY_LET(const auto by_default, co_await objects::default_encryption(*request.store, *bucket, token_of(request)));
    if (by_default.is_on()) co_return Unit{};
  }
  co_return client_error(
      Errc::invalid_request,
      "This copy request is illegal because it is trying to copy an object to itself without changing the "
      "object's metadata, storage class, website redirect location or encryption attributes.");
}

/// Parses the headers, without any lookup.
Result<objects::CopyRequest> parse_copy(const Request& request) {
  objects::CopyRequest copy{.key = request.key, .cause = cause_of(request, metadata::Cause::Kind::copy)};
  auto keep_attributes = keeps_source(request, "x-amz-metadata-directive", "metadata");
  if (!keep_attributes) return std::move(keep_attributes).error();
  copy.keep_attributes = *keep_attributes;
  auto keep_tags = keeps_source(request, "x-amz-tagging-directive", "tagging");
  if (!keep_tags) return std::move(keep_tags).error();
  copy.keep_tags = *keep_tags;
  auto algorithm = asked_algorithm(request);
  if (!algorithm) return std::move(algorithm).error();
  copy.algorithm = *algorithm;
  auto conditions = write_conditions(request);
  if (!conditions) return std::move(conditions).error();
  copy.conditions = *std::move(conditions);
  auto attributes = request_attributes(request);
  if (!attributes) return std::move(attributes).error();
  copy.attributes = *std::move(attributes);
  TRY(read_encryption(request, copy.attributes.encryption, copy.customer_key));
  TRY_LET(copy.source.customer_key, source_customer_key_of(request));
  return copy;
}

/// A source that does not exist is left for the copy to report.
Task<> check_quota_of_copy(const Request& request, const objects::CopyRequest& copy) {
  const objects::CopySource& source = copy.source;
  const auto found = co_await find_version(request, source.bucket, source.key, source.version);
  if (found.code() == Errc::no_such_key || found.code() == Errc::no_such_version) co_return Unit{};
  if (!found) co_return found.error();
  metadata::Attributes attributes = copy.keep_attributes ? found->object.attributes : copy.attributes;
  attributes.tags = copy.keep_tags ? found->object.attributes.tags : copy.attributes.tags;
  attributes.acl = copy.attributes.acl;
  attributes.website_redirect = copy.attributes.website_redirect;
  CO_TRY(co_await check_metadata_quota(request, bytes_of(attributes)));
  co_return co_await check_quota(request, found->object.size_bytes);
}

}  // namespace

// CopyObject: by reference. The source's conditions are decided on the record that is copied.
Task<Reply> copy_object(Request& request) {
  CO_TRY_LET(auto source, copy_source_of(request));
  CO_TRY_LET(auto copy, parse_copy(request));
  CO_TRY(co_await check_self_copy(request, source, copy));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  if (has_lock(copy.attributes)) CO_TRY(co_await require_object_lock(request, bucket));
  CO_TRY(co_await set_owner_and_acl(request, copy.attributes));
  const auto source_bucket = co_await find_source_bucket(request, source);
  if (!source_bucket) co_return co_await copy_failure(request, source_bucket.error(), std::move(source));
  copy.bucket = bucket;
  CopiedVersion from;
  std::string source_key = std::move(copy.source.customer_key);
  copy.source = checked_source(request, source_bucket->id, source, from);
  copy.source.customer_key = std::move(source_key);
  if (has_quota(request)) CO_TRY(co_await check_quota_of_copy(request, copy));
  request.may_take_long = true;  // Where bytes are moved or read.
  const auto copied = co_await request.store->copy(std::move(copy));
  if (!copied) co_return co_await copy_failure(request, copied.error(), std::move(source));

  XmlWriter xml("CopyObjectResult");
  xml.plain("LastModified", iso8601(copied->committed.modified_ms));
  xml.etag(copied->committed.etag);
  write_checksum(xml, copied->checksum, copied->part_count, true);
  Reply reply = xml_reply(std::move(xml));
  reply.add("ETag", gateway::quoted(copied->committed.etag));  // As MinIO does. minio-js reads only this one.
  add_object_version(reply, request, copied->committed.version);
  add_encryption_headers(reply, request, copied->encryption);
  add_source_version(reply, source, from);
  if (may_have_rules(request, bucket)) {
    const ExpiringObject object{.size_bytes = from.size_bytes, .modified_ms = copied->committed.modified_ms};
    co_await add_expiration(request, bucket, object, reply);
  }
  co_return reply;
}

}  // namespace firn::gateway
