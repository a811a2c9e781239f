#include "versions/version_writer.h"

#include <algorithm>
#include <utility>

#include "firn/hash/checksum.h"
#include "rows/bytes.h"
#include "sites/bindings.h"
#include "versions/delta_tables.h"
#include "versions/object_lock.h"
#include "versions/reachable_keys.h"
#include "versions/version_rows.h"

namespace firn::metadata {
namespace {

using State = Versioning::State;

bool is_conditional(const DeleteObject& wanted) {
  return !wanted.conditions.if_match.empty() || wanted.if_match_size || wanted.if_match_modified_ms;
}

/// As in S3, If-Match on a missing key fails, but the conditions on size and time do not.
Result<> check_delete_conditions(const DeleteObject& wanted, const Object* found) {
  constexpr UnixMs kSecondMs = 1'000;
  if (!is_conditional(wanted)) return {};
  if (found != nullptr && found->delete_marker) return Errc::precondition_failed;
  TRY(check_conditions({.if_match = wanted.conditions.if_match}, found));
  if (found == nullptr) return {};
  const bool size_matches = wanted.if_match_size.value_or(found->size_bytes) == found->size_bytes;
  const UnixMs expected_ms = wanted.if_match_modified_ms.value_or(found->modified_ms);
  return size_matches && expected_ms / kSecondMs == found->modified_ms / kSecondMs ? Result<>()
                                                                                   : Errc::precondition_failed;
}

/// These fail one key of a batch, and are decided before anything is written.
bool is_rejection(Errc code) {
  return code == Errc::no_such_key || code == Errc::precondition_failed || code == Errc::object_locked ||
         code == Errc::object_pinned || code == Errc::table_unsettled;
}

}  // namespace

Result<VersionWriter> VersionWriter::open(Context& context, BucketId bucket) {
  TRY_LET(const LogState log, load_log_state(context, bucket));
  VersionWriter writer(context, bucket, log);
  if (!log.numbers_versions) return writer;
  TRY_LET(writer.versioning_, load_versioning(context.state, bucket));
  return writer;
}

Result<> VersionWriter::expect_writable() const {
  return log_.mode >= LogMode::replica ? replica_error(context_.state, bucket_) : Result<>();
}

Result<> VersionWriter::add(std::string_view key, Object& version, std::optional<Object> current, Change change) {
  if (current) TRY(check_log_entry_is_kept(context_, bucket_, key, *current, version));
  return add_restored(key, version, std::move(current), std::move(change));
}

Result<> VersionWriter::add_restored(std::string_view key, Object& version, std::optional<Object> current,
                                     Change change) {
  TRY_LET(Displaced displaced, find_displaced(key, std::move(current), versioning_.state != State::enabled));
  if (!version.delete_marker && version.attributes.retention.mode == RetentionMode::none) {
    TRY_LET(version.attributes.retention, default_retention(versioning_.default_retention, context_.command_ms));
  }
  TRY_LET(version.version, next_id(versioning_.state != State::enabled));
  displaced.since_ms = context_.now_ms;
  TRY(editor_.insert(key, version, displaced));
  return record(key, version, std::move(change));
}

Result<> VersionWriter::add_imported(std::string_view key, Object& version, std::optional<Object> current,
                                     bool null_version, Change change) {
  TRY_LET(Displaced displaced, find_displaced(key, std::move(current), null_version || !is_versioned()));
  TRY_LET(version.version, next_id(null_version));
  displaced.since_ms = version.modified_ms;
  change.value = kImportedValue;
  TRY(editor_.insert(key, version, displaced));
  return record(key, version, std::move(change));
}

Result<VersionWriter::Displaced> VersionWriter::find_displaced(std::string_view key, std::optional<Object> current,
                                                               bool null_version) const {
  TRY(expect_writable());
  if (!current) TRY(check_key_is_reachable(context_.state, bucket_, key));
  Displaced displaced{.superseded = std::move(current)};
  std::optional<Object>& newest = displaced.superseded;
  if (!newest && is_versioned()) {
    TRY_LET(newest, load_latest_marker(context_.state, bucket_, key));
  }
  if (null_version && newest && newest->version.is_null()) {
    displaced.replaced.swap(newest);
  } else if (null_version && is_versioned()) {
    TRY_LET(displaced.replaced, load_version_row(context_.state, bucket_, key, VersionId{}));
  }
  const auto has_data = [](const std::optional<Object>& each) { return each && !each->delete_marker; };
  if (has_data(newest) || has_data(displaced.replaced)) TRY(check_unpinned(context_, bucket_, key));
  if (displaced.replaced) TRY(check_removable(displaced.replaced->attributes, context_.command_ms, false));
  return displaced;
}

Result<Deleted> VersionWriter::remove(const DeleteObject& wanted, const Cause& cause) {
  TRY(expect_writable());
  Result<Deleted> deleted = remove_or_reject(wanted, cause);
  if (deleted || !is_rejection(deleted.error().code)) return deleted;
  return Deleted{.failure = deleted.code(), .message = deleted.error().message};
}

Result<Deleted> VersionWriter::remove_or_reject(const DeleteObject& wanted, const Cause& cause) {
  const std::string& key = wanted.key;
  TRY_LET(std::optional<Object> found, load_current(context_.state, bucket_, key));
  // The removal of a noncurrent version cannot affect a table while the key has a current one.
  const bool current_stays = found && wanted.version && found->version != *wanted.version;
  if (current_stays) found.reset();
  if (!found && is_versioned()) {
    TRY_LET(found, wanted.version ? load_version_row(context_.state, bucket_, key, *wanted.version)
                                  : load_latest_marker(context_.state, bucket_, key));
  }
  // In a bucket that was never versioned, the null version stands for the key, as in release 0.1.0.
  if (!found && wanted.version && (is_versioned() || !wanted.version->is_null())) return Deleted{};
  TRY(check_delete_conditions(wanted, found ? &*found : nullptr));
  if (is_versioned() && !wanted.version && (found || !is_conditional(wanted))) {
    if (found && found->delete_marker) found.reset();
    return add_marker(key, std::move(found), cause);
  }
  if (!found) return Deleted{};
  TRY(check_removable(found->attributes, context_.command_ms, wanted.bypass_governance));
  if (!current_stays) TRY(check_unpinned(context_, bucket_, key));

  TRY(editor_.remove(key, *found));
  TRY(record(key, *found, {.kind = Change::Kind::version_removed, .cause = cause}));
  return Deleted{.existed = true, .marker = found->delete_marker ? std::optional(found->version) : std::nullopt};
}

Result<Deleted> VersionWriter::add_marker(std::string_view key, std::optional<Object> current, const Cause& cause) {
  const bool existed = current.has_value();
  Object marker{.order = context_.order, .modified_ms = context_.now_ms, .delete_marker = true};
  TRY(add(key, marker, std::move(current), {.kind = Change::Kind::marker_added, .cause = cause}));
  return Deleted{.existed = existed, .marker = marker.version};
}

Result<> VersionWriter::rewrite(std::string_view key, const Object& before, Object after, Change change) {
  TRY(editor_.rewrite(key, before, after));
  return record(key, after, std::move(change));
}

Result<VersionId> VersionWriter::next_id(bool null_version) {
  if (!is_versioned()) return VersionId{};
  TRY_LET(const std::uint64_t sequence, reserve_sequence(context_, bucket_));
  if (null_version) return VersionId{.sequence = sequence};
  // Each process starts its request ids at a random number, so a restored state does not repeat nonces.
  std::string source;
  append_little(source, context_.request_id);
  append_little(source, context_.command_ms);
  append_little(source, sequence);
  return VersionId{sequence, std::max<std::uint64_t>(xxh3(as_bytes(source), context_.order.log_index), 1)};
}

Result<> VersionWriter::record(std::string_view key, const Object& version, Change change) {
  if (!log_.counts) return {};
  change.key = key;
  change.version = version.version;
  change.delete_marker = version.delete_marker;
  change.size_bytes = version.size_bytes;
  change.etag = version.etag;
  const Object* const remains = change.kind == Change::Kind::version_removed ? nullptr : &version;
  return record_change(context_, bucket_, std::move(change), remains);
}

}  // namespace firn::metadata
