#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/import.h"
#include "firn/metadata/versions.h"
#include "firn/outbound/s3_client.h"

// Parsers of the source's responses. Each is a pure function, and limits the size of its input.

namespace firn::importing {

using metadata::SourceVersion;

struct ListedKey {
  std::string key;
  std::vector<SourceVersion> versions;  ///< Newest first.
};

struct Listing {
  bool has_versions = false;  ///< It is a response of ListObjectVersions.
  /// In byte order, except that a key which may continue in the next page is last.
  std::vector<ListedKey> keys;
  std::optional<outbound::S3Marker> next;
  bool next_is_key = false;  ///< The store knows only the first version of ListObjects.
};

/// The body of ListObjectVersions, ListObjectsV2 or ListObjects.
std::optional<Listing> parse_listing(std::string_view xml);

struct BucketList {
  std::vector<std::string> names;
  std::string next;  ///< A continuation token.
};
std::optional<BucketList> parse_bucket_list(std::string_view xml);

bool is_region_name(std::string_view name);
/// Empty for the default region.
std::string parse_location(std::string_view xml);

struct SourceVersioning {
  metadata::Versioning::State state = metadata::Versioning::State::off;
  bool has_extensions = false;  ///< MFA delete, or MinIO's excluded prefixes.
};
std::optional<SourceVersioning> parse_versioning(std::string_view xml);

/// Rewrites those forms of a bucket's settings that other stores return and AWS would reject.
std::string in_aws_form(std::string text);
/// False for an empty configuration.
bool configures_something(std::string_view text);
/// Whether the store sent a listing in place of a subresource.
bool is_listing(std::string_view xml);
/// Whether an access control list has a grantee other than the owner.
bool shares_access(std::string_view xml);

struct RuleDocument {
  std::string id;
  std::string xml;  ///< A lifecycle configuration with only this rule.
};
std::optional<std::vector<RuleDocument>> split_lifecycle(std::string_view xml);

/// The headers of a GetObject or HeadObject.
struct ObjectHeaders {
  metadata::Attributes attributes;  ///< Without tags. Its encryption is the source's.
  metadata::Checksum checksum;
  bool has_tags = false;
};
/// Errc::invalid_request if Firn cannot store them.
Result<ObjectHeaders> parse_object_headers(const outbound::Response& response);

/// The number of parts that an entity tag names; 0 for a plain MD5. Nothing if it has neither form.
std::optional<std::uint32_t> parts_of_etag(std::string_view etag);
std::string_view unquoted(std::string_view etag);

}  // namespace firn::importing
