#include "s3/copy_source.h"

#include "firn/base/percent_decoding.h"
#include "firn/base/try.h"
#include "firn/gateway/site_relay.h"
#include "firn/metadata/dialect.h"
#include "firn/metadata/versions.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/conditions.h"
#include "s3/error_reply.h"
#include "s3/minio/dialect.h"
#include "s3/operation.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"

namespace firn::gateway {

namespace {

constexpr std::string_view kVersionMark = "?versionId=";

Error malformed_source(std::string_view header) {
  return invalid_argument("Copy Source must mention the source bucket and key: sourcebucket/sourcekey",
                          "x-amz-copy-source", header);
}

Error different_writers() {
  return client_error(Errc::invalid_request,
                      "Different sites write the source and the target. Download the object and upload it.");
}

Task<> look_up(objects::Store& store, const SourceName& source) {
  CO_TRY_LET(const auto bucket, co_await store.find_bucket(source.bucket));
  CO_TRY(co_await store.find_version(bucket.id, source.key, source.version, false));
  co_return Unit{};
}

/// A copy that keeps the tags reads them, and sets them on the new object.
Result<> authorize_copied_tags(const Request& request, const SourceName& source, const metadata::Object& object) {
  const bool keeps_tags = creates_object(*request.operation) && request.header("x-amz-tagging-directive") != "REPLACE";
  if (!keeps_tags || object.attributes.tags.empty()) return Unit{};
  TRY(request.access->require_by_policies(
      {.action = source.version ? "s3:GetObjectVersionTagging" : "s3:GetObjectTagging",
       .resource = {.bucket = source.bucket, .name = source.key, .object = &object},
       .version = source.version,
       .minio_action = "s3:GetObject"}));
  return authorize_new_tags(request, object.attributes.tags);
}

}  // namespace

Result<SourceName> parse_copy_source(std::string_view header, PlusSign plus) {
  AskedVersion version;
  // A '?' of the key itself is encoded, so the first literal one begins the version.
  if (const auto mark = header.find(kVersionMark); mark != std::string_view::npos) {
    TRY_LET(version, parse_asked_version(header.substr(mark + kVersionMark.size())));
    header = header.substr(0, mark);
  }
  std::string decoded;
  if (!append_percent_decoded(decoded, header, plus)) return malformed_source(header);
  const std::string_view path = std::string_view(decoded).substr(decoded.starts_with('/') ? 1 : 0);
  const auto slash = path.find('/');
  if (slash == std::string_view::npos || slash == 0 || slash + 1 == path.size()) return malformed_source(header);
  SourceName source{std::string(path.substr(0, slash)), std::string(path.substr(slash + 1)), version};
  if (!objects::is_utf8(source.bucket)) return malformed_source(header);
  if (auto key = objects::check_key(source.key); !key) return std::move(key).error();
  return source;
}

boost::asio::awaitable<const KnownBucket*> load_source_bucket(const Request& request) {
  const auto source = parse_copy_source(request.header("x-amz-copy-source"));
  if (!source) co_return nullptr;
  co_return co_await request.access->buckets().load(source->bucket);
}

Task<> check_source_is_current(const Request& request) {
  const auto source = parse_copy_source(request.header("x-amz-copy-source"));
  if (request.relay == nullptr || !source || source->bucket == request.bucket) co_return Unit{};
  const KnownBucket* const bucket = co_await request.access->buckets().load(source->bucket);
  if (!bucket->found) co_return Unit{};
  metadata::Client& client = request.access->buckets().client();
  if (bucket->found->access == metadata::BucketAccess::writable) {
    if (request.relayed != nullptr) CO_TRY(co_await request.relay->check_decides(client, source->bucket));
    co_return Unit{};
  }
  if (request.relayed == nullptr) {
    CO_TRY_LET(const bool forwards, co_await request.relay->forwards(client));
    if (!forwards) co_return Unit{};
  }
  co_return different_writers();
}

Task<> check_source_is_elsewhere(const Request& request) {
  const auto source = parse_copy_source(request.header("x-amz-copy-source"));
  if (!source) co_return Unit{};
  const KnownBucket* const bucket = co_await request.access->buckets().load(source->bucket);
  if (bucket->found && bucket->found->access == metadata::BucketAccess::writable) co_return different_writers();
  co_return Unit{};
}

Result<SourceName> copy_source_of(const Request& request) {
  const std::string_view header = request.header("x-amz-copy-source");
  TRY_LET(SourceName source, parse_copy_source(header));
  if (!has_minio_dialect(request, source.bucket)) return source;
  TRY_LET(source, parse_copy_source(header, PlusSign::plus));
  TRY_LET(source.key, metadata::minio_key(std::move(source.key)));
  return source;
}

Task<metadata::Bucket> find_source_bucket(const Request& request, const SourceName& source) {
  const KnownBucket* const bucket = co_await request.access->buckets().load(source.bucket);
  co_return bucket->found;
}

objects::CopySource checked_source(const Request& request, BucketId bucket, const SourceName& source,
                                   CopiedVersion& copied) {
  const auto check = [&request, source, conditions = copy_source_conditions(request),
                      &copied](const metadata::Object& object) -> Result<> {
    TRY(authorize_source(request, source.bucket, source.key, object));
    TRY(authorize_copied_tags(request, source, object));
    copied = {.version = object.version, .size_bytes = object.size_bytes};
    return check_conditions(conditions, object);
  };
  return {.bucket = bucket, .key = source.key, .check = check, .version = source.version, .token = token_of(request)};
}

void add_source_version(Reply& reply, const SourceName& source, const CopiedVersion& copied) {
  add_version_id(reply, copied.version, source.version, "x-amz-copy-source-version-id");
}

Task<Reply> copy_failure(const Request& request, Error failure, SourceName source) {
  if (failure.code == Errc::no_such_version && source.version) {
    CO_TRY(co_await authorize_absence(request, source.bucket, source.key));
    const ErrorElement version[] = {{"Key", source.key}, {"VersionId", metadata::to_string(*source.version)}};
    co_return error_reply(failure, request, version);
  }
  const bool no_bucket = failure.code == Errc::no_such_bucket;
  if (!no_bucket && failure.code != Errc::no_such_key) co_return failure;
  // The target may be missing as well: If-Match finds nothing there, or its bucket has just been deleted.
  const auto found = co_await look_up(*request.store, source);
  if (found.code() != failure.code) co_return failure;
  if (!no_bucket) CO_TRY(co_await authorize_absence(request, source.bucket, source.key));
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

Result<std::string> rename_source_of(const Request& request) {
  TRY_LET(std::string key, parse_rename_source(request.header("x-amz-rename-source"), request.bucket));
  return stored_key(request, std::move(key));
}

}  // namespace firn::gateway
