#include <utility>

#include "apply/entries.h"
#include "lifecycle/due_index.h"
#include "query/table_claims.h"
#include "typed/define.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

/// An upload has at most this many parts. A command starts no further abort once it has dropped as many.
constexpr std::uint32_t kPartsPerCommand = 10'000;

using Rejection = std::optional<Errc>;

/// Removing the newest marker of a key that has other versions would undo its deletion.
Result<bool> hides_versions(const Context& context, BucketId bucket, const KeyedVersion& marker) {
  TRY_LET(const auto page,
          scan_versions(context.state, {.bucket = bucket, .prefix = marker.key, .exact = true, .limit = 2}));
  return page.truncated || page.rows.size() > 1;
}

Result<Rejection> expire_version(Context& context, BucketId bucket, const ExpectedVersion& expected,
                                 std::size_t& slices) {
  if (slices >= kSlicesPerBatch) return Rejection(Errc::slow_down);
  auto loaded = load_expected(context, bucket, expected);
  if (loaded.code() == Errc::precondition_failed) return Rejection(Errc::precondition_failed);
  TRY_LET(const KeyedVersion found, std::move(loaded));

  // With its guard off, a table may need a version that was overwritten or deleted. So all versions of its keys stay.
  TRY_LET(const TableClaim claim, query::table_claim(context.state, bucket, found.key));
  if (claim == TableClaim::pinned) return Rejection(Errc::object_pinned);
  if (claim == TableClaim::undecided) return Rejection(Errc::table_unsettled);

  if (found.latest && found.object.delete_marker) {
    TRY_LET(const bool hides, hides_versions(context, bucket, found));
    if (hides) return Rejection(Errc::precondition_failed);
  }
  DeleteObject wanted{.key = found.key};
  if (!found.latest || found.object.delete_marker) wanted.version = found.object.version;
  TRY_LET(const Deleted deleted, delete_key(context, bucket, wanted, Cause{.kind = Cause::Kind::lifecycle}));
  slices += count_slices(found.object);
  return deleted.failure;
}

Result<Rejection> abort_upload(Context& context, BucketId bucket, const ExpiredUpload& expired, std::uint32_t& rows) {
  if (context.command_ms == 0 || context.command_ms < expired.due_ms) return Rejection(Errc::precondition_failed);
  if (rows >= kPartsPerCommand) return Rejection(Errc::slow_down);
  auto loaded = load_upload(context, bucket, expired.key, expired.id);
  if (loaded.code() == Errc::no_such_upload) return Rejection(Errc::no_such_upload);
  TRY_LET(const Upload upload, std::move(loaded));
  TRY_LET(const std::uint32_t dropped, drop_upload(context, bucket, upload, kPartsPerCommand + 1));
  rows += dropped;
  return Rejection();
}

Result<std::vector<Rejection>> expire_versions(Context& context, const ExpireVersions& command) {
  TRY(check_limit(command.versions.size() + command.uploads.size(), kDueItemsMax, "expirations in one command"));
  TRY(check_rules_revision(context, command.bucket, command.rules));
  std::vector<Rejection> rejections;
  std::size_t slices = 0;
  for (const ExpectedVersion& version : command.versions) {
    TRY_LET(const Rejection rejection, expire_version(context, command.bucket, version, slices));
    rejections.push_back(rejection);
  }
  std::uint32_t rows = 0;
  for (const ExpiredUpload& upload : command.uploads) {
    TRY_LET(const Rejection rejection, abort_upload(context, command.bucket, upload, rows));
    rejections.push_back(rejection);
  }
  return rejections;
}

}  // namespace

extern const CommandType kExpireVersions = command_type<expire_versions>(2, never_grows);

}  // namespace firn::metadata
