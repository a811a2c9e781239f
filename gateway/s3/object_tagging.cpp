#include <utility>

#include "firn/metadata/versions.h"
#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/condition_keys.h"
#include "s3/conditions.h"
#include "s3/handlers.h"
#include "s3/owner.h"
#include "s3/request_body.h"
#include "s3/tagging.h"
#include "s3/version_ids.h"

namespace firn::gateway {

namespace {

/// Ten tags of 128 and 256 characters, escaped.
constexpr std::size_t kTaggingBytesMax = 64 * 1024;

Task<Reply> replace_tags(const Request& request, metadata::NameValues tags) {
  metadata::ChangeVersion change{.sets_tags = true, .tags = tags};
  auto reply = co_await change_asked_version(request, std::move(change));
  if (reply.code() != Errc::feature_level_required) co_return reply;
  // At feature level 1 every object is a null version.
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  if (version && !version->is_null()) co_return Errc::no_such_version;
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY(co_await request.store->put_tags(bucket, request.key, std::move(tags)));
  co_return Reply{};
}

Task<> check_quota_of_tags(const Request& request, const metadata::NameValues& tags) {
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(metadata::Object object, co_await find_asked_version(request, bucket, version));
  const std::uint64_t before = bytes_of(object.attributes);
  object.attributes.tags = tags;
  const std::uint64_t after = bytes_of(object.attributes);
  if (after > before) CO_TRY(co_await check_metadata_quota(request, after));
  co_return Unit{};
}

}  // namespace

// GetObjectTagging.
Task<Reply> get_object_tagging(Request& request) {
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  auto found = co_await find_asked_version(request, bucket, version);
  if (const auto marker = found ? std::nullopt : metadata::delete_marker_of(found.error())) {
    CO_TRY(co_await authorize_absence(request, request.bucket, request.key));
    co_return marker_not_allowed(request, marker);
  }
  CO_TRY_LET(const metadata::Object object, std::move(found));
  CO_TRY(check_found_object(request, object));
  Reply reply = xml_reply(write_tagging_document(object.attributes.tags));
  add_object_version(reply, request, object.version, version);
  co_return reply;
}

// PutObjectTagging: replaces all tags.
Task<Reply> put_object_tagging(Request& request) {
  CO_TRY(asked_version(request));
  CO_TRY(reject_conditions(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kTaggingBytesMax));
  CO_TRY_LET(auto tags, parse_tagging_document(document.text));
  TextPairs keys;
  add_tag_keys(keys, tags);
  CO_TRY(co_await authorize_document(request, std::move(keys)));
  if (has_quota(request)) CO_TRY(co_await check_quota_of_tags(request, tags));
  co_return co_await replace_tags(request, std::move(tags));
}

// DeleteObjectTagging.
Task<Reply> delete_object_tagging(Request& request) {
  CO_TRY_LET(Reply reply, co_await replace_tags(request, metadata::NameValues()));
  reply.status = 204;
  co_return reply;
}

}  // namespace firn::gateway
