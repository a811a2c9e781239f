#include "s3/bucket_settings.h"

#include <algorithm>
#include <array>

#include "firn/base/assert.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/conditions.h"
#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/object_headers.h"
#include "s3/s3_errors.h"

namespace firn::gateway {

namespace {

/// What S3 answers for a bucket without that setting.
struct Setting {
  std::string_view subresource;
  S3ErrorRow absent;
};

constexpr auto kNone = Errc::no_such_bucket_policy;
constexpr auto kSettings = std::to_array<Setting>({
    {"policy", s3_error(kNone)},
    {"cors", {kNone, 404, "NoSuchCORSConfiguration", "The CORS configuration does not exist"}},
    {"encryption",
     {kNone, 404, "ServerSideEncryptionConfigurationNotFoundError",
      "The server side encryption configuration was not found"}},
    {"lifecycle", {kNone, 404, "NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist"}},
    {"object-lock",
     {kNone, 404, "ObjectLockConfigurationNotFoundError", "Object Lock configuration does not exist for this bucket"}},
    {"publicAccessBlock",
     {kNone, 404, "NoSuchPublicAccessBlockConfiguration", "The public access block configuration was not found"}},
    {"replication",
     {kNone, 404, "ReplicationConfigurationNotFoundError", "The replication configuration was not found"}},
    {"tagging", {kNone, 404, "NoSuchTagSet", "The TagSet does not exist"}},
    {"website",
     {kNone, 404, "NoSuchWebsiteConfiguration", "The specified bucket does not have a website configuration"}},
});

}  // namespace

// GetBucketPolicy, GetBucketLifecycleConfiguration and others: no bucket has such a setting yet, and clients go on when
// they are told so.
Task<Reply> get_unset_setting(Request& request) {
  CO_TRY(bucket_id(request));
  const auto asked = std::ranges::find_if(
      kSettings, [&request](const Setting& setting) { return request.query.has(setting.subresource); });
  FIRN_ASSERT(asked != kSettings.end());
  const ErrorElement elements[] = {{"BucketName", request.bucket}};
  co_return error_reply(asked->absent, request, elements);
}

// DeleteBucketPolicy and others: what is not there can be deleted.
Task<Reply> delete_unset_setting(Request& request) {
  CO_TRY(bucket_id(request));
  co_return Reply{.status = 204};
}

}  // namespace firn::gateway
