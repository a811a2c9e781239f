#include "s3/version_ids.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "firn/metadata/checked_change.h"
#include "firn/metadata/versions.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/error_elements.h"
#include "s3/minio/dialect.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kDeleteMarker = "DeleteMarker";

struct VersionAction {
  std::string_view current, version;
};
constexpr auto kVersionActions = std::to_array<VersionAction>({
    {"s3:GetObject", "s3:GetObjectVersion"},
    {"s3:DeleteObject", "s3:DeleteObjectVersion"},
    {"s3:GetObjectAttributes", "s3:GetObjectVersionAttributes"},
    {"s3:GetObjectAcl", "s3:GetObjectVersionAcl"},
    {"s3:PutObjectAcl", "s3:PutObjectVersionAcl"},
    {"s3:GetObjectTagging", "s3:GetObjectVersionTagging"},
    {"s3:PutObjectTagging", "s3:PutObjectVersionTagging"},
    {"s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging"},
});

bool is_marker_not_allowed(const Error& failure) {
  return failure.code == Errc::method_not_allowed &&
         std::ranges::any_of(elements_of(failure), [](const ErrorElement& each) { return each.text == kDeleteMarker; });
}

/// Applies the change only to a record on which the request's rights were decided.
Task<metadata::VersionId> change_authorized_record(const Request& request, metadata::ChangeVersion change) {
  constexpr int kAttemptsMax = 8;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    CO_TRY_LET(const metadata::Object object, co_await find_asked_version(request, change.bucket, change.version));
    const metadata::ChangeCheckedVersion checked{
        .bucket = change.bucket, .change = change, .order = object.order, .changed = object.changed};
    auto changed = co_await metadata_of(request).execute(checked);
    if (changed.code() != Errc::source_changed) co_return changed;
  }
  co_return Errc::slow_down;
}

}  // namespace

Result<AskedVersion> asked_version(const Request& request) {
  const std::string* text = request.query.find("versionId");
  if (text == nullptr) return AskedVersion();
  if (text->empty()) return invalid_argument("Version id cannot be the empty string", "versionId", "");
  return parse_asked_version(*text);
}

Result<AskedVersion> parse_asked_version(std::string_view text) {
  constexpr std::size_t kVersionIdBytes = 32;  // The length of AWS's version ids, and of ours.
  if (text.empty()) return AskedVersion();
  if (const AskedVersion version = metadata::parse_version_id(text)) return version;
  if (text.size() == kVersionIdBytes) return Errc::no_such_version;
  return invalid_argument("Invalid version id specified", "versionId", text);
}

Task<metadata::Object> find_asked_version(const Request& request, BucketId bucket, AskedVersion version) {
  CO_TRY_LET(auto found, co_await find_version(request, bucket, request.key, version));
  CO_TRY(authorize_object(request, found.object));
  if (found.object.delete_marker) co_return marker_not_allowed(request);
  co_return std::move(found.object);
}

Task<Reply> change_asked_version(const Request& request, metadata::ChangeVersion change) {
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  CO_TRY_LET(change.bucket, bucket_id(request));
  change.key = request.key;
  change.version = version;
  change.cause = cause_of(request);
  Result<metadata::VersionId> changed;
  if (request.access->depends_on_object(request.bucket, request.key)) {
    changed = co_await change_authorized_record(request, std::move(change));
  } else {
    changed = co_await metadata_of(request).execute(std::move(change));
  }
  if (changed.code() == Errc::method_not_allowed) co_return marker_not_allowed(request);
  if (!changed) co_return changed.error();
  Reply reply;
  add_object_version(reply, request, *changed, version);
  co_return reply;
}

void add_object_version(Reply& reply, const Request& request, const metadata::VersionId& version,
                        const AskedVersion& asked) {
  const KnownBucket* const bucket = request.access->buckets().loaded(request.bucket);
  const bool is_versioned = bucket != nullptr && bucket->settings && bucket->settings->is_versioned;
  add_version_id(reply, version, is_versioned ? AskedVersion(version) : asked);
}

void add_version_id(Reply& reply, const metadata::VersionId& version, const AskedVersion& asked,
                    std::string_view header) {
  if (asked || !version.is_null()) reply.add(std::string(header), metadata::to_string(version));
}

void add_delete_marker(Reply& reply, const metadata::VersionId& marker) {
  reply.add("x-amz-delete-marker", "true");
  add_version_id(reply, marker, marker);
}

Error marker_not_allowed(const Request& request, const AskedVersion& current) {
  if (!request.query.has("versionId") && has_minio_dialect(request)) return error(Errc::no_such_key);
  return with_elements(error(Errc::method_not_allowed),
                       {{"Method", std::string(boost::beast::http::to_string(request.method))},
                        {"ResourceType", std::string(kDeleteMarker)},
                        {"VersionId", current ? to_string(*current) : std::string()}});
}

void add_marker_of_failure(Reply& reply, const Error& failure, const Request& request) {
  if (const auto marker = metadata::delete_marker_of(failure)) {
    add_delete_marker(reply, *marker);
  } else if (is_marker_not_allowed(failure)) {
    reply.add("Allow", "DELETE");
    if (const auto named = asked_version(request); named && *named) add_delete_marker(reply, **named);
    for (const ErrorElement& element : elements_of(failure)) {
      const auto current = element.name == "VersionId" ? metadata::parse_version_id(element.text) : std::nullopt;
      if (current) add_delete_marker(reply, *current);
    }
  }
}

std::string_view action_on_version(std::string_view action) {
  const auto* const row = std::ranges::find(kVersionActions, action, &VersionAction::current);
  return row == kVersionActions.end() ? action : row->version;
}

}  // namespace firn::gateway
