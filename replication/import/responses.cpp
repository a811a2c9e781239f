#include "firn/import/responses.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <pugixml.hpp>
#include <sstream>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/try.h"
#include "firn/gateway/documents.h"
#include "firn/objects/checksum_names.h"
#include "firn/objects/names.h"

namespace firn::importing {
namespace {

namespace documents = gateway::documents;

/// A page of 1,000 keys of 1 KiB each, all escaped, fits.
constexpr std::size_t kDocumentBytesMax = 8 << 20;
/// Bounds the memory of the tree: pugixml needs 64 bytes for an element of four.
constexpr std::ptrdiff_t kTagsMax = 400'000;
constexpr std::size_t kEntriesMax = 10'000;
constexpr std::size_t kRulesMax = 1'000;
/// S3's limit for a version id. Entity tags are much shorter.
constexpr std::size_t kIdBytesMax = 1024;
constexpr std::size_t kRegionBytesMax = 63;
/// S3's limit for the headers of a PutObject. Stores differ in how they count the 2 KiB of user metadata.
constexpr std::size_t kHeaderBytesMax = 8 << 10;
constexpr std::size_t kMd5Digits = 32;

/// pugixml expands no declared entities and does not recurse.
pugi::xml_node load(pugi::xml_document& document, std::string_view xml) {
  if (xml.size() > kDocumentBytesMax || std::ranges::count(xml, '<') > kTagsMax) return {};
  const unsigned options = pugi::parse_default | pugi::parse_ws_pcdata_single;
  if (!document.load_buffer(xml.data(), xml.size(), options, pugi::encoding_utf8)) return {};
  return document.document_element();
}

std::string_view text_of(pugi::xml_node node, const char* child) { return node.child_value(child); }

bool is_named(pugi::xml_node node, std::string_view name) { return node.name() == name; }

/// Stores that ignore `encoding-type=url` do not name it in the response.
std::optional<std::string> decode_key(std::string_view text, bool encoded) {
  if (!encoded) return std::string(text);
  return percent_decoded(text, PlusSign::space);
}

struct Row {
  SourceVersion version;
  bool latest = false;
};

std::optional<Row> parse_row(pugi::xml_node node) {
  SourceVersion version{.id = node.child_value("VersionId"), .delete_marker = is_named(node, "DeleteMarker")};
  if (version.id.empty() || is_named(node, "Contents")) version.id = "null";
  const auto modified_ms = documents::timestamp(text_of(node, "LastModified"));
  if (!modified_ms) return std::nullopt;
  version.modified_ms = *modified_ms;
  if (!version.delete_marker) {
    const auto size_bytes = parse_number(text_of(node, "Size"));
    if (!size_bytes) return std::nullopt;
    version.size_bytes = *size_bytes;
    version.etag = unquoted(text_of(node, "ETag"));
  }
  if (version.id.size() > kIdBytesMax || version.etag.size() > kIdBytesMax) return std::nullopt;
  return Row{std::move(version), text_of(node, "IsLatest") == "true"};
}

/// Some stores list all versions of a page before its delete markers. Only their times can then order the two.
std::vector<SourceVersion> newest_first(std::vector<Row> rows) {
  const auto differ = [](const Row& a, const Row& b) { return a.version.delete_marker != b.version.delete_marker; };
  const auto change = std::ranges::adjacent_find(rows, differ);
  if (change != rows.end() && std::adjacent_find(std::next(change), rows.end(), differ) == rows.end()) {
    std::vector<Row> merged;
    const auto middle = std::next(change);
    for (auto a = rows.begin(), b = middle; a != middle || b != rows.end();) {
      const bool second = a == middle || (b != rows.end() && !a->latest &&
                                          (b->latest || b->version.modified_ms > a->version.modified_ms));
      merged.push_back(std::move(second ? *b++ : *a++));
    }
    rows = std::move(merged);
  }
  std::vector<SourceVersion> versions;
  versions.reserve(rows.size());
  for (Row& row : rows) versions.push_back(std::move(row.version));
  return versions;
}

/// MinIO appends its own state to the key.
bool names_key(std::string_view marker, const std::string& key) {
  return marker.starts_with(key) &&
         (marker.size() == key.size() || marker.substr(key.size()).starts_with("[minio_cache:"));
}

/// Ceph 16 encodes the keys of a page, but not its NextKeyMarker. A marker names the page's last key.
std::string decode_marker(std::string_view text, bool encoded, const std::vector<ListedKey>& keys) {
  const auto is_listed = [&](std::string_view marker) {
    return std::ranges::any_of(keys, [&](const ListedKey& each) { return names_key(marker, each.key); });
  };
  std::string decoded = decode_key(text, encoded).value_or("");
  if (is_listed(text) && (!is_listed(decoded) || text > decoded)) return std::string(text);
  return decoded;
}

/// Sets `next`, and moves the key that may continue to the end. `last` is the last key of the document.
bool parse_continuation(pugi::xml_node root, bool encoded, const std::string& last, Listing& listing) {
  outbound::S3Marker& next = listing.next.emplace();
  if (!listing.has_versions) {
    next.token = text_of(root, "NextContinuationToken");
    listing.next_is_key = next.token.empty();
    if (listing.next_is_key) next.token = last;
    return !next.token.empty();
  }
  next = {decode_marker(text_of(root, "NextKeyMarker"), encoded, listing.keys),
          root.child_value("NextVersionIdMarker")};
  auto open = std::ranges::find(listing.keys, last, &ListedKey::key);
  for (auto each = listing.keys.begin(); each != listing.keys.end(); ++each) {
    if (names_key(next.token, each->key)) open = each;
  }
  if (open != listing.keys.end()) std::rotate(open, std::next(open), listing.keys.end());
  return !next.token.empty();
}

Error unstorable(const std::string& reason) { return client_error(Errc::invalid_request, reason); }

Result<> parse_lock(const outbound::Response& response, metadata::Attributes& attributes) {
  if (const std::string_view name = response.header("x-amz-object-lock-mode"); !name.empty()) {
    const auto mode = documents::retention_mode(name);
    const auto until_ms = documents::timestamp(response.header("x-amz-object-lock-retain-until-date"));
    if (!mode || !until_ms) return unstorable("its retention is malformed");
    attributes.retention = {*mode, *until_ms};
  }
  if (const std::string_view status = response.header("x-amz-object-lock-legal-hold"); !status.empty()) {
    const auto hold = documents::legal_hold(status);
    if (!hold) return unstorable("its legal hold is malformed");
    attributes.legal_hold = *hold;
  }
  return {};
}

metadata::Checksum parse_checksum(const outbound::Response& response) {
  for (std::size_t number = 1; number < objects::kChecksumNames.size(); ++number) {
    std::string name = "x-amz-checksum-";
    for (const char letter : objects::kChecksumNames[number]) name += static_cast<char>(letter | 0x20);
    const std::string_view text = response.header(name);
    const std::size_t dash = text.find('-');
    metadata::Checksum checksum{.algorithm = static_cast<metadata::ChecksumAlgorithm>(number)};
    if (dash != std::string_view::npos || response.header("x-amz-checksum-type") == "COMPOSITE") {
      checksum.type = metadata::ChecksumType::composite;
    }
    if (!from_base64(text.substr(0, dash), checksum.value)) continue;
    if (checksum.value.size() == metadata::checksum_bytes(checksum.algorithm)) return checksum;
  }
  return {};
}

/// Firn sends these values in its own responses.
Result<> check_servable(const metadata::Attributes& attributes) {
  std::string all = attributes.content_type + attributes.content_encoding + attributes.content_disposition +
                    attributes.content_language + attributes.cache_control + attributes.expires +
                    attributes.website_redirect + attributes.encryption.kms_key;
  for (const auto& [name, value] : attributes.user_metadata) all += name + value;
  if (all.size() > kHeaderBytesMax) return unstorable("its headers and user metadata exceed 8 KiB");
  if (std::ranges::any_of(all, [](unsigned char byte) { return (byte < ' ' && byte != '\t') || byte == 0x7f; })) {
    return unstorable("its headers or user metadata have a control character");
  }
  return {};
}

}  // namespace

std::string_view unquoted(std::string_view etag) {
  if (etag.size() < 2 || !etag.starts_with('"') || !etag.ends_with('"')) return etag;
  return etag.substr(1, etag.size() - 2);
}

std::optional<std::uint32_t> parts_of_etag(std::string_view etag) {
  std::string raw;
  if (etag.size() < kMd5Digits || !from_hex(etag.substr(0, kMd5Digits), raw)) return std::nullopt;
  etag.remove_prefix(kMd5Digits);
  if (etag.empty()) return 0;
  const auto parts = parse_number(etag.substr(1));
  if (!etag.starts_with('-') || !parts || etag[1] == '0' || *parts > objects::kPartNumberMax) return std::nullopt;
  return static_cast<std::uint32_t>(*parts);
}

std::optional<Listing> parse_listing(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load(document, xml);
  Listing listing{.has_versions = is_named(root, "ListVersionsResult")};
  const std::string_view truncated = text_of(root, "IsTruncated");
  if (!listing.has_versions && !is_named(root, "ListBucketResult")) return std::nullopt;
  if (truncated != "true" && truncated != "false") return std::nullopt;
  const bool encoded = text_of(root, "EncodingType") == "url";
  std::map<std::string, std::vector<Row>> keys;
  std::string last;
  std::size_t count = 0;
  for (const pugi::xml_node node : root.children()) {
    if (!is_named(node, "Contents") && !is_named(node, "Version") && !is_named(node, "DeleteMarker")) continue;
    last = decode_key(text_of(node, "Key"), encoded).value_or("");
    std::optional<Row> row = parse_row(node);
    if (last.empty() || !row || ++count > kEntriesMax) return std::nullopt;
    keys[last].push_back(*std::move(row));
  }
  for (auto& [key, rows] : keys) listing.keys.push_back({key, newest_first(std::move(rows))});
  if (truncated == "true" && !parse_continuation(root, encoded, last, listing)) return std::nullopt;
  return listing;
}

std::optional<BucketList> parse_bucket_list(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load(document, xml);
  if (!is_named(root, "ListAllMyBucketsResult")) return std::nullopt;
  BucketList list{.next = root.child_value("ContinuationToken")};
  for (const pugi::xml_node bucket : root.child("Buckets").children("Bucket")) {
    if (list.names.emplace_back(text_of(bucket, "Name")).empty()) return std::nullopt;
  }
  return list;
}

bool is_region_name(std::string_view name) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  return !name.empty() && name.size() <= kRegionBytesMax && name.find_first_not_of(kAllowed) == std::string_view::npos;
}

std::string parse_location(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load(document, xml);
  const std::string_view name = root.child_value();
  if (!is_named(root, "LocationConstraint") || !is_region_name(name) || name == "us-east-1") return {};
  if (name == "default") return {};                       // The zone group of a Ceph without regions.
  return std::string(name == "EU" ? "eu-west-1" : name);  // AWS's older name.
}

std::optional<SourceVersioning> parse_versioning(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load(document, xml);
  if (!is_named(root, "VersioningConfiguration")) return std::nullopt;
  SourceVersioning versioning{.has_extensions = text_of(root, "MfaDelete") == "Enabled" ||
                                                !root.child("ExcludedPrefixes").empty() ||
                                                text_of(root, "ExcludeFolders") == "true"};
  const std::string_view status = text_of(root, "Status");
  if (status == "Enabled") versioning.state = metadata::Versioning::State::enabled;
  if (status == "Suspended") versioning.state = metadata::Versioning::State::suspended;
  if (versioning.state == metadata::Versioning::State::off && !status.empty() && status != "Disabled" &&
      status != "Off")
    return std::nullopt;
  return versioning;
}

// All three forms are those of Ceph 16.
std::string in_aws_form(std::string text) {
  pugi::xml_document document;
  pugi::xml_node root = load(document, text);
  if (is_named(root, "BlockPublicAccessBlockConfiguration")) {
    root.set_name("PublicAccessBlockConfiguration");
  } else if (is_named(root, "ReplicationConfiguration") && root.child("Rule").empty()) {
    root.remove_children();
  } else if (is_named(root, "LifecycleConfiguration")) {
    for (const pugi::xml_node rule : root.children("Rule")) {
      pugi::xml_node filter = rule.child("Filter");
      if (filter.first_child() == filter.last_child() || !filter.child("And").empty()) continue;
      pugi::xml_node all = filter.append_child("And");
      while (filter.first_child() != all) all.append_move(filter.first_child());
    }
  } else {
    return text;
  }
  std::ostringstream written;
  root.print(written, "", pugi::format_raw);
  return std::move(written).str();
}

bool configures_something(std::string_view text) {
  pugi::xml_document document;
  const pugi::xml_node root = load(document, text);
  if (root.empty()) return text.find('"') != std::string_view::npos;  // A policy is JSON.
  return !root.find_child([](pugi::xml_node child) { return child.type() == pugi::node_element; }).empty();
}

bool is_listing(std::string_view xml) {
  pugi::xml_document document;
  return is_named(load(document, xml), "ListBucketResult");
}

bool shares_access(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load(document, xml);
  std::string_view owner = text_of(root.child("Owner"), "ID");
  for (const pugi::xml_node grant : root.child("AccessControlList").children("Grant")) {
    const pugi::xml_node grantee = grant.child("Grantee");
    const std::string_view id = text_of(grantee, "ID");
    if (owner.empty()) owner = id;  // Garage names no owner, and lists the caller alone.
    if (!grantee.child("URI").empty() || (!id.empty() && id != owner)) return true;
  }
  return false;
}

std::optional<std::vector<RuleDocument>> split_lifecycle(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load(document, xml);
  if (!std::string_view(root.name()).ends_with("LifecycleConfiguration")) return std::nullopt;
  std::vector<RuleDocument> rules;
  for (const pugi::xml_node rule : root.children("Rule")) {
    if (rules.size() == kRulesMax) return std::nullopt;
    std::ostringstream text;
    text << "<LifecycleConfiguration>";
    rule.print(text, "", pugi::format_raw);
    text << "</LifecycleConfiguration>";
    rules.push_back({rule.child_value("ID"), std::move(text).str()});
  }
  return rules;
}

Result<ObjectHeaders> parse_object_headers(const outbound::Response& response) {
  constexpr std::string_view kUserPrefix = "x-amz-meta-";
  ObjectHeaders headers{.checksum = parse_checksum(response),
                        .has_tags = parse_number(response.header("x-amz-tagging-count")).value_or(0) > 0};
  metadata::Attributes& attributes = headers.attributes;
  attributes.content_type = response.header("content-type");
  attributes.content_encoding = response.header("content-encoding");
  attributes.content_disposition = response.header("content-disposition");
  attributes.content_language = response.header("content-language");
  attributes.cache_control = response.header("cache-control");
  attributes.expires = response.header("expires");
  attributes.website_redirect = response.header("x-amz-website-redirect-location");
  attributes.storage_class = documents::storage_class(response.header("x-amz-storage-class"));
  for (const auto& [name, value] : response.headers) {
    if (name.starts_with(kUserPrefix)) attributes.user_metadata.emplace_back(name.substr(kUserPrefix.size()), value);
  }
  if (const std::string_view algorithm = response.header("x-amz-server-side-encryption");
      algorithm.starts_with("aws:kms")) {
    attributes.encryption.mode = metadata::EncryptionMode::sse_kms;
    attributes.encryption.kms_key = response.header("x-amz-server-side-encryption-aws-kms-key-id");
  } else if (!algorithm.empty()) {
    attributes.encryption.mode = metadata::EncryptionMode::sse_s3;
  }
  TRY(parse_lock(response, attributes));
  TRY(check_servable(attributes));
  return headers;
}

}  // namespace firn::importing
