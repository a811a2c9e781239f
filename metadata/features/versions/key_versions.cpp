#include "versions/key_versions.h"

#include <utility>

#include "rows/record.h"
#include "versions/version_rows.h"
#include "versions/version_writer.h"

namespace firn::metadata {
namespace {

/// Noncurrent delete markers count too.
Result<bool> has_newer_noncurrent(const Reader& state, BucketId bucket, const KeyedVersion& version,
                                  std::uint32_t wanted) {
  if (wanted == 0) return true;
  std::uint32_t counted = 0;
  const auto cursor = state.scan(kVersionRows.family, keys::versions_prefix(bucket, version.key),
                                 keys::version(bucket, version.key, version.object.version.sequence));
  for (; cursor->valid(); cursor->next()) {
    TRY(read_record_header(cursor->value()));
    // One more step would cross all the versions that were just deleted.
    if (record_extension(cursor->value()).noncurrent_since_ms != 0 && ++counted == wanted) return true;
  }
  TRY(cursor->status());
  return false;
}

}  // namespace

Result<std::optional<KeyedVersion>> load_version(const Reader& state, BucketId bucket, std::string_view key,
                                                 const std::optional<VersionId>& version) {
  TRY_LET(std::optional<Object> found, load_current(state, bucket, key));
  if (!found || (version && found->version != *version)) {
    TRY_LET(found, version ? load_version_row(state, bucket, key, *version) : load_latest_marker(state, bucket, key));
  }
  if (!found) return std::optional<KeyedVersion>();
  const bool latest = is_latest(*found);
  return std::optional(KeyedVersion{.key = std::string(key), .object = *std::move(found), .latest = latest});
}

Result<KeyedVersion> load_expected(const Context& context, BucketId bucket, const ExpectedVersion& expected) {
  if (context.command_ms == 0 || context.command_ms < expected.due_ms) {
    return error(Errc::precondition_failed, "the version is not due");
  }
  TRY_LET(std::optional<KeyedVersion> found, load_version(context.state, bucket, expected.key, expected.version));
  if (!found || found->object.order != expected.order || found->object.changed != expected.changed ||
      found->latest != expected.latest || found->object.noncurrent_since_ms != expected.noncurrent_since_ms) {
    return error(Errc::precondition_failed, "the version has changed");
  }
  TRY_LET(const bool enough, has_newer_noncurrent(context.state, bucket, *found, expected.newer_noncurrent_min));
  if (!enough) return error(Errc::precondition_failed, "too few noncurrent versions are newer");
  return *std::move(found);
}

Result<Deleted> delete_key(Context& context, BucketId bucket, const DeleteObject& wanted, const Cause& cause) {
  TRY_LET(VersionWriter writer, VersionWriter::open(context, bucket));
  return writer.remove(wanted, cause);
}

Result<> rewrite_version(Context& context, BucketId bucket, const KeyedVersion& before, Object after, Change change) {
  TRY_LET(VersionWriter writer, VersionWriter::open(context, bucket));
  return writer.rewrite(before.key, before.object, std::move(after), std::move(change));
}

}  // namespace firn::metadata
