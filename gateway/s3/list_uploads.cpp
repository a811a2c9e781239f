#include "firn/base/time_formats.h"
#include "firn/objects/opaque_etag.h"
#include "firn/objects/store.h"
#include "s3/access/accounts.h"
#include "s3/authorization.h"
#include "s3/bucket_region.h"
#include "s3/checksum_headers.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/list_query.h"
#include "s3/minio/dialect.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/ranges.h"
#include "s3/request_reads.h"
#include "s3/upload_id.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

constexpr std::uint32_t kListedPartsMax = 1000;
/// MinIO lists all parts at once. A client that relies on that would complete its upload without the rest.
constexpr std::uint32_t kMinioListedPartsMax = 10'000;

/// Reports only a checksum that the client requested. Firn's default is omitted, since a copied part may not have it.
void write_asked_checksum(XmlWriter& xml, const metadata::Upload& upload) {
  if (!upload.checksum_asked) return;
  xml.plain("ChecksumAlgorithm", name_of(upload.checksum_algorithm));
  xml.plain("ChecksumType", name_of(upload.checksum_type));
}

void write_upload(XmlWriter& xml, const metadata::Upload& upload, const ListedOwners& owners,
                  const ListParameters& parameters) {
  xml.open("Upload");
  xml.element("Key", parameters.shown(upload.key));
  xml.plain("UploadId", to_string(upload.id));
  owners.write(xml, upload.attributes.owner, "Initiator");
  owners.write(xml, upload.attributes.owner);
  xml.plain("StorageClass", shown_storage_class(upload.attributes.storage_class));
  xml.plain("Initiated", iso8601(upload.initiated_ms));
  write_asked_checksum(xml, upload);
  xml.close("Upload");
}

/// AWS sends both markers on every page. On the last page they name its last upload, or are empty.
void write_next_markers(XmlWriter& xml, const metadata::UploadPage& page, const ListParameters& parameters) {
  std::string key;
  std::optional<Uuid> id;
  if (page.truncated) {
    key = page.next_key_marker;
    id = page.next_upload_id_marker;
  } else if (!page.uploads.empty()) {
    key = page.uploads.back().key;
    id = page.uploads.back().id;
  }
  xml.element("NextKeyMarker", parameters.shown(key));
  xml.element("NextUploadIdMarker", id ? to_string(*id) : std::string());
}

/// An upload-id-marker applies only with a key-marker. A malformed one sorts before all ids.
metadata::UploadQuery query_of(const Request& request, const ListParameters& parameters) {
  metadata::UploadQuery query{
      .prefix = parameters.prefix, .delimiter = parameters.delimiter, .max_uploads = parameters.max_keys};
  if (const auto* marker = request.query.find("key-marker")) query.key_marker = *marker;
  const auto* id = request.query.find("upload-id-marker");
  Uuid parsed;
  if (id && !query.key_marker.empty() && parse(*id, parsed)) query.upload_id_marker = parsed;
  return query;
}

}  // namespace

// ListMultipartUploads.
Task<Reply> list_multipart_uploads(Request& request) {
  CO_TRY_LET(const auto parameters, list_parameters(request, "max-uploads"));
  auto query = query_of(request, parameters);
  CO_TRY_LET(const auto bucket, *request.found_bucket);
  query.bucket = bucket.id;
  const std::string key_marker = query.key_marker;
  const auto id_marker = query.upload_id_marker;
  metadata::UploadPage page;
  if (parameters.max_keys > 0) {
    CO_TRY_LET(page, co_await metadata_of(request).list_uploads(std::move(query)));
  }
  CO_TRY_LET(const auto owners, co_await ListedOwners::load(request));

  XmlWriter xml("ListMultipartUploadsResult");
  xml.element("Bucket", request.bucket);
  xml.element("KeyMarker", parameters.shown(key_marker));
  xml.element("UploadIdMarker", id_marker ? to_string(*id_marker) : std::string());
  write_next_markers(xml, page, parameters);
  xml.element("Prefix", parameters.shown(parameters.prefix));
  if (!parameters.delimiter.empty()) xml.element("Delimiter", parameters.shown(parameters.delimiter));
  if (parameters.url_encoded) xml.element("EncodingType", "url");
  xml.number("MaxUploads", parameters.max_keys);
  xml.boolean("IsTruncated", page.truncated);
  for (const auto& upload : page.uploads) write_upload(xml, upload, owners, parameters);
  for (const auto& prefix : page.common_prefixes) {
    xml.open("CommonPrefixes");
    xml.element("Prefix", parameters.shown(prefix));
    xml.close("CommonPrefixes");
  }
  co_return listing_reply(std::move(xml), std::string(bucket_region(bucket, request.region)));
}

// ListParts.
Task<Reply> list_parts(Request& request) {
  CO_TRY_LET(const Uuid id, upload_id(request));
  const std::uint32_t most = has_minio_dialect(request) ? kMinioListedPartsMax : kListedPartsMax;
  CO_TRY_LET(const std::uint32_t max_parts, page_size(request, "max-parts", most));
  CO_TRY_LET(const auto parameters, list_parameters(request, "max-keys"));
  std::uint32_t marker = 0;
  if (const auto* text = request.query.find("part-number-marker"); text && !text->empty()) {
    const auto number = parse_decimal(*text);
    if (!number || *number > std::numeric_limits<std::int32_t>::max()) {
      co_return invalid_argument("Argument part-number-marker must be an integer between 0 and 2147483647",
                                 "part-number-marker", *text);
    }
    marker = static_cast<std::uint32_t>(*number);
  }
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto page, co_await metadata_of(request).list_parts(bucket, request.key, id, marker, max_parts));
  CO_TRY_LET(const auto owners, co_await ListedOwners::load(request));

  XmlWriter xml("ListPartsResult");
  xml.element("Bucket", request.bucket);
  xml.element("Key", parameters.shown(request.key));
  xml.plain("UploadId", to_string(id));
  owners.write(xml, page.upload.attributes.owner, "Initiator");
  owners.write(xml, page.upload.attributes.owner);
  xml.plain("StorageClass", shown_storage_class(page.upload.attributes.storage_class));
  xml.number("PartNumberMarker", marker);
  const std::uint32_t last_listed = page.parts.empty() ? 0 : page.parts.back().number;
  xml.number("NextPartNumberMarker", page.truncated ? page.next_part_number_marker : last_listed);
  xml.number("MaxParts", max_parts);
  xml.boolean("IsTruncated", page.truncated);
  write_asked_checksum(xml, page.upload);
  for (const auto& part : page.parts) {
    xml.open("Part");
    xml.number("PartNumber", part.number);
    xml.plain("LastModified", iso8601(part.modified_ms));
    xml.etag(objects::shown_etag(part.etag));
    xml.number("Size", part.size_bytes);
    if (page.upload.checksum_asked) {
      write_checksum(xml, {.algorithm = part.checksum.algorithm, .value = part.checksum.value}, 0, false);
    }
    xml.close("Part");
  }
  Reply reply = xml_reply(std::move(xml));
  if (may_have_rules(request, bucket)) co_await add_abort_date(request, bucket, page.upload.initiated_ms, reply);
  co_return reply;
}

}  // namespace firn::gateway
