#include "firn/metadata/versions.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/owner.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/s3_errors.h"
#include "s3/version_documents.h"

namespace firn::gateway {
namespace {

constexpr S3ErrorRow kNoStatus = {Errc::invalid_request, 400, "IllegalVersioningConfigurationException",
                                  "The Versioning element must be specified"};
constexpr S3ErrorRow kNoObjectLock = {Errc::not_found, 404, "ObjectLockConfigurationNotFoundError",
                                      "Object Lock configuration does not exist for this bucket"};

}  // namespace

// GetBucketVersioning. A bucket that was never versioned has an empty configuration.
Task<Reply> get_bucket_versioning(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto versioning, co_await metadata::read_versioning(metadata_of(request), bucket));
  co_return xml_reply(render_versioning(versioning.state));
}

// PutBucketVersioning.
Task<Reply> put_bucket_versioning(Request& request) {
  metadata::ConfigureVersioning command;
  CO_TRY_LET(command.bucket, bucket_id(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kVersionDocumentBytesMax));
  CO_TRY_LET(command.state, parse_versioning(document.text));
  if (command.state == metadata::Versioning::State::off) co_return error_reply(kNoStatus, request, {});
  CO_TRY(co_await metadata_of(request).execute(command));
  co_return Reply{};
}

// GetObjectLockConfiguration.
Task<Reply> get_object_lock_configuration(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto versioning, co_await metadata::read_versioning(metadata_of(request), bucket));
  if (versioning.object_lock) co_return xml_reply(render_lock_configuration(versioning.default_retention));
  const ErrorElement elements[] = {{"BucketName", request.bucket}};
  co_return error_reply(kNoObjectLock, request, elements);
}

// PutObjectLockConfiguration: turns object lock on in a versioned bucket, and replaces its default retention.
Task<Reply> put_object_lock_configuration(Request& request) {
  metadata::ConfigureVersioning command;
  CO_TRY_LET(command.bucket, bucket_id(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kVersionDocumentBytesMax));
  CO_TRY_LET(command.object_lock, parse_lock_configuration(document.text));
  CO_TRY(co_await metadata_of(request).execute(command));
  co_return Reply{};
}

}  // namespace firn::gateway
