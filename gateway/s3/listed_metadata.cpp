#include "s3/listed_metadata.h"

#include <algorithm>
#include <cctype>
#include <string_view>

#include "auth/uri_encoding.h"
#include "firn/base/try.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/object_headers.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"
#include "s3/version_ids.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

/// MinIO makes each header's name an element's name, and not every header's name is valid there.
bool is_xml_name(std::string_view name) {
  return std::ranges::all_of(name, [](unsigned char c) { return std::isalnum(c) || c == '-' || c == '_' || c == '.'; });
}

/// As MinIO stores names: "X-Amz-Meta-Owner", but "content-type".
std::string minio_name(std::string name) {
  const bool capitalized = name.starts_with("x-amz-meta-");
  char previous = '-';
  for (char& c : name) {
    const auto byte = static_cast<unsigned char>(c);
    c = static_cast<char>(capitalized && previous == '-' ? std::toupper(byte) : std::tolower(byte));
    previous = c;
  }
  return name;
}

void append_metadata(std::string& xml, const metadata::Object& object) {
  Reply head;
  add_object_headers(head, object);
  xml += "<UserMetadata>";
  for (const auto& [header, value] : head.headers) {
    if (header == "ETag" || header == "Last-Modified" || header == "Accept-Ranges" || !is_xml_name(header)) continue;
    const std::string name = minio_name(header);
    xml.append("<").append(name).append(">");
    append_xml_escaped(xml, legible_in_xml(value));
    xml.append("</").append(name).append(">");
  }
  xml += "</UserMetadata>";
}

void append_tags(std::string& xml, const metadata::NameValues& tags) {
  xml += "<UserTags>";
  for (const auto& tag : tags) {
    if (&tag != &tags.front()) xml += "&amp;";
    append_percent_encoded(xml, tag.first);
    xml += '=';
    append_percent_encoded(xml, tag.second);
  }
  xml += "</UserTags>";
}

Task<bool> may(const Request& request, Need need) {
  if (need.version) need.action = action_on_version(need.action);
  const Result<> allowed = co_await request.access->require(need);
  if (!allowed && allowed.code() != Errc::access_denied) co_return allowed.error();
  co_return static_cast<bool>(allowed);
}

}  // namespace

bool lists_metadata(const Request& request) {
  const std::string* const value = request.query.find("metadata");
  return value != nullptr && *value == "true";
}

Task<std::string> listed_metadata(const Request& request, const metadata::ListEntry& entry,
                                  std::optional<metadata::VersionId> version) {
  std::string xml;
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const auto found = co_await find_version(request, bucket, entry.key, version);
  // The object was deleted after the page was read.
  if (found.code() == Errc::no_such_key || found.code() == Errc::no_such_version) co_return xml;
  if (!found) co_return found.error();
  const metadata::Object& object = found->object;
  if (object.delete_marker) co_return xml;

  const Resource resource{.bucket = request.bucket, .name = entry.key, .object = &object};
  // A HEAD of an SSE-C object needs its key.
  if (object.attributes.encryption.mode != metadata::EncryptionMode::sse_c) {
    const Need need{"s3:GetObject", resource, version};
    CO_TRY_LET(const bool allowed, co_await may(request, need));
    if (allowed) append_metadata(xml, object);
  }
  if (!object.attributes.tags.empty()) {
    const Need need{"s3:GetObjectTagging", resource, version};
    CO_TRY_LET(const bool allowed, co_await may(request, need));
    if (allowed) append_tags(xml, object.attributes.tags);
  }
  co_return xml;
}

}  // namespace firn::gateway
