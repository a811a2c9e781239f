#include "s3/copy_source.h"

#include "auth/uri_encoding.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/error_reply.h"
#include "s3/object_headers.h"

namespace firn::gateway {

namespace {

constexpr std::string_view kVersionMark = "?versionId=";

Error malformed(std::string_view header) {
  return invalid_argument("Copy Source must mention the source bucket and key: sourcebucket/sourcekey",
                          "x-amz-copy-source", header);
}

Task<> look_up(objects::Store& store, const SourceName& source) {
  CO_TRY_LET(const auto bucket, co_await store.find_bucket(source.bucket));
  CO_TRY(co_await store.find(bucket.id, source.key));
  co_return Unit{};
}

}  // namespace

Result<SourceName> parse_copy_source(std::string_view header) {
  // A '?' of the key itself is encoded, so the first literal one begins the version.
  if (const auto mark = header.find(kVersionMark); mark != std::string_view::npos) {
    if (auto version = check_version_id(header.substr(mark + kVersionMark.size())); !version) {
      return std::move(version).error();
    }
    header = header.substr(0, mark);
  }
  std::string decoded;
  if (!append_percent_decoded(decoded, header, PlusSign::space)) return malformed(header);
  const std::string_view path = std::string_view(decoded).substr(decoded.starts_with('/') ? 1 : 0);
  const auto slash = path.find('/');
  if (slash == std::string_view::npos || slash == 0 || slash + 1 == path.size()) return malformed(header);
  SourceName source{std::string(path.substr(0, slash)), std::string(path.substr(slash + 1))};
  if (!objects::is_utf8(source.bucket)) return malformed(header);
  if (auto key = objects::check_key(source.key); !key) return std::move(key).error();
  return source;
}

Result<SourceName> authorized_copy_source(const Request& request) {
  if (auto owner = check_expected_owner(request, "x-amz-source-expected-bucket-owner"); !owner) return owner.error();
  auto source = parse_copy_source(request.header("x-amz-copy-source"));
  if (!source) return source;
  auto allowed = authorize(request, "s3:GetObject", {.bucket = source->bucket, .name = source->key});
  if (!allowed) return std::move(allowed).error();
  return source;
}

Task<Reply> copy_failure(const Request& request, Error failure, SourceName source) {
  const bool no_bucket = failure.code == Errc::no_such_bucket;
  if (!no_bucket && failure.code != Errc::no_such_key) co_return failure;
  // The target may be missing as well: If-Match finds nothing there, or its bucket has just been deleted.
  const auto found = co_await look_up(*request.store, source);
  if (found.code() != failure.code) co_return failure;
  const ErrorElement name[] = {{no_bucket ? "BucketName" : "Key", no_bucket ? source.bucket : source.key}};
  co_return error_reply(failure, request, name);
}

Result<std::string> parse_rename_source(std::string_view header, std::string_view bucket) {
  std::string key;
  if (!append_percent_decoded(key, header, PlusSign::plus)) {
    return client_error(Errc::invalid_argument, "x-amz-rename-source must be URL encoded");
  }
  if (key.starts_with('/')) {
    key.erase(0, 1);
    const bool with_bucket = key.size() > bucket.size() + 1 && key.starts_with(bucket) && key[bucket.size()] == '/';
    if (with_bucket) key.erase(0, bucket.size() + 1);
  }
  if (auto checked = objects::check_key(key); !checked) return std::move(checked).error();
  return key;
}

}  // namespace firn::gateway
