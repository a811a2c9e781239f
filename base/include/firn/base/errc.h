#pragma once

#include <cstdint>
#include <string_view>

namespace firn {

/// Every way an operation can fail, for all modules. Append only: the numbers travel between nodes and into logs.
/// The gateway maps each to one S3 answer (gateway/s3/s3_errors.h has one row per enumerator, checked at compile time).
enum class Errc : std::uint16_t {
  // Ours: a bug or a machine in trouble.
  internal,
  io_error,    ///< A drive or file returned EIO or similar. After a write, the caller fences the drive.
  drive_out,   ///< The drive is fenced, absent or closed.
  drive_full,  ///< No segment may be taken without eating into the drive's reserve.
  corrupt,     ///< A checksum, magic number or identity did not have the expected value.
  not_found,   ///< An extent, record or configuration entry that is not there.
  already_exists,
  stale_epoch,          ///< An append under a set epoch older than the drive holds.
  stale_lease,          ///< First holder for an extent whose write lease is closed.
  unsupported_version,  ///< A format or command version this build does not know.
  ambiguous,            ///< A proposal whose outcome is not known (leader lost, log failed).
  cancelled,            ///< The server is stopping, or the peer disconnected.
  source_changed,       ///< A by-reference copy whose source version is no longer current: read it again.

  // Capacity.
  slow_down,               ///< Not admitted: a memory or queue limit is reached.
  durability_unavailable,  ///< Fewer drives are in than a durable write needs.
  insufficient_storage,
  request_timeout,

  // Authentication.
  access_denied,
  invalid_access_key_id,
  signature_does_not_match,
  request_time_too_skewed,
  request_expired,
  authorization_header_malformed,
  authorization_query_parameters_error,
  missing_security_header,
  invalid_token,

  // Names and state.
  no_such_bucket,
  no_such_key,
  no_such_version,
  no_such_upload,
  no_such_bucket_policy,
  bucket_already_exists,
  bucket_already_owned_by_you,
  bucket_not_empty,
  invalid_bucket_name,
  key_too_long,
  too_many_buckets,

  // Conditions.
  precondition_failed,
  not_modified,
  conditional_request_conflict,

  // Requests.
  invalid_argument,
  invalid_request,
  invalid_uri,
  invalid_range,
  invalid_part,
  invalid_part_order,
  invalid_part_number,
  entity_too_small,
  entity_too_large,
  incomplete_body,
  missing_content_length,
  missing_request_body,
  bad_digest,
  invalid_digest,
  content_sha256_mismatch,
  malformed_xml,
  malformed_trailer,
  metadata_too_large,
  request_header_too_large,
  max_message_length_exceeded,
  invalid_tag,
  invalid_storage_class,
  invalid_location_constraint,
  illegal_location_constraint,
  method_not_allowed,
  not_implemented,
  bad_request,
  access_control_list_not_supported,
  invalid_bucket_acl,

  // Between nodes.
  drive_unreachable,  ///< The drive's node is unreachable or timed out. The operation may have taken effect.

  // Feature level 2.
  feature_level_required,  ///< The request needs `firn raise-level` first.
  revision_mismatch,       ///< A compare-and-swap found another revision.
  stale_attempt,           ///< A later attempt of the job has started.
  cors_forbidden,
  unauthenticated,  ///< No valid credentials, on a route that returns 401.

  // Tables.
  object_pinned,    ///< The object is a live file of a catalog table.
  table_unsettled,  ///< Pinned by a table whose expired files are not released yet.
  no_such_namespace,
  no_such_table,
  no_such_view,
  namespace_not_empty,
  commit_conflict,     ///< A requirement of a table commit does not hold.
  location_conflict,   ///< A table location overlaps that of another table.
  missing_table_file,  ///< A commit names a file that does not exist.
  unprocessable,       ///< A well-formed request that contradicts itself.

  // Versions and tiers.
  object_locked,  ///< Retention or a legal hold protects the version.
  invalid_bucket_state,
  invalid_retention_period,
  no_such_object_lock_configuration,  ///< The version has no retention or legal hold.
  consumer_lost,                      ///< The change log was trimmed beyond the consumer's cursor.
  invalid_object_state,
  restore_in_progress,
  tier_unavailable,  ///< The remote store of a tier does not respond.

  // Sites.
  read_only_replica,  ///< Another site writes the bucket.
  replica_not_ready,  ///< The bucket's first sync has not finished.
  site_unreachable,
  site_diverged,      ///< A position is not part of the other site's history.
  site_conflict,      ///< The state of a site or bucket does not allow the request.
  unreadable_source,  ///< The other site cannot read the bytes of a version.

  // Identity and encryption.
  expired_token,
  invalid_identity_token,
  identity_provider_unavailable,
  authorizer_unavailable,  ///< The external authoriser gave no decision.
  too_many_attempts,
  malformed_policy,
  packed_policy_too_large,
  validation_error,  ///< An invalid parameter of an IAM or STS call.
  no_such_entity,
  entity_already_exists,
  delete_conflict,
  limit_exceeded,
  quota_exceeded,
  malformed_acl,
  unresolvable_grant,
  malformed_post_request,
  invalid_policy_document,
  invalid_encryption_algorithm,
  kms_not_configured,
  kms_unavailable,  ///< The KMS does not respond, or cannot unwrap a key.
  no_such_kms_key,

  // Protected tables.
  delta_log_entry_exists,

  kCount,
};

/// The enumerator's name, for logs and metrics.
std::string_view to_string(Errc code);

}  // namespace firn
