#include "s3/minio/dialect.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "firn/metadata/dialect.h"
#include "s3/access/access_settings.h"
#include "s3/authorization.h"
#include "s3/handlers.h"
#include "s3/request_access.h"

namespace firn::gateway {
namespace {

using ExtensionType = std::pair<std::string_view, std::string_view>;
/// Without the types that run scripts in a browser, because a form's policy may let its sender choose the file's name.
constexpr auto kTypesByExtension = std::to_array<ExtensionType>({
    {".avif", "image/avif"},
    {".bmp", "image/bmp"},
    {".css", "text/css"},
    {".csv", "text/csv"},
    {".gif", "image/gif"},
    {".gz", "application/gzip"},
    {".heic", "image/heic"},
    {".jpeg", "image/jpeg"},
    {".jpg", "image/jpeg"},
    {".json", "application/json"},
    {".mov", "video/quicktime"},
    {".mp3", "audio/mpeg"},
    {".mp4", "video/mp4"},
    {".ogg", "audio/ogg"},
    {".pdf", "application/pdf"},
    {".png", "image/png"},
    {".tif", "image/tiff"},
    {".tiff", "image/tiff"},
    {".txt", "text/plain"},
    {".wav", "audio/x-wav"},
    {".webm", "video/webm"},
    {".webp", "image/webp"},
    {".zip", "application/zip"},
    {".docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document"},
    {".pptx", "application/vnd.openxmlformats-officedocument.presentationml.presentation"},
    {".xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"},
});

/// MinIO takes an empty value for an absent one.
bool is_empty_version(const Query::Parameter& parameter) {
  return parameter.name == "versionId" && parameter.value.empty();
}

}  // namespace

bool has_minio_dialect(const Request& request, std::string_view bucket) {
  const KnownBucket* const known = request.access != nullptr ? request.access->buckets().loaded(bucket) : nullptr;
  return known != nullptr && known->access != nullptr && AccessSettings::of(*known->access).has_minio_dialect();
}

Result<std::string> stored_key(const Request& request, std::string sent) {
  if (has_minio_dialect(request)) return metadata::minio_key(std::move(sent));
  return sent;
}

Result<> translate_from_minio(Request& request) {
  if (request.key.starts_with('/')) {
    TRY_LET(request.key, metadata::minio_key(request.key));
  }
  if (std::ranges::any_of(request.query.parameters(), is_empty_version)) {
    std::vector<Query::Parameter> parameters = request.query.parameters();
    std::erase_if(parameters, is_empty_version);
    request.query = Query(std::move(parameters));
  }
  return Unit{};
}

bool ignores_acls(const Request& request) {
  return has_minio_dialect(request) && !bucket_access_of(request)->uses_acls();
}

std::string_view guessed_type(const Request& request) {
  if (request.operation->handle != post_object && !request.has_header("Content-Type")) return {};
  const std::string key = lower_case(request.key);
  for (const auto& [extension, type] : kTypesByExtension) {
    if (key.ends_with(extension)) return type;
  }
  return "application/octet-stream";
}

}  // namespace firn::gateway
