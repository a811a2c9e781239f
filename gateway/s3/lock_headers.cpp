#include "s3/lock_headers.h"

#include <boost/beast/core/string.hpp>
#include <cstdint>
#include <string>

#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/metadata/versions.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/error_elements.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"
#include "s3/version_documents.h"

namespace firn::gateway {
namespace {

bool may_read(const Request& request, std::string_view action, const metadata::Attributes& attributes) {
  metadata::Object object;
  object.attributes = attributes;
  return authorize(request, action, {.bucket = request.bucket, .name = request.key, .object = &object}).has_value();
}

Result<metadata::Retention> retention_of_headers(const Request& request) {
  const std::string_view mode_text = request.header(kLockModeHeader);
  const std::string_view until_text = request.header(kRetainUntilHeader);
  if (mode_text.empty() || until_text.empty()) {
    return invalid_argument("x-amz-object-lock-retain-until-date and x-amz-object-lock-mode must both be supplied",
                            mode_text.empty() ? kLockModeHeader : kRetainUntilHeader, "");
  }
  const auto mode = parse_retention_mode(mode_text);
  if (!mode) return invalid_argument("Unknown wormMode directive.", kLockModeHeader, mode_text);
  const auto until_ms = parse_rfc3339(until_text);
  if (!until_ms) {
    return invalid_argument("The retain until date must be provided in ISO 8601 format", kRetainUntilHeader,
                            until_text);
  }
  TRY(check_retain_until(request, *until_ms, kRetainUntilHeader));
  return metadata::Retention{.mode = *mode, .until_ms = *until_ms};
}

}  // namespace

Result<> read_lock_headers(const Request& request, metadata::Attributes& attributes) {
  if (request.has_header(kLockModeHeader) || request.has_header(kRetainUntilHeader)) {
    TRY_LET(attributes.retention, retention_of_headers(request));
  }
  if (request.has_header(kLegalHoldHeader)) {
    const std::string_view text = request.header(kLegalHoldHeader);
    const auto hold = parse_legal_hold_status(text);
    if (!hold) return invalid_argument("Legal Hold must be either of 'ON' or 'OFF'", kLegalHoldHeader, text);
    attributes.legal_hold = *hold;
  }
  return Unit{};
}

Task<> require_object_lock(const Request& request, BucketId bucket) {
  metadata::Client& client = metadata_of(request);
  CO_TRY_LET(const metadata::Versioning versioning, co_await metadata::read_versioning(client, bucket));
  if (versioning.object_lock) co_return Unit{};
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await client.read(query));
  if (level < 2) co_return error(Errc::feature_level_required);
  co_return client_error(Errc::invalid_request, "Bucket is missing Object Lock Configuration");
}

Result<> check_retain_until(const Request& request, UnixMs until_ms, std::string_view name) {
  if (until_ms > request.received_ms) return Unit{};
  return invalid_argument("The retain until date must be in the future!", name, rfc3339(until_ms));
}

Task<bool> bypasses_governance(const Request& request, std::string_view key,
                               std::optional<metadata::VersionId> version) {
  if (!boost::beast::iequals(request.header("x-amz-bypass-governance-retention"), "true")) co_return false;
  const Need need{"s3:BypassGovernanceRetention", {.bucket = request.bucket, .name = key}, version};
  const Result<> allowed = co_await request.access->require(need);
  if (!allowed && allowed.code() != Errc::access_denied) co_return allowed.error();
  co_return allowed.has_value();
}

void add_lock_headers(Reply& reply, const Request& request, const metadata::Attributes& attributes) {
  const metadata::Retention& retention = attributes.retention;
  if (retention.mode != metadata::RetentionMode::none && may_read(request, "s3:GetObjectRetention", attributes)) {
    reply.add(std::string(kLockModeHeader), std::string(name_of(retention.mode)));
    reply.add(std::string(kRetainUntilHeader), rfc3339(retention.until_ms));
  }
  if (attributes.legal_hold != metadata::LegalHold::unset && may_read(request, "s3:GetObjectLegalHold", attributes)) {
    reply.add(std::string(kLegalHoldHeader), std::string(name_of(attributes.legal_hold)));
  }
}

}  // namespace firn::gateway
