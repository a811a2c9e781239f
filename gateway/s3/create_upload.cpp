#include "firn/objects/encryption.h"
#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/checksum_headers.h"
#include "s3/conditions.h"
#include "s3/encryption/sse_headers.h"
#include "s3/handlers.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/lock_headers.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/request_reads.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

Error unfit_type(ChecksumType type, ChecksumAlgorithm algorithm) {
  return client_error(Errc::invalid_request, "The " + std::string(name_of(type)) +
                                                 " checksum type cannot be used with the " +
                                                 std::string(name_of(algorithm)) + " checksum algorithm.");
}

/// Chooses the upload's checksum: the client's algorithm, or a full-object CRC64NVME.
Result<> choose_checksum(const Request& request, metadata::Upload& upload) {
  const std::string_view algorithm = request.header("x-amz-checksum-algorithm");
  const std::string_view type = request.header("x-amz-checksum-type");
  if (algorithm.empty()) {
    if (!type.empty()) {
      return client_error(Errc::invalid_request,
                          "The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.");
    }
    upload.checksum_algorithm = ChecksumAlgorithm::crc64nvme;
    return Unit{};
  }
  auto parsed = parse_checksum_algorithm(algorithm);
  if (!parsed) return std::move(parsed).error();
  upload.checksum_algorithm = *parsed;
  upload.checksum_asked = true;
  const bool whole_only = *parsed == ChecksumAlgorithm::crc64nvme;
  const bool hash = !metadata::is_crc(*parsed);
  upload.checksum_type = whole_only ? ChecksumType::full_object : ChecksumType::composite;
  if (!type.empty()) {
    auto asked = parse_checksum_type(type);
    if (!asked) return std::move(asked).error();
    upload.checksum_type = *asked;
  }
  // Hashes of parts can't be put together to one of the whole, and a CRC64NVME always can.
  if (hash && upload.checksum_type == ChecksumType::full_object) return unfit_type(upload.checksum_type, *parsed);
  if (whole_only && upload.checksum_type == ChecksumType::composite) return unfit_type(upload.checksum_type, *parsed);
  return Unit{};
}

}  // namespace

// CreateMultipartUpload.
Task<Reply> create_multipart_upload(Request& request) {
  metadata::Upload upload{.key = request.key};
  CO_TRY_LET(upload.attributes, request_attributes(request));
  std::string customer_key;
  CO_TRY(read_encryption(request, upload.attributes.encryption, customer_key));
  if (!customer_key.empty()) upload.attributes.encryption = objects::customer_encryption(customer_key);
  CO_TRY(choose_checksum(request, upload));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  if (has_lock(upload.attributes)) CO_TRY(co_await require_object_lock(request, bucket));
  CO_TRY(co_await set_owner_and_acl(request, upload.attributes));
  if (has_quota(request)) CO_TRY(co_await check_metadata_quota(request, bytes_of(upload.attributes)));
  CO_TRY(co_await check_current_object(request, bucket));  // minio-go sends the conditions of a PUT here.
  CO_TRY_LET(const auto created, co_await request.store->create_upload(bucket, std::move(upload), token_of(request)));

  XmlWriter xml("InitiateMultipartUploadResult");
  xml.element("Bucket", request.bucket);
  xml.element("Key", legible_in_xml(request.key));
  xml.plain("UploadId", to_string(created.id));
  Reply reply = xml_reply(std::move(xml));
  if (created.checksum_asked) {
    reply.add("x-amz-checksum-algorithm", std::string(name_of(created.checksum_algorithm)));
    reply.add("x-amz-checksum-type", std::string(name_of(created.checksum_type)));
  }
  add_encryption_headers(reply, request, created.attributes.encryption);
  if (may_have_rules(request, bucket)) co_await add_abort_date(request, bucket, created.initiated_ms, reply);
  co_return reply;
}

}  // namespace firn::gateway
