#include "s3/replication/handlers.h"

#include <string>
#include <string_view>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/metadata/versions.h"
#include "firn/objects/store.h"
#include "firn/push/configuration.h"
#include "s3/authorization.h"
#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/replication/document.h"
#include "s3/replication/status_header.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/s3_errors.h"
#include "s3/version_documents.h"

namespace firn::gateway {
namespace {

using VersioningState = metadata::Versioning::State;

/// S3's limit.
constexpr std::size_t kReplicationBytesMax = 2 << 20;

constexpr S3ErrorRow kNoConfiguration = {Errc::not_found, 404, "ReplicationConfigurationNotFoundError",
                                         "The replication configuration was not found"};

Task<> require_versioning(metadata::Client& client, BucketId bucket) {
  CO_TRY_LET(const metadata::Versioning versioning, co_await metadata::read_versioning(client, bucket));
  if (versioning.state == VersioningState::enabled) co_return Unit{};
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await client.read(query));
  if (level < 2) co_return Errc::feature_level_required;
  co_return client_error(Errc::invalid_request,
                         "Versioning must be 'Enabled' on the bucket to apply a replication configuration");
}

Task<> store(Request& request, BucketId bucket, push::Configuration configuration) {
  const auto written = co_await push::write_configuration(metadata_of(request), bucket, std::move(configuration));
  invalidate_replication_cache();
  co_return written;
}

}  // namespace

// The identity lets a Firn that replicates into this bucket detect that it is its own source.
Task<Reply> get_bucket_replication(Request& request) {
  metadata::Client& client = metadata_of(request);
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto stored, co_await push::read_configuration(client, bucket));
  CO_TRY_LET(std::string identity, co_await push::read_identity(client, bucket, stored.configuration));
  Reply reply;
  if (stored.configuration.rules.empty()) {
    const ErrorElement elements[] = {{"BucketName", request.bucket}};
    reply = error_reply(kNoConfiguration, request, elements);
  } else {
    reply.add("Content-Type", "application/xml");
    reply.content = render_replication(stored.configuration);
  }
  if (identity != to_string(Uuid{})) reply.add(std::string(push::kIdentityHeader), std::move(identity));
  co_return reply;
}

Task<Reply> put_bucket_replication(Request& request) {
  metadata::Client& client = metadata_of(request);
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kReplicationBytesMax));
  CO_TRY_LET(push::Configuration configuration, parse_replication(document.text));
  configuration.bucket = request.bucket;
  for (push::Rule& rule : configuration.rules) {
    if (rule.id.empty()) rule.id = to_string(random_uuid());
  }
  CO_TRY(co_await require_versioning(client, bucket));
  CO_TRY_LET(const push::TargetsByName targets, co_await push::read_targets(client));
  CO_TRY(push::resolve_targets(configuration, targets));
  CO_TRY(co_await store(request, bucket, std::move(configuration)));
  co_return Reply{};
}

// Deleting an absent configuration writes nothing, so it also succeeds at feature level 1.
Task<Reply> delete_bucket_replication(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  const push::Configuration none;
  CO_TRY(co_await store(request, bucket, none));
  // MinIO's Go client, and so mc, takes S3's 204 for an error here.
  if (request.header("User-Agent").find(" minio-go/") != std::string_view::npos) co_return Reply{};
  co_return Reply{.status = 204};
}

// The check can race with PutBucketReplication, and does not see other sites. So replication also handles null
// versions.
Task<Reply> put_versioning_unless_replicated(Request& request) {
  metadata::ConfigureVersioning command;
  CO_TRY_LET(command.bucket, bucket_id(request));
  CO_TRY_LET(const auto stored, co_await push::read_configuration(metadata_of(request), command.bucket));
  if (stored.configuration.rules.empty()) co_return co_await put_bucket_versioning(request);
  CO_TRY_LET(const Document document, co_await read_document(request, kVersionDocumentBytesMax));
  CO_TRY_LET(command.state, parse_versioning(document.text));
  if (command.state != VersioningState::enabled) {
    co_return client_error(Errc::invalid_bucket_state,
                           "A replication configuration is present on this bucket, so you cannot change the versioning "
                           "state. To change the versioning state, first delete the replication configuration.");
  }
  CO_TRY(co_await metadata_of(request).execute(command));
  co_return Reply{};
}

}  // namespace firn::gateway
