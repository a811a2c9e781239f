
#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/objects/opaque_etag.h"
#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/checksum_headers.h"
#include "s3/conditions.h"
#include "s3/copy_source.h"
#include "s3/encryption/sse_headers.h"
#include "s3/handlers.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/ranges.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/upload_id.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// A part's own checksum must be of the algorithm the upload was made with. An upload that named none takes any: it is
/// verified, and the upload's CRC64NVME kept.
Result<> check_algorithm(const metadata::Upload& upload, const objects::Integrity& integrity) {
  if (!upload.checksum_asked || integrity.stated == ChecksumAlgorithm::none) return Unit{};
  if (integrity.stated == upload.checksum_algorithm) return Unit{};
  const auto lower = [](ChecksumAlgorithm algorithm) { return lower_case(name_of(algorithm)); };
  return client_error(Errc::invalid_request,
                      "Checksum Type mismatch occurred, expected checksum Type: " + lower(upload.checksum_algorithm) +
                          ", actual checksum Type: " + lower(integrity.stated));
}

/// A part cannot ask for encryption that its upload does not have. Ignoring the header would store plaintext.
Result<> check_encryption(const Request& request, const metadata::Upload& upload) {
  if (upload.attributes.encryption.is_on()) return Unit{};
  metadata::Encryption asked;
  std::string customer_key;
  TRY(read_encryption(request, asked, customer_key));
  if (!asked.is_on()) return Unit{};
  return client_error(Errc::invalid_request,
                      "The upload was created without encryption, so its parts cannot have any.");
}

/// A part's checksum is its own, whatever the object's will be of.
void write_part_checksum(XmlWriter& xml, const metadata::Part& part) {
  write_checksum(xml, {.algorithm = part.checksum.algorithm, .value = part.checksum.value}, 0, false);
}

/// A source or a range that does not exist is left for the copy to report.
Task<> check_quota_of_part(const Request& request, const objects::PartCopyRequest& copy) {
  const objects::CopySource& source = copy.source;
  const auto found = co_await find_version(request, source.bucket, source.key, source.version);
  if (found.code() == Errc::no_such_key || found.code() == Errc::no_such_version) co_return Unit{};
  if (!found) co_return found.error();
  const ByteRange whole{0, found->object.size_bytes};
  const ByteRange range = copy.range ? copy.range(found->object).value_or({}) : whole;
  co_return co_await check_quota(request, range.length, objects::QuotaLedger::Write::part);
}

}  // namespace

// UploadPart. The encryption is the upload's: only a customer key is read from the request.
Task<Reply> upload_part(Request& request) {
  CO_TRY_LET(const std::uint32_t number, part_number(request));
  CO_TRY_LET(const Uuid id, upload_id(request));
  CO_TRY_LET(const std::uint64_t length, checked_length(request));
  CO_TRY_LET(std::string customer_key, customer_key_of(request));
  CO_TRY_LET(auto integrity, stated_integrity(request, ChecksumAlgorithm::none));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(auto upload, co_await metadata_of(request).find_upload(bucket, request.key, id));
  CO_TRY(check_algorithm(upload, integrity));
  CO_TRY(check_encryption(request, upload));
  CO_TRY(co_await check_current_object(request, bucket));
  CO_TRY(co_await check_quota(request, length, objects::QuotaLedger::Write::part));
  Reply reply;
  add_encryption_headers(reply, request, upload.attributes.encryption);
  integrity.kept = upload.checksum_algorithm;
  const bool upload_has_algorithm = upload.checksum_asked;

  HttpBodySource source(*request.body, length, integrity.stated);
  objects::PartRequest put{.bucket = bucket, .key = request.key, .upload = std::move(upload), .number = number};
  put.integrity = integrity;
  put.customer_key = std::move(customer_key);
  CO_TRY_LET(const auto part, co_await request.store->put_part(std::move(put), source));
  reply.add("ETag", gateway::quoted(objects::shown_etag(part.etag)));
  if (upload_has_algorithm) {
    reply.add(checksum_header_name(part.checksum.algorithm), to_base64(part.checksum.value));
  } else if (integrity.stated != ChecksumAlgorithm::none) {
    // The checksum that was sent and verified. The part's stored CRC64NVME is internal.
    CO_TRY_LET(const std::string trailing, source.trailing_checksum());
    reply.add(checksum_header_name(integrity.stated), to_base64(trailing.empty() ? integrity.checksum : trailing));
  }
  co_return reply;
}

// UploadPartCopy: a part by reference to another object, or to a range of it.
Task<Reply> upload_part_copy(Request& request) {
  CO_TRY_LET(const std::uint32_t number, part_number(request));
  CO_TRY_LET(const Uuid id, upload_id(request));
  CO_TRY_LET(auto source, copy_source_of(request));
  CO_TRY_LET(std::string customer_key, customer_key_of(request));
  CO_TRY_LET(std::string source_key, source_customer_key_of(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(auto upload, co_await metadata_of(request).find_upload(bucket, request.key, id));
  CO_TRY(check_encryption(request, upload));
  CO_TRY(co_await check_current_object(request, bucket));
  const bool upload_has_algorithm = upload.checksum_asked;
  const metadata::Encryption encryption = upload.attributes.encryption;
  const auto source_bucket = co_await find_source_bucket(request, source);
  if (!source_bucket) co_return co_await copy_failure(request, source_bucket.error(), std::move(source));

  objects::PartCopyRequest copy{.bucket = bucket, .key = request.key, .upload = std::move(upload), .number = number};
  CopiedVersion from;
  copy.source = checked_source(request, source_bucket->id, source, from);
  copy.source.customer_key = std::move(source_key);
  copy.customer_key = std::move(customer_key);
  if (request.has_header("x-amz-copy-source-range")) {
    copy.range = [range = request.header("x-amz-copy-source-range")](const metadata::Object& object) {
      return resolve_copy_range(range, object.size_bytes);
    };
  }
  if (has_quota(request)) CO_TRY(co_await check_quota_of_part(request, copy));
  request.may_take_long = true;  // Where bytes are moved or read.
  const auto part = co_await request.store->copy_part(std::move(copy));
  if (!part) co_return co_await copy_failure(request, part.error(), std::move(source));

  XmlWriter xml("CopyPartResult");
  xml.plain("LastModified", iso8601(part->modified_ms));
  xml.etag(objects::shown_etag(part->etag));
  if (upload_has_algorithm) write_part_checksum(xml, *part);
  Reply reply = xml_reply(std::move(xml));
  add_encryption_headers(reply, request, encryption);
  add_source_version(reply, source, from);
  co_return reply;
}

}  // namespace firn::gateway
