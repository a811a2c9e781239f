#include <algorithm>
#include <cstdlib>

#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/metadata/dialect.h"
#include "firn/metadata/upload_id.h"
#include "firn/objects/encryption.h"
#include "firn/objects/names.h"
#include "firn/objects/opaque_etag.h"
#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/checksum_headers.h"
#include "s3/conditions.h"
#include "s3/encryption/sse_headers.h"
#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/minio/dialect.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/ranges.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/stored_parts.h"
#include "s3/upload_checksum.h"
#include "s3/upload_id.h"
#include "s3/version_ids.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// 10,000 parts with a number, a tag and a checksum take some 2 MB; S3's documents are indented at times.
constexpr std::size_t kPartListBytesMax = 8 << 20;
/// Clients abort twice, or abort a just completed upload. S3 reports success for hours, and NoSuchUpload later.
constexpr UnixMs kEndedKnownForMs = 24 * 3'600'000;

/// The checksum among a <Part>'s children; none if there is none.
Result<metadata::Checksum> part_checksum(const XmlElement& part) {
  for (const XmlElement& child : part.children()) {
    const ChecksumAlgorithm algorithm = algorithm_of_element(child.name());
    if (algorithm == ChecksumAlgorithm::none || child.text().empty()) continue;
    auto stated = parse_checksum_value(algorithm, child.text());
    if (!stated) return Errc::invalid_part;
    return metadata::Checksum{.algorithm = algorithm, .value = std::move(stated->value)};
  }
  return metadata::Checksum{};
}

Result<metadata::CompletedPart> parse_part(const XmlElement& element) {
  if (element.name() != "Part") return Errc::malformed_xml;
  const auto number = parse_decimal(element.child_text("PartNumber"));
  const auto etag = element.child("ETag");
  if (!number || !etag) return Errc::malformed_xml;
  if (*number == 0 || *number > objects::kPartNumberMax) {
    return client_error(Errc::invalid_argument, "Part number must be an integer between 1 and 10000, inclusive");
  }
  auto checksum = part_checksum(element);
  if (!checksum) return std::move(checksum).error();
  return metadata::CompletedPart{.number = static_cast<std::uint32_t>(*number),
                                 .etag = std::string(objects::stored_part_etag(unquoted(etag->text()))),
                                 .checksum = *std::move(checksum)};
}

/// The parts a client lists. Errc::malformed_xml for none or too many, invalid_part_order.
Result<std::vector<metadata::CompletedPart>> parse_parts(const Request& request, std::string_view document) {
  auto xml = XmlDocument::parse(document);
  if (!xml) return std::move(xml).error();
  if (xml->root().name() != "CompleteMultipartUpload" && !has_minio_dialect(request)) return Errc::malformed_xml;
  const auto elements = xml->root().children();
  if (elements.empty() || elements.size() > objects::kPartNumberMax) return Errc::malformed_xml;
  std::vector<metadata::CompletedPart> parts;
  parts.reserve(elements.size());
  for (const XmlElement& element : elements) {
    auto part = parse_part(element);
    if (!part) return std::move(part).error();
    if (!parts.empty() && part->number <= parts.back().number) return Errc::invalid_part_order;
    parts.push_back(*std::move(part));
  }
  return parts;
}

/// The size of the whole that the client states.
Result<> add_size(const Request& request, metadata::CompleteUpload& complete) {
  const std::string_view size = request.header("x-amz-mp-object-size");
  if (size.empty()) return Unit{};
  complete.expected_size = parse_decimal(size);
  if (complete.expected_size) return Unit{};
  return client_error(Errc::invalid_argument, "Value for x-amz-mp-object-size header is invalid.");
}

/// Checks that apply only to an open upload. A completed upload returns its original result.
Result<> check_upload(const Request& request, const metadata::Upload& upload,
                      const metadata::CompleteUpload& complete) {
  const std::string_view type = request.header("x-amz-checksum-type");
  if (!type.empty()) {
    auto parsed = parse_checksum_type(type);
    if (!parsed) return std::move(parsed).error();
    if (*parsed != upload.checksum_type) {
      return client_error(Errc::invalid_request,
                          "The upload was created using the " + std::string(name_of(upload.checksum_type)) +
                              " checksum mode. The complete request must use the same checksum mode.");
    }
  }
  if (!upload.checksum_asked || upload.checksum_type != ChecksumType::composite) return Unit{};
  for (const auto& part : complete.parts) {
    if (!part.checksum.value.empty()) continue;
    const std::string name(name_of(upload.checksum_algorithm));
    return client_error(Errc::invalid_request, "The upload was created using a " + name +
                                                   " checksum. The complete request must include the checksum for each "
                                                   "part. It was missing for part " +
                                                   std::to_string(part.number) + " in the request.");
  }
  return Unit{};
}

/// As on AWS, the completion of an SSE-C upload needs the key only if the upload named a checksum algorithm.
Result<> check_key_of_completion(const Request& request, const metadata::Upload& upload) {
  TRY_LET(const std::string key, customer_key_of(request));
  if (key.empty() && !upload.checksum_asked) return Unit{};
  return objects::check_customer_key_of_upload(upload.attributes.encryption, key);
}

Task<> check_quota_of_parts(const Request& request, const metadata::CompleteUpload& complete) {
  constexpr std::uint32_t kPageParts = 1000;
  std::uint64_t size_bytes = 0;
  for (std::uint32_t marker = 0;;) {
    const auto page =
        co_await metadata_of(request).list_parts(complete.bucket, complete.key, complete.upload, marker, kPageParts);
    if (page.code() == Errc::no_such_upload) co_return Unit{};  // Completed or aborted meanwhile: apply knows which.
    if (!page) co_return page.error();
    for (const metadata::Part& part : page->parts) {
      if (std::ranges::binary_search(complete.parts, part.number, {}, &metadata::CompletedPart::number)) {
        size_bytes += part.size_bytes;
      }
    }
    if (!page->truncated) co_return co_await check_quota(request, size_bytes, objects::QuotaLedger::Write::completion);
    marker = page->next_part_number_marker;
  }
}

/// Adds the part that an InvalidPart or EntityTooSmall is about. Apply names it in the detail, as "part N".
Task<Reply> part_failure(const Request& request, const metadata::CompleteUpload& complete, Error failure) {
  constexpr std::string_view kPrefix = "part ";
  constexpr std::uint64_t kPartBytesMin = 5 << 20;
  if (!failure.detail.starts_with(kPrefix)) co_return failure;
  const auto number = parse_decimal(std::string_view(failure.detail).substr(kPrefix.size()));
  const auto part = std::ranges::find_if(complete.parts, [number](const auto& each) { return each.number == number; });
  if (part == complete.parts.end()) co_return failure;
  std::vector<ErrorElement> elements;
  elements.push_back({"PartNumber", std::to_string(part->number)});
  elements.push_back({"ETag", objects::shown_etag(part->etag)});
  if (failure.code == Errc::invalid_part) {
    elements.push_back({"UploadId", to_string(complete.upload)});
  } else {
    elements.push_back({"MinSizeAllowed", std::to_string(kPartBytesMin)});
    const auto page =
        co_await request.store->list_parts(complete.bucket, complete.key, complete.upload, part->number - 1, 1);
    if (page && !page->parts.empty()) elements.push_back({"ProposedSize", std::to_string(page->parts[0].size_bytes)});
  }
  co_return error_reply(failure, request, elements);
}

Error wrong_initiated_time(std::string_view header) {
  return with_elements(error(Errc::precondition_failed), {{"Condition", std::string(header)}});
}

/// x-amz-if-match-initiated-time. An upload's time never changes, so checking it before the abort is exact.
Task<> check_initiated_time(const Request& request, BucketId bucket, Uuid id) {
  constexpr std::string_view kHeader = "x-amz-if-match-initiated-time";
  if (!request.has_header(kHeader)) co_return Unit{};
  const auto time = parse_date(request.header(kHeader));
  if (!time) co_return invalid_argument("The initiated time is not a date.", kHeader, request.header(kHeader));
  const auto upload = co_await metadata_of(request).find_upload(bucket, request.key, id);
  if (upload.code() == Errc::no_such_upload) co_return Unit{};
  if (!upload) co_return upload.error();
  if (to_whole_seconds(upload->initiated_ms) == to_whole_seconds(*time)) co_return Unit{};
  co_return wrong_initiated_time(kHeader);
}

std::string location_of(const Request& request) {
  std::string path(request.raw_path);
  if (has_minio_dialect(request) && request.key.find("//") == std::string::npos)
    path = metadata::with_single_slashes(path);
  return (request.tls ? "https://" : "http://") + request.host + path;
}

/// Uploads are stored by key, so this searches the bucket's first 10,000.
Task<bool> is_open_upload(objects::Store& store, BucketId bucket, Uuid id) {
  constexpr int kPagesMax = 10;
  metadata::UploadQuery query{.bucket = bucket};
  for (int pages = 0; pages < kPagesMax; ++pages) {
    CO_TRY_LET(const metadata::UploadPage page, co_await store.list_uploads(query));
    if (std::ranges::count(page.uploads, id, &metadata::Upload::id) != 0) co_return true;
    if (!page.truncated) break;
    query.key_marker = page.next_key_marker;
    query.upload_id_marker = page.next_upload_id_marker;
  }
  co_return false;
}

}  // namespace

// CompleteMultipartUpload. Apply checks the ETags, sizes and order against the current parts. A retry of a successful
// completion gets the same response.
Task<Reply> complete_multipart_upload(Request& request) {
  metadata::CompleteUpload complete{.key = request.key, .cause = cause_of(request)};
  CO_TRY_LET(complete.upload, upload_id(request));
  CO_TRY_LET(complete.conditions, write_conditions(request));
  CO_TRY(add_size(request, complete));
  CO_TRY_LET(auto whole, checksum_header(request));  // Here it is the object's, not the document's.
  CO_TRY_LET(const Document document, co_await read_plain_document(request, kPartListBytesMax));
  CO_TRY_LET(complete.parts, parse_parts(request, document.text));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  complete.bucket = bucket;
  const auto upload = co_await metadata_of(request).find_upload(bucket, request.key, complete.upload);
  if (!upload && upload.code() != Errc::no_such_upload) co_return upload.error();
  if (upload) {
    CO_TRY(check_key_of_completion(request, *upload));
    CO_TRY(check_upload(request, *upload, complete));
    if (has_quota(request)) CO_TRY(co_await check_quota_of_parts(request, complete));
    CO_TRY(co_await check_object_checksum(request, *upload, std::move(whole), complete));
    const auto stored = co_await check_parts_are_stored(request, *upload, complete);
    if (!stored) co_return co_await part_failure(request, complete, stored.error());
  }
  const auto completed = co_await request.store->complete_upload(complete);
  if (completed.code() == Errc::invalid_part || completed.code() == Errc::entity_too_small) {
    co_return co_await part_failure(request, complete, completed.error());
  }
  if (!completed) co_return completed.error();

  XmlWriter xml("CompleteMultipartUploadResult");
  xml.element("Location", location_of(request));
  xml.element("Bucket", request.bucket);
  xml.element("Key", legible_in_xml(request.key));
  xml.etag(completed->committed.etag);
  write_checksum(xml, completed->checksum, complete.parts.size(), true);
  Reply reply = xml_reply(std::move(xml));
  reply.add("ETag", gateway::quoted(completed->committed.etag));  // As MinIO does.
  add_version_id(reply, completed->committed.version);
  add_encryption_headers(reply, request, completed->encryption);
  if (may_have_rules(request, bucket)) {
    ExpiringObject object{.size_bytes = completed->size_bytes, .modified_ms = completed->committed.modified_ms};
    if (upload) object.tags = &upload->attributes.tags;
    co_await add_expiration(request, bucket, object, reply);
  }
  co_return reply;
}

// AbortMultipartUpload.
Task<Reply> abort_multipart_upload(Request& request) {
  // MinIO accepts any id. An application may still hold one of MinIO's own.
  if (has_minio_dialect(request) && upload_id(request).code() == Errc::no_such_upload) co_return Reply{.status = 204};
  CO_TRY_LET(const Uuid id, upload_id(request));
  CO_TRY(reject_conditions(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY(co_await check_initiated_time(request, bucket, id));
  const auto aborted = co_await request.store->abort_upload(bucket, request.key, id);
  const bool is_recent = std::abs(request.received_ms - metadata::began_ms(id)) < kEndedKnownForMs;
  if (aborted.code() != Errc::no_such_upload || !is_recent) CO_TRY(aborted);
  if (!aborted) {
    CO_TRY_LET(const bool has_other_key, co_await is_open_upload(*request.store, bucket, id));
    if (has_other_key) co_return aborted.error();
  }
  co_return Reply{.status = 204};
}

}  // namespace firn::gateway
