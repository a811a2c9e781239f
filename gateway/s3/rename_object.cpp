#include "firn/metadata/table_claims.h"
#include "firn/objects/store.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/conditions.h"
#include "s3/copy_source.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/lock_headers.h"
#include "s3/object_headers.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"
#include "s3/version_ids.h"

namespace firn::gateway {

namespace {

/// Apply cannot compare dates, so they are compared here, and the object is pinned by its ETag. The rename is rejected
/// if the object changes before it is applied.
Task<std::string> check_dates(Request& request, BucketId bucket, std::string key, ReadConditions conditions) {
  CO_TRY_LET(const auto found, co_await find_version(request, bucket, key));
  CO_TRY(authorize_source(request, request.bucket, key, found.object));
  auto held = check_conditions(conditions, found.object);
  if (held.code() == Errc::not_modified) co_return error(Errc::precondition_failed, "If-Modified-Since");
  CO_TRY(held);
  co_return found.object.etag;
}

bool has_dates(const ReadConditions& conditions) {
  return conditions.if_modified_since || conditions.if_unmodified_since;
}

/// Apply compares one strong tag. A list or a weak tag is evaluated like a date.
bool is_list_or_weak(std::optional<std::string_view> tags) {
  return tags && (tags->find(',') != std::string_view::npos || tags->starts_with("W/"));
}

/// The object keeps its tags and its ACL, so the caller must be allowed to give them to the new key.
Task<> authorize_carried(const Request& request, BucketId bucket, std::string_view key) {
  const auto found = co_await find_version(request, bucket, key);
  if (found.code() == Errc::no_such_key) co_return Unit{};
  if (!found) co_return found.error();
  const metadata::Attributes& attributes = found->object.attributes;
  if (!attributes.tags.empty()) CO_TRY(authorize_new_tags(request, attributes.tags));
  if (attributes.acl.empty()) co_return Unit{};
  co_return request.access->require_by_policies(
      {.action = "s3:PutObjectAcl", .resource = {request.bucket, request.key}, .on_new_object = true});
}

/// Apply cannot compare tags or ACLs. If they changed after the check, the object is moved back.
Task<metadata::Committed> rename_with_attributes(const Request& request, metadata::RenameObject rename) {
  metadata::RenameObject back{.bucket = rename.bucket, .source_key = rename.key, .key = rename.source_key};
  back.cause = rename.cause;
  CO_TRY(co_await authorize_carried(request, back.bucket, back.key));
  CO_TRY_LET(const metadata::Committed renamed, co_await request.store->rename(std::move(rename)));
  const Result<> allowed = co_await authorize_carried(request, back.bucket, back.source_key);
  if (allowed.code() != Errc::access_denied) co_return renamed;
  const auto now = co_await request.store->find_version(back.bucket, back.source_key, std::nullopt, false);
  if (!now || now->object.order != renamed.order) co_return renamed;  // Another writer has replaced it.
  back.source_conditions.if_match = now->object.etag;
  back.conditions.if_none_match = "*";
  CO_TRY(co_await request.store->rename(std::move(back)));
  co_return allowed.error();
}

/// A source that does not exist is left for the rename to report.
Task<> check_quota_of_rename(const Request& request, const metadata::RenameObject& rename) {
  if (!has_quota(request) || rename.key.size() <= rename.source_key.size()) co_return Unit{};
  const auto found = co_await find_version(request, rename.bucket, rename.source_key);
  if (found.code() == Errc::no_such_key) co_return Unit{};
  if (!found) co_return found.error();
  co_return co_await check_metadata_quota(request, bytes_of(found->object.attributes));
}

/// Decides what can be decided here, and has the metadata do the rest.
Task<metadata::Committed> rename_if_allowed(Request& request, metadata::RenameObject rename) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  rename.bucket = bucket;
  CO_TRY(co_await check_quota_of_rename(request, rename));
  const ReadConditions of_source = rename_source_conditions(request);
  const ReadConditions of_target = read_conditions(request);
  rename.source_conditions = {.if_match = condition_tag(of_source.if_match),
                              .if_none_match = condition_tag(of_source.if_none_match)};
  const bool rights_depend_on_it = request.access->depends_on_object(request.bucket, rename.source_key);
  if (rights_depend_on_it || has_dates(of_source) || is_list_or_weak(of_source.if_match) ||
      is_list_or_weak(of_source.if_none_match)) {
    CO_TRY_LET(rename.source_conditions.if_match, co_await check_dates(request, bucket, rename.source_key, of_source));
  }
  if (has_dates(of_target)) {
    CO_TRY_LET(rename.conditions.if_match, co_await check_dates(request, bucket, rename.key, of_target));
  }
  co_return co_await rename_with_attributes(request, std::move(rename));
}

}  // namespace

// RenameObject: one command moves the record; an object of the new name is replaced unless a condition forbids it.
Task<Reply> rename_object(Request& request) {
  if (request.header("x-amz-rename-source").empty()) co_return missing_header("x-amz-rename-source");
  for (const std::string_view header : kLockHeaders) {
    if (request.has_header(header)) co_return unsupported_header(header);
  }
  metadata::RenameObject rename{.key = request.key, .cause = cause_of(request)};
  CO_TRY_LET(rename.source_key, rename_source_of(request));
  if (rename.source_key == rename.key) {
    co_return client_error(Errc::invalid_request, "An object cannot be renamed to its own name.");
  }
  // A rename keeps the object's time, so a restore could not tell it from the table's own file.
  if (rename.key.starts_with(metadata::kTrashRoot)) {
    co_return client_error(Errc::invalid_request, "An object cannot be renamed into the trash of tables.");
  }
  CO_TRY_LET(rename.conditions, write_tags(request));
  SourceName from{request.bucket, rename.source_key};
  const auto renamed = co_await rename_if_allowed(request, std::move(rename));
  if (!renamed) co_return co_await copy_failure(request, renamed.error(), std::move(from));
  Reply reply;
  add_object_version(reply, request, renamed->version);
  co_return reply;
}

}  // namespace firn::gateway
