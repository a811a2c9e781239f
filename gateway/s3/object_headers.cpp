#include "s3/object_headers.h"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>

#include "firn/base/ascii.h"
#include "firn/base/time_formats.h"
#include "s3/encryption/sse_headers.h"
#include "s3/error_reply.h"
#include "s3/lock_headers.h"
#include "s3/minio/dialect.h"
#include "s3/tagging.h"

namespace firn::gateway {

namespace {

using boost::beast::iequals;

constexpr std::string_view kMetadataPrefix = "x-amz-meta-";
/// S3's content type for an object uploaded without one.
constexpr std::string_view kDefaultContentType = "binary/octet-stream";

constexpr std::string_view kStandard = "STANDARD";
constexpr auto kStorageClasses =
    std::to_array<std::string_view>({"REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING",
                                     "OUTPOSTS", "GLACIER_IR", "SNOW", "EXPRESS_ONEZONE"});
/// Clients don't read such an object before RestoreObject has fetched it from the archive.
constexpr auto kArchives = std::to_array<std::string_view>({"GLACIER", "DEEP_ARCHIVE"});

/// Content-Encoding without "aws-chunked", which describes the request's framing and not the object. The rest is
/// unchanged.
std::string stored_content_encoding(std::string_view header) {
  std::string kept;
  const bool spaced = header.find(", ") != std::string_view::npos;
  while (!header.empty()) {
    const auto comma = header.find(',');
    const std::string_view coding = trimmed(header.substr(0, comma));
    header = comma == std::string_view::npos ? std::string_view{} : header.substr(comma + 1);
    if (coding.empty() || iequals(coding, "aws-chunked")) continue;
    if (!kept.empty()) kept += spaced ? ", " : ",";
    kept += coding;
  }
  return kept;
}

/// x-amz-meta-*, names in lower case; a header sent twice becomes one value with a comma, as HTTP has it.
Result<metadata::NameValues> user_metadata(const Request& request) {
  metadata::NameValues pairs;
  std::size_t bytes = 0;
  for (const auto& field : *request.headers) {
    const std::string_view name = field.name_string();
    if (!starts_with_ignoring_case(name, kMetadataPrefix)) continue;
    std::string key = lower_case(name.substr(kMetadataPrefix.size()));
    const std::string_view value = field.value();
    bytes += key.size() + value.size();
    const auto same = std::find_if(pairs.begin(), pairs.end(), [&](const auto& pair) { return pair.first == key; });
    if (same == pairs.end()) {
      pairs.emplace_back(std::move(key), value);
    } else {
      same->second.append(",").append(value);
    }
  }
  if (bytes <= kUserMetadataBytesMax) return pairs;
  return with_elements(error(Errc::metadata_too_large),
                       {{"Size", std::to_string(bytes)}, {"MaxSizeAllowed", std::to_string(kUserMetadataBytesMax)}});
}

struct ResponseOverride {
  std::string_view parameter, header;
};
constexpr auto kOverrides = std::to_array<ResponseOverride>({
    {"response-content-type", "Content-Type"},
    {"response-content-language", "Content-Language"},
    {"response-expires", "Expires"},
    {"response-cache-control", "Cache-Control"},
    {"response-content-disposition", "Content-Disposition"},
    {"response-content-encoding", "Content-Encoding"},
});

void replace_header(Reply& reply, std::string_view name, const std::string& value) {
  for (auto& [header, old] : reply.headers) {
    if (header == name) {
      old = value;
      return;
    }
  }
  reply.add(std::string(name), value);
}

/// Browsers run no scripts in these types, and may not show them in a sandbox. Given a list, they use the last type.
bool is_passive_content(const Reply& reply) {
  return std::ranges::any_of(reply.headers, [](const auto& header) {
    const auto& [name, type] = header;
    return name == "Content-Type" && type.find_first_of(",+") == std::string::npos &&
           (type.starts_with("application/pdf") || type.starts_with("audio/") || type.starts_with("video/"));
  });
}

/// Header families whose neglect would change what the client was promised.
constexpr auto kUnsupportedPrefixes = std::to_array<std::string_view>({
    "x-amz-object-lock-",
    "x-amz-write-offset-bytes",
    "x-amz-if-match-",
});

}  // namespace

Result<metadata::Attributes> request_attributes(const Request& request) {
  metadata::Attributes attributes;
  attributes.content_type = request.header("Content-Type");
  if (attributes.content_type.empty() && has_minio_dialect(request)) attributes.content_type = guessed_type(request);
  attributes.content_encoding = stored_content_encoding(request.header("Content-Encoding"));
  attributes.content_disposition = request.header("Content-Disposition");
  attributes.content_language = request.header("Content-Language");
  attributes.cache_control = request.header("Cache-Control");
  attributes.expires = request.header("Expires");
  attributes.website_redirect = request.header("x-amz-website-redirect-location");
  auto storage_class = parse_storage_class(request.header("x-amz-storage-class"));
  if (!storage_class) return std::move(storage_class).error();
  attributes.storage_class = *std::move(storage_class);
  auto pairs = user_metadata(request);
  if (!pairs) return std::move(pairs).error();
  attributes.user_metadata = *std::move(pairs);
  auto tags = parse_tagging_header(request.header("x-amz-tagging"));
  if (!tags) return std::move(tags).error();
  attributes.tags = *std::move(tags);
  if (auto lock = read_lock_headers(request, attributes); !lock) return std::move(lock).error();
  return attributes;
}

std::string_view shown_storage_class(std::string_view stored) {
  return stored.empty() || std::ranges::find(kArchives, stored) != kArchives.end() ? kStandard : stored;
}

std::string_view storage_class_of_tier(std::string_view tier) {
  return std::ranges::find(kArchives, tier) != kArchives.end() ? "GLACIER_IR" : tier;
}

std::string_view shown_storage_class(const metadata::Object& object) {
  if (object.tiered) return storage_class_of_tier(object.tiered->tier);
  return shown_storage_class(object.attributes.storage_class);
}

Result<std::string> parse_storage_class(std::string_view name) {
  if (name.empty() || name == kStandard) return std::string();
  if (std::ranges::find(kStorageClasses, name) == kStorageClasses.end()) {
    return with_elements(error(Errc::invalid_storage_class), {{"StorageClassRequested", std::string(name)}});
  }
  return std::string(name);
}

void add_object_headers(Reply& reply, const metadata::Object& object) {
  constexpr std::size_t kUsualHeaders = 12;
  const metadata::Attributes& attributes = object.attributes;
  reply.headers.reserve(kUsualHeaders + attributes.user_metadata.size());
  reply.add("ETag", gateway::quoted(object.etag));
  reply.add("Last-Modified", http_date(object.modified_ms));
  reply.add("Accept-Ranges", "bytes");
  reply.add("Content-Type",
            attributes.content_type.empty() ? std::string(kDefaultContentType) : attributes.content_type);
  const auto optional = [&reply](const char* name, const std::string& value) {
    if (!value.empty()) reply.add(name, value);
  };
  optional("Content-Encoding", attributes.content_encoding);
  optional("Content-Disposition", attributes.content_disposition);
  optional("Content-Language", attributes.content_language);
  optional("Cache-Control", attributes.cache_control);
  optional("Expires", attributes.expires);
  optional("x-amz-website-redirect-location", attributes.website_redirect);
  const std::string_view storage_class = shown_storage_class(object);
  if (storage_class != kStandard) reply.add("x-amz-storage-class", std::string(storage_class));
  for (const auto& [name, value] : attributes.user_metadata)
    reply.add(std::string(kMetadataPrefix).append(name), value);
  add_tier_headers(reply, object);
}

void add_tier_headers(Reply& reply, const metadata::Object& object) {
  if (!object.tiered) return;
  const metadata::Tiered& tiered = *object.tiered;
  reply.add("x-firn-tier", tiered.tier);
  if (tiered.restoring) {
    reply.add("x-amz-restore", R"(ongoing-request="true")");
  } else if (tiered.restored_until_ms != 0) {
    reply.add("x-amz-restore", R"(ongoing-request="false", expiry-date=")" + http_date(tiered.restored_until_ms) + '"');
  }
}

Reply not_modified_reply(const metadata::Object& object, const Request& request) {
  Reply reply{.status = 304};
  add_object_headers(reply, object);
  if (auto applied = apply_response_overrides(reply, request); !applied) return error_reply(applied.error(), request);
  std::erase_if(reply.headers, [](const auto& header) {
    const std::string& name = header.first;
    return name != "ETag" && name != "Last-Modified" && name != "Cache-Control" && name != "Expires";
  });
  return reply;
}

std::string quoted(std::string_view etag) {
  std::string text;
  text.reserve(etag.size() + 2);
  text += '"';
  text += etag;
  text += '"';
  return text;
}

Result<> apply_response_overrides(Reply& reply, const Request& request) {
  if (request.query.parameters().empty()) return Unit{};
  for (const ResponseOverride& overriding : kOverrides) {
    const std::string* value = request.query.find(overriding.parameter);
    if (!value) continue;
    if (request.identity.access_key.empty() && !has_minio_dialect(request)) {
      return client_error(Errc::invalid_request,
                          "Request specific response headers cannot be used for anonymous GET requests.");
    }
    // A line break would let the value end the header; everything else is the client's own business.
    if (value->find_first_of(std::string_view("\r\n\0", 3)) != std::string::npos) {
      return invalid_argument(std::string(overriding.parameter) + " is not a header value", overriding.parameter,
                              *value);
    }
    replace_header(reply, overriding.header, *value);
    // Anybody can write an unsigned link, and could otherwise have an uploaded image run as a page of this origin.
    if (request.identity.access_key.empty() && !is_passive_content(reply)) {
      replace_header(reply, "Content-Security-Policy", "sandbox");
    }
  }
  return Unit{};
}

Result<> reject_unsupported_write_headers(const Request& request, std::span<const std::string_view> supported) {
  for (const auto& field : *request.headers) {
    const std::string_view name = field.name_string();
    if (!starts_with_ignoring_case(name, "x-amz-")) continue;
    for (const std::string_view prefix : kUnsupportedPrefixes) {
      if (!starts_with_ignoring_case(name, prefix)) continue;
      const auto is_it = [name](std::string_view known) { return iequals(name, known); };
      if (std::ranges::none_of(supported, is_it)) return unsupported_header(name);
    }
  }
  return Unit{};
}

Result<> reject_unsupported_read_headers(const Request& request) { return reject_encryption_of_read(request); }

}  // namespace firn::gateway
