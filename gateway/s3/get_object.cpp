#include "s3/get_object.h"

#include <fmt/format.h>

#include "firn/base/digest.h"
#include "firn/base/retry.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/gateway/site_relay.h"
#include "firn/metadata/versions.h"
#include "firn/objects/encryption.h"
#include "firn/objects/store.h"
#include "load/throttle.h"
#include "s3/authorization.h"
#include "s3/checksum_headers.h"
#include "s3/conditions.h"
#include "s3/encryption/sse_headers.h"
#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/lock_headers.h"
#include "s3/minio/dialect.h"
#include "s3/notification/read_events.h"
#include "s3/object_headers.h"
#include "s3/part_range.h"
#include "s3/ranges.h"
#include "s3/replication/status_header.h"
#include "s3/request_access.h"
#include "s3/version_ids.h"

namespace firn::gateway {

namespace {

using boost::beast::iequals;

constexpr std::string_view kChecksumMode = "x-amz-checksum-mode";
/// Records read before giving up on an object that is replaced faster than its first byte can be fetched.
constexpr int kReadAttemptsMax = 4;

/// An object's bytes as a reply's body.
class ObjectBody final : public ReplyBody {
 public:
  explicit ObjectBody(std::unique_ptr<objects::ObjectReader> reader) : reader_(std::move(reader)) {}
  std::uint64_t length_bytes() const override { return reader_->length_bytes(); }
  Task<ByteView> next() override { return reader_->next(); }

 private:
  std::unique_ptr<objects::ObjectReader> reader_;
};

/// The GET or HEAD response for an object, before any data is read.
struct Answer {
  Reply reply;
  std::optional<ByteRange> range;  ///< The bytes to send. Unset if the reply has none (304, 412, 416).
};

Answer failed_read(const Error& failure, const Request& request, const metadata::Object& object) {
  Answer answer;
  if (failure.code == Errc::invalid_range) {
    const ErrorElement extra[] = {{"RangeRequested", std::string(request.header("Range"))},
                                  {"ActualObjectSize", std::to_string(object.size_bytes)}};
    answer.reply = error_reply(failure, request, extra);
    answer.reply.add("Content-Range", "bytes */" + std::to_string(object.size_bytes));
    return answer;
  }
  answer.reply =
      failure.code == Errc::not_modified ? not_modified_reply(object, request) : error_reply(failure, request);
  return answer;
}

/// The checksum that fits the bytes sent: the object's for all of it, also by a range; the part's for a part of one
/// whose checksum is made of those. A part's never passes for that of the full object.
void add_asked_checksum(Reply& reply, const Request& request, const metadata::Object& object, const PartRange& part,
                        std::uint64_t sent_bytes) {
  if (!iequals(request.header(kChecksumMode), "ENABLED")) return;
  if (part.info == nullptr || object.checksum.type != ChecksumType::composite) {
    if (sent_bytes == object.size_bytes) add_checksum_headers(reply, object.checksum, object.parts.size());
  } else if (!part.info->checksum.empty()) {
    reply.add(checksum_header_name(object.checksum.algorithm), to_base64(part.info->checksum));
    reply.add("x-amz-checksum-type", std::string(name_of(object.checksum.type)));  // The object's type, as in S3.
  }
}

void add_tag_count(Reply& reply, const Request& request, const metadata::Object& object, const AskedVersion& version) {
  const metadata::NameValues& tags = object.attributes.tags;
  if (tags.empty()) return;
  const std::string_view action = version ? "s3:GetObjectVersionTagging" : "s3:GetObjectTagging";
  if (!authorize(request, action, {.bucket = request.bucket, .name = request.key, .object = &object})) return;
  reply.add("x-amz-tagging-count", std::to_string(tags.size()));
}

/// Whether the client may learn anything about this version.
Result<> admit(const Request& request, const metadata::Object& object, std::string_view customer_key) {
  TRY(authorize_object(request, object));
  if (object.delete_marker) return Unit{};
  return objects::check_customer_key(object.attributes.encryption, customer_key);
}

Answer answer_for(const Request& request, const metadata::Object& object, const AskedVersion& version) {
  if (object.delete_marker) {
    Answer answer = failed_read(marker_not_allowed(request), request, object);
    answer.reply.add("Last-Modified", http_date(object.modified_ms));
    return answer;
  }
  if (auto held = check_conditions(read_conditions(request), object); !held) {
    return failed_read(held.error(), request, object);
  }
  const auto part = asked_part(request, object);
  if (!part) return failed_read(part.error(), request, object);
  const std::string_view asked = range_counts(request, object) ? request.header("Range") : std::string_view();
  auto range = part->range ? Result<std::optional<ByteRange>>(part->range) : resolve_range(asked, object.size_bytes);
  if (range && !*range && is_reversed_range(asked) && has_minio_dialect(request)) range = Errc::invalid_range;
  if (!range) return failed_read(range.error(), request, object);

  Answer answer{.range = range->value_or(ByteRange{0, object.size_bytes})};
  Reply& reply = answer.reply;
  add_object_headers(reply, object);
  add_object_version(reply, request, object.version, version);
  add_lock_headers(reply, request, object.attributes);
  add_tag_count(reply, request, object, version);
  add_encryption_headers(reply, request, object.attributes.encryption);
  if (*range && answer.range->length > 0) {  // Part 1 of an empty object is all of it: there is no such Content-Range.
    reply.status = 206;
    reply.add("Content-Range", content_range(*answer.range, object.size_bytes));
  }
  if (part->number && !object.parts.empty()) reply.add("x-amz-mp-parts-count", std::to_string(object.parts.size()));
  add_asked_checksum(reply, request, object, *part, answer.range->length);
  if (auto applied = apply_response_overrides(reply, request); !applied)
    return {error_reply(applied.error(), request), {}};
  return answer;
}

Result<AskedVersion> check_read_request(const Request& request) {
  const std::string_view mode = request.header(kChecksumMode);
  if (!mode.empty() && !iequals(mode, "ENABLED") && !iequals(mode, "DISABLED") && !has_minio_dialect(request)) {
    return client_error(Errc::invalid_request, "Value for x-amz-checksum-mode header is invalid.");
  }
  return asked_version(request);
}

/// x-amz-expiration is about current versions only.
bool may_expire(const Request& request, BucketId bucket, const metadata::Object& object) {
  return object.noncurrent_since_ms == 0 && may_have_rules(request, bucket);
}

ExpiringObject expiring(const metadata::Object& object) {
  return {.size_bytes = object.size_bytes, .modified_ms = object.modified_ms, .tags = &object.attributes.tags};
}

}  // namespace

std::string version_mark(std::string_view key, const metadata::Object& object) {
  const std::string text = fmt::format("{} {} {} {} {}", metadata::to_string(object.version), object.etag,
                                       object.modified_ms, object.size_bytes, key);
  return sha256(as_bytes(text));
}

std::unique_ptr<ReplyBody> body_of(std::unique_ptr<objects::ObjectReader> reader) {
  return std::make_unique<ObjectBody>(std::move(reader));
}

// GetObject. The record determines the response head. If its data is gone before the first byte is read, the object was
// replaced or moved to a tier, and the request is retried for the same version id.
Task<Reply> get_object(Request& request) {
  CO_TRY_LET(const AskedVersion version, check_read_request(request));
  CO_TRY_LET(const std::string customer_key, customer_key_of(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  for (Retry retry(kReadAttemptsMax);;) {
    // A retry must see the write that took the bytes away.
    const metadata::ReadToken token =
        retry.failures() == 0 ? request.access->buckets().read_token() : metadata::ReadToken();
    CO_TRY_LET(const auto found, co_await request.store->find_version(bucket, request.key, version, true, token));
    CO_TRY(admit(request, found.object, customer_key));
    Answer answer = answer_for(request, found.object, version);
    if (!answer.range) co_return std::move(answer.reply);
    // The other site does not count the bytes that it sends.
    const bool may_stay_local = request.relayed != nullptr && !request.throttle->limits_bytes();
    if (may_stay_local && request.relayed->local_version == version_mark(request.key, found.object)) {
      request.local_range = answer.range;
    } else {
      CO_TRY_LET(auto reader, request.store->read(found, *answer.range, customer_key));
      const auto prepared = co_await reader->prepare();
      if (retry.again_on(prepared, Errc::not_found)) continue;
      CO_TRY(prepared);
      answer.reply.stream = body_of(std::move(reader));
    }
    if (may_expire(request, bucket, found.object))
      co_await add_expiration(request, bucket, expiring(found.object), answer.reply);
    if (may_replicate(request, bucket)) co_await add_replication_status(request, bucket, found.object, answer.reply);
    report_read(request, events::EventType::got, found.object);
    co_return std::move(answer.reply);
  }
}

// HeadObject: GetObject without the bytes. It never reads from a tier, and needs no master key.
Task<Reply> head_object(Request& request) {
  CO_TRY_LET(const AskedVersion version, check_read_request(request));
  CO_TRY_LET(const std::string customer_key, customer_key_of(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const metadata::ReadToken token = request.access->buckets().read_token();
  CO_TRY_LET(const auto found, co_await request.store->find_version(bucket, request.key, version, false, token));
  CO_TRY(admit(request, found.object, customer_key));
  Answer answer = answer_for(request, found.object, version);
  if (!answer.range) co_return std::move(answer.reply);
  answer.reply.head_length = answer.range->length;
  report_read(request, events::EventType::got_head, found.object);
  if (may_expire(request, bucket, found.object))
    co_await add_expiration(request, bucket, expiring(found.object), answer.reply);
  if (may_replicate(request, bucket)) co_await add_replication_status(request, bucket, found.object, answer.reply);
  co_return std::move(answer.reply);
}

}  // namespace firn::gateway
