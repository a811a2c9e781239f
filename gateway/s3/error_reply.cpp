#include "s3/error_reply.h"

#include <string>
#include <utility>
#include <vector>

#include "firn/objects/names.h"
#include "s3/conditions.h"
#include "s3/s3_errors.h"
#include "s3/version_ids.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// The most that a response echoes of any request value. The longest valid object path has 3,137 bytes.
constexpr std::size_t kRepeatedBytesMax = 4096;
/// Keeps the response head within the 4 KiB that nginx buffers by default.
constexpr std::size_t kDescriptionBytesMax = 512;

std::string repeated(std::string_view text) { return legible_in_xml(text.substr(0, kRepeatedBytesMax)); }

/// StringToSignBytes and CanonicalRequestBytes take three characters for each byte.
std::string element_text(const ErrorElement& element) {
  if (!element.name.ends_with("Bytes")) return repeated(element.text);
  return legible_in_xml(std::string_view(element.text).substr(0, 3 * kRepeatedBytesMax - 1));
}

std::string query_value(const Request& request, std::string_view name) {
  const std::string* value = request.query.find(name);
  return value ? *value : std::string();
}

/// The elements AWS adds for a code, as far as the request itself knows them.
std::vector<ErrorElement> known_elements(const Error& failure, const Request& request) {
  switch (failure.code) {
    case Errc::no_such_bucket:
    case Errc::bucket_already_exists:
    case Errc::bucket_already_owned_by_you:
    case Errc::bucket_not_empty:
    case Errc::invalid_bucket_name:
      return {{"BucketName", request.bucket}};
    case Errc::no_such_key:
      return {{"Key", request.key}};
    case Errc::no_such_version:
      return {{"Key", request.key}, {"VersionId", query_value(request, "versionId")}};
    case Errc::no_such_upload:
    case Errc::invalid_part:
    case Errc::invalid_part_order:
      return {{"UploadId", query_value(request, "uploadId")}};
    case Errc::precondition_failed:
      return {{"Condition", std::string(failed_condition(failure, request))}};
    case Errc::invalid_digest:
      return {{"Content-MD5", std::string(request.header("Content-MD5"))}};
    case Errc::bad_digest:
      // A mismatch of Content-MD5 has the standard message, and the calculated digest as its detail.
      if (!failure.message.empty() || failure.detail.empty()) return {};
      return {{"ExpectedDigest", std::string(request.header("Content-MD5"))}, {"CalculatedDigest", failure.detail}};
    case Errc::key_too_long:
      return {{"Size", std::to_string(request.key.size())}, {"MaxSizeAllowed", std::to_string(objects::kKeyBytesMax)}};
    case Errc::method_not_allowed:
      return {{"Method", std::string(boost::beast::http::to_string(request.method))},
              {"ResourceType", request.bucket.empty() ? "SERVICE"
                               : request.key.empty()  ? "BUCKET"
                                                      : "OBJECT"}};
    default:
      return {};
  }
}

}  // namespace

Reply error_reply(const Error& failure, const Request& request) {
  std::vector<ErrorElement> elements = elements_of(failure);
  if (elements.empty()) elements = known_elements(failure, request);
  Reply reply = error_reply(failure, request, elements);
  add_marker_of_failure(reply, failure, request);
  // SDKs find a bucket's region by an unsigned HeadBucket. The server's region does not disclose that the bucket
  // exists.
  if (failure.code == Errc::access_denied && !request.bucket.empty() && request.key.empty()) {
    reply.add("x-amz-bucket-region", std::string(request.region));
  }
  return reply;
}

Reply error_reply(const Error& failure, const Request& request, std::span<const ErrorElement> elements) {
  S3ErrorRow row = s3_error(failure.code);
  if (!failure.message.empty()) row.message = failure.message;
  return error_reply(row, request, elements);
}

Reply error_reply(const S3ErrorRow& row, const Request& request, std::span<const ErrorElement> elements) {
  Reply reply{.status = row.status};
  if (row.errc == Errc::not_modified) return reply;  // 304 never has a body.
  reply.add("Content-Type", "application/xml");
  if (request.method == Verb::head) {
    // MinIO's clients read these in place of the document. Without them mc takes any 403 for AccessDenied.
    reply.add("X-Minio-Error-Code", std::string(row.code));
    reply.add("X-Minio-Error-Desc", '"' + repeated(row.message.substr(0, kDescriptionBytesMax)) + '"');
    reply.head_length = 0;
    return reply;
  }
  XmlWriter xml("Error", {});
  xml.plain("Code", row.code);
  xml.element("Message", legible_in_xml(row.message));
  for (const ErrorElement& element : elements) xml.optional(element.name, element_text(element));
  xml.element("Resource", repeated(request.raw_path));
  xml.element("RequestId", request.request_id);
  xml.element("HostId", request.host_id);
  reply.content = std::move(xml).finish();
  return reply;
}

std::string_view error_code_of(const Reply& reply) {
  constexpr std::string_view kOpening = "<Error><Code>";
  for (const auto& [name, value] : reply.headers) {
    if (name == "X-Minio-Error-Code") return value;
  }
  const std::size_t at = reply.content.find(kOpening);
  if (at == std::string::npos) return {};
  const std::string_view rest = std::string_view(reply.content).substr(at + kOpening.size());
  return rest.substr(0, rest.find('<'));
}

}  // namespace firn::gateway
