#include <algorithm>
#include <span>
#include <vector>

#include "firn/base/time_formats.h"
#include "firn/identity/principal.h"
#include "firn/metadata/versions.h"
#include "firn/objects/store.h"
#include "s3/access/accounts.h"
#include "s3/bucket_region.h"
#include "s3/checksum_headers.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/list_query.h"
#include "s3/list_token.h"
#include "s3/listed_metadata.h"
#include "s3/minio/dialect.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/request_access.h"
#include "s3/request_checks.h"
#include "s3/version_ids.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// Bytes an entry takes besides its key, measured on listings with owners: the document grows without moving.
constexpr std::size_t kEntryBytes = 480;

std::string query_parameter(const Request& request, std::string_view name) {
  const std::string* value = request.query.find(name);
  return value ? *value : std::string();
}

struct Listing {
  metadata::ListPage page;
  std::string region;
};

/// Vended credentials and grants may name their folder without its slash. They see nothing beside it. Returns whether
/// it added the slash.
bool narrow_prefix(const Request& request, std::string& prefix) {
  const identity::Principal* const caller = request.identity.principal.get();
  const bool names_table = caller != nullptr && caller->session.table && prefix + '/' == caller->session.table->prefix;
  if (!names_table && !request.access->is_limited_to_folder()) return false;
  prefix += '/';
  return true;
}

/// Replaces the contents of the folder `name` by the folder itself.
template <class Page>
void collapse_to_folder(Page& page, const std::string& name) {
  if (page.entries.empty() && page.common_prefixes.empty()) return;
  page = {};
  page.common_prefixes.push_back(name + '/');
}

/// Fetches one page, without a query if no keys are wanted. Includes the delimiter, which even an empty page reports.
Task<Listing> find_page(Request& request, const ListParameters& parameters, std::string start_after) {
  CO_TRY_LET(const auto bucket, *request.found_bucket);
  Listing listing{.page = {}, .region = std::string(bucket_region(bucket, request.region))};
  if (parameters.max_keys == 0) co_return listing;
  metadata::ListQuery query{.bucket = bucket.id,
                            .prefix = parameters.prefix,
                            .delimiter = parameters.delimiter,
                            .start_after = std::move(start_after),
                            .max_keys = parameters.max_keys,
                            .token = request.access->buckets().read_token()};
  const bool shows_folder = narrow_prefix(request, query.prefix) && query.delimiter == "/";
  if (shows_folder && query.start_after >= query.prefix) co_return listing;
  CO_TRY_LET(listing.page, co_await request.store->list(std::move(query)));
  if (shows_folder) collapse_to_folder(listing.page, parameters.prefix);
  co_return listing;
}

void reserve_for(XmlWriter& xml, const metadata::ListPage& page) {
  std::size_t bytes = 1024;
  for (const auto& entry : page.entries) bytes += kEntryBytes + entry.key.size();
  for (const auto& prefix : page.common_prefixes) bytes += 64 + prefix.size();
  xml.reserve(bytes);
}

void write_restore_status(XmlWriter& xml, const metadata::ListEntry& entry) {
  if (!entry.restoring && entry.restored_until_ms == 0) return;
  xml.open("RestoreStatus");
  xml.boolean("IsRestoreInProgress", entry.restoring);
  if (!entry.restoring) xml.plain("RestoreExpiryDate", iso8601(entry.restored_until_ms));
  xml.close("RestoreStatus");
}

/// Writes the fields after an entry's key, for all three listings. Flattened, so that its tags are constants.
[[gnu::flatten]] void write_entry(XmlWriter& xml, const metadata::ListEntry& entry, const ListParameters& parameters,
                                  const ListedOwners* owners) {
  xml.plain("LastModified", iso8601(entry.modified_ms));
  xml.etag(entry.etag);
  if (entry.checksum_algorithm != ChecksumAlgorithm::none) {
    xml.plain("ChecksumAlgorithm", name_of(entry.checksum_algorithm));
    xml.plain("ChecksumType", name_of(entry.checksum_type));
  }
  xml.number("Size", entry.size_bytes);
  if (owners != nullptr) owners->write(xml, entry.owner);
  if (entry.tier.empty()) {
    xml.plain("StorageClass", shown_storage_class(entry.storage_class));
    return;
  }
  xml.element("StorageClass", storage_class_of_tier(entry.tier));
  if (parameters.with_restore_status) write_restore_status(xml, entry);
}

void write_version(XmlWriter& xml, const metadata::VersionEntry& entry, const ListParameters& parameters,
                   const ListedOwners& owners, std::string_view extra_xml) {
  const std::string_view tag = entry.delete_marker ? "DeleteMarker" : "Version";
  xml.open(tag);
  xml.element("Key", parameters.shown(entry.object.key));
  xml.plain("VersionId", metadata::to_string(entry.version));
  xml.boolean("IsLatest", entry.latest);
  if (entry.delete_marker) {
    xml.plain("LastModified", iso8601(entry.object.modified_ms));
    owners.write(xml, entry.object.owner);
  } else {
    write_entry(xml, entry.object, parameters, &owners);
    xml.raw(extra_xml);
  }
  xml.close(tag);
}

void write_contents(XmlWriter& xml, const metadata::ListPage& page, const ListParameters& parameters,
                    const ListedOwners* owners, std::span<const std::string> extra_xml = {}) {
  for (std::size_t i = 0; i < page.entries.size(); ++i) {
    const metadata::ListEntry& entry = page.entries[i];
    xml.open("Contents");
    if (parameters.url_encoded) {
      xml.plain("Key", url_encode_listing(entry.key));
    } else {
      xml.element("Key", entry.key);
    }
    write_entry(xml, entry, parameters, owners);
    if (!extra_xml.empty()) xml.raw(extra_xml[i]);
    xml.close("Contents");
  }
}

void write_common_prefixes(XmlWriter& xml, const std::vector<std::string>& prefixes, const ListParameters& parameters) {
  for (const auto& prefix : prefixes) {
    xml.open("CommonPrefixes");
    xml.element("Prefix", parameters.shown(prefix));
    xml.close("CommonPrefixes");
  }
}

}  // namespace

Result<> validate_list_objects(const Request& request) {
  if (auto parameters = list_parameters(request, "max-keys"); !parameters) return std::move(parameters).error();
  return Unit{};
}

Result<> validate_list_objects_v2(const Request& request) {
  if (const std::string type = query_parameter(request, "list-type"); type != "2") {
    return invalid_argument("Invalid List Type specified in Request", "list-type", type);
  }
  if (auto common = validate_list_objects(request); !common) return common;
  const std::string token = query_parameter(request, "continuation-token");
  if (token.empty()) return Unit{};
  if (auto key = decode_list_token(token); !key) return std::move(key).error();
  return Unit{};
}

Result<> validate_list_object_versions(const Request& request) {
  if (auto common = validate_list_objects(request); !common) return common;
  const std::string version_marker = query_parameter(request, "version-id-marker");
  if (query_parameter(request, "key-marker").empty() && !version_marker.empty()) {
    return invalid_argument("A version-id marker cannot be specified without a key marker.", "version-id-marker",
                            version_marker);
  }
  if (auto version = parse_asked_version(version_marker); !version) return std::move(version).error();
  return Unit{};
}

// ListObjects: pages by key; NextMarker only with a delimiter, as S3 documents it. MinIO always sends it.
Task<Reply> list_objects(Request& request) {
  CO_TRY_LET(const auto parameters, list_parameters(request, "max-keys"));
  const std::string marker = query_parameter(request, "marker");
  CO_TRY_LET(const Listing listing, co_await find_page(request, parameters, marker));
  const metadata::ListPage& page = listing.page;
  CO_TRY_LET(const auto owners, co_await ListedOwners::load(request));

  XmlWriter xml("ListBucketResult");
  reserve_for(xml, page);
  xml.element("Name", request.bucket);
  xml.element("Prefix", parameters.shown(parameters.prefix));
  xml.element("Marker", parameters.shown(marker));
  const bool names_next = !parameters.delimiter.empty() || has_minio_dialect(request);
  if (page.truncated && names_next) xml.element("NextMarker", parameters.shown(page.next));
  xml.number("MaxKeys", parameters.max_keys);
  if (!parameters.delimiter.empty()) xml.element("Delimiter", parameters.shown(parameters.delimiter));
  xml.boolean("IsTruncated", page.truncated);
  if (parameters.url_encoded) xml.element("EncodingType", "url");
  write_contents(xml, page, parameters, &owners);
  write_common_prefixes(xml, page.common_prefixes, parameters);
  co_return listing_reply(std::move(xml), listing.region);
}

// ListObjectsV2: pages by an opaque token; owners only when asked for.
Task<Reply> list_objects_v2(Request& request) {
  CO_TRY_LET(const auto parameters, list_parameters(request, "max-keys"));
  const std::string start_after = query_parameter(request, "start-after");
  const std::string* token = request.query.find("continuation-token");
  std::string from = start_after;
  if (token && !token->empty()) {
    CO_TRY_LET(from, decode_list_token(*token));
  }
  CO_TRY_LET(const Listing listing, co_await find_page(request, parameters, std::move(from)));
  const metadata::ListPage& page = listing.page;
  CO_TRY_LET(const auto owners, co_await ListedOwners::load(request));

  XmlWriter xml("ListBucketResult");
  reserve_for(xml, page);
  xml.element("Name", request.bucket);
  xml.element("Prefix", parameters.shown(parameters.prefix));
  if (token) xml.element("ContinuationToken", *token);
  if (page.truncated) xml.plain("NextContinuationToken", encode_list_token(page.next));
  if (!start_after.empty()) xml.element("StartAfter", parameters.shown(start_after));
  xml.number("KeyCount", page.entries.size() + page.common_prefixes.size());
  xml.number("MaxKeys", parameters.max_keys);
  if (!parameters.delimiter.empty()) xml.element("Delimiter", parameters.shown(parameters.delimiter));
  xml.boolean("IsTruncated", page.truncated);
  if (parameters.url_encoded) xml.element("EncodingType", "url");
  const bool with_owner = boost::beast::iequals(query_parameter(request, "fetch-owner"), "true");
  std::vector<std::string> extra_xml(lists_metadata(request) ? page.entries.size() : 0);
  for (std::size_t i = 0; i < extra_xml.size(); ++i) {
    CO_TRY_LET(extra_xml[i], co_await listed_metadata(request, page.entries[i], std::nullopt));
  }
  write_contents(xml, page, parameters, with_owner ? &owners : nullptr, extra_xml);
  write_common_prefixes(xml, page.common_prefixes, parameters);
  co_return listing_reply(std::move(xml), listing.region);
}

// ListObjectVersions. In a bucket that was never versioned, each object is the version "null".
Task<Reply> list_object_versions(Request& request) {
  CO_TRY_LET(const auto parameters, list_parameters(request, "max-keys"));
  const std::string version_marker = query_parameter(request, "version-id-marker");
  CO_TRY_LET(const auto bucket, *request.found_bucket);
  metadata::ListVersions query{.bucket = bucket.id,
                               .prefix = parameters.prefix,
                               .delimiter = parameters.delimiter,
                               .key_marker = query_parameter(request, "key-marker"),
                               .max_keys = parameters.max_keys};
  CO_TRY_LET(query.version_marker, parse_asked_version(version_marker));
  const bool shows_folder = narrow_prefix(request, query.prefix) && query.delimiter == "/";
  metadata::VersionPage page;
  if (parameters.max_keys > 0 && (!shows_folder || query.key_marker < query.prefix)) {
    CO_TRY_LET(page, co_await request.store->metadata().read(query, request.access->buckets().read_token()));
  }
  if (shows_folder) collapse_to_folder(page, parameters.prefix);
  CO_TRY_LET(const auto owners, co_await ListedOwners::load(request));

  XmlWriter xml("ListVersionsResult");
  xml.reserve(1024 + page.entries.size() * (kEntryBytes + parameters.prefix.size()));
  xml.element("Name", request.bucket);
  xml.element("Prefix", parameters.shown(parameters.prefix));
  xml.element("KeyMarker", parameters.shown(query.key_marker));
  xml.element("VersionIdMarker", version_marker);
  if (page.truncated) {
    xml.element("NextKeyMarker", parameters.shown(page.next_key));
    xml.plain("NextVersionIdMarker", page.next_version ? metadata::to_string(*page.next_version) : std::string());
  }
  xml.number("MaxKeys", parameters.max_keys);
  if (!parameters.delimiter.empty()) xml.element("Delimiter", parameters.shown(parameters.delimiter));
  xml.boolean("IsTruncated", page.truncated);
  if (parameters.url_encoded) xml.element("EncodingType", "url");
  const bool with_metadata = lists_metadata(request);
  for (const auto& entry : page.entries) {
    std::string extra_xml;
    if (with_metadata && !entry.delete_marker) {
      CO_TRY_LET(extra_xml, co_await listed_metadata(request, entry.object, entry.version));
    }
    write_version(xml, entry, parameters, owners, extra_xml);
  }
  write_common_prefixes(xml, page.common_prefixes, parameters);
  co_return listing_reply(std::move(xml), std::string(bucket_region(bucket, request.region)));
}

}  // namespace firn::gateway
