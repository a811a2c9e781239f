#include "versions/version_writer.h"

#include <algorithm>
#include <utility>

#include "apply/extents.h"
#include "changes/change_log.h"
#include "firn/hash/checksum.h"
#include "rows/bytes.h"
#include "tiers/tier_references.h"
#include "versions/object_lock.h"
#include "versions/version_rows.h"

namespace firn::metadata {
namespace {

using State = Versioning::State;

Holder holder_of(const Object& version) { return {keys::HolderKind::object, version.order}; }

/// `sign` is 1 or -1.
void count(UsageChange& usage, const Object& version, std::int64_t sign) {
  const std::int64_t bytes = sign * static_cast<std::int64_t>(version.size_bytes);
  if (version.delete_marker) {
    usage.delete_markers += sign;
  } else if (is_latest(version)) {
    usage.objects += sign;
    usage.bytes += bytes;
  } else {
    usage.noncurrent_versions += sign;
    usage.noncurrent_bytes += bytes;
  }
  if (!version.tiered) return;
  usage.tiered_versions += sign;
  usage.tiered_bytes += bytes;
}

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

/// The part of `before` whose bytes `after` no longer refers to.
std::optional<Object> lost_bytes(const Object& before, const Object& after) {
  const bool loses_local = !before.slices.empty() && before.slices != after.slices;
  const bool loses_tiered = before.tiered && (!after.tiered || before.tiered->slices != after.tiered->slices);
  if (!loses_local && !loses_tiered) return std::nullopt;
  Object lost = before;
  if (!loses_local) lost.slices.clear();
  if (!loses_tiered) lost.tiered.reset();
  return lost;
}

}  // namespace

Result<VersionWriter> VersionWriter::open(Context& context, BucketId bucket) {
  VersionWriter writer(context, bucket);
  TRY_LET(writer.logs_changes_, counts_changes(context, bucket));
  // Every bucket with versioning settings counts its changes, so a plain bucket needs no second lookup.
  if (!writer.logs_changes_) return writer;
  TRY_LET(writer.versioning_, load_versioning(context.state, bucket));
  return writer;
}

Result<> VersionWriter::add(std::string_view key, Object& version, std::optional<Object> current, Change change) {
  std::optional<Object> newest = std::move(current), replaced;
  if (!newest && is_versioned()) {
    TRY_LET(newest, load_latest_marker(context_.state, bucket_, key));
  }
  if (versioning_.state != State::enabled && newest && newest->version.is_null()) {
    replaced.swap(newest);
  } else if (versioning_.state == State::suspended) {
    TRY_LET(replaced, load_version_row(context_.state, bucket_, key, VersionId{}));
  }
  const auto has_data = [](const std::optional<Object>& each) { return each && !each->delete_marker; };
  if (has_data(newest) || has_data(replaced)) TRY(check_unpinned(context_, bucket_, key));
  if (!version.delete_marker && version.attributes.retention.mode == RetentionMode::none) {
    TRY_LET(version.attributes.retention, default_retention(versioning_.default_retention, context_.command_ms));
  }
  if (replaced) TRY(check_removable(replaced->attributes, context_.command_ms, false));

  TRY_LET(version.version, next_id());
  // The new version may share extents with the one that it replaces.
  TRY(hold(context_, holder_of(version), version.slices));
  if (replaced) {
    TRY(destroy(key, *replaced, &version));
  } else {
    TRY(update_tier_references(context_, {.bucket = bucket_, .key = key}, nullptr, &version));
  }
  // 0 would mark it as the newest.
  if (newest) set_noncurrent_since(key, *std::move(newest), std::max<UnixMs>(context_.now_ms, 1));
  store(key, version);
  return finish(key, version, std::move(change));
}

Result<Deleted> VersionWriter::remove(const DeleteObject& wanted, const Cause& cause) {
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

  TRY(destroy(key, *found, nullptr));
  if (is_versioned() && is_latest(*found)) {
    TRY_LET(std::optional<Object> next, load_next_older(context_.state, bucket_, key, found->version.sequence));
    if (next) set_noncurrent_since(key, *std::move(next), 0);
  }
  TRY(finish(key, *found, {.kind = Change::Kind::version_removed, .cause = cause}));
  return Deleted{.existed = true, .marker = found->delete_marker ? std::optional(found->version) : std::nullopt};
}

Result<Deleted> VersionWriter::add_marker(std::string_view key, std::optional<Object> current, const Cause& cause) {
  const bool existed = current.has_value();
  Object marker{.order = context_.order, .modified_ms = context_.now_ms, .delete_marker = true};
  TRY(add(key, marker, std::move(current), {.kind = Change::Kind::marker_added, .cause = cause}));
  return Deleted{.existed = existed, .marker = marker.version};
}

Result<> VersionWriter::rewrite(std::string_view key, const Object& before, Object after, Change change) {
  // The previous release writes the same record at level 1.
  if (context_.progress.feature_level >= 2) after.changed = context_.order.log_index;
  if (const std::optional<Object> lost = lost_bytes(before, after)) {
    TRY(keep_for_consumers(context_, bucket_, key, *lost));
  }
  if (before.slices != after.slices) TRY(replace_slices(before, after));
  TRY(update_tier_references(context_, {.bucket = bucket_, .key = key}, &before, &after));
  erase(key, before);
  store(key, after);
  return finish(key, after, std::move(change));
}

Result<VersionId> VersionWriter::next_id() {
  if (!is_versioned()) return VersionId{};
  TRY_LET(const std::uint64_t sequence, reserve_sequence(context_, bucket_));
  if (versioning_.state != State::enabled) return VersionId{.sequence = sequence};
  // Each process starts its request ids at a random number, so a restored state does not repeat nonces.
  std::string source;
  append_little(source, context_.request_id);
  append_little(source, context_.command_ms);
  append_little(source, sequence);
  return VersionId{sequence, std::max<std::uint64_t>(xxh3(as_bytes(source), context_.order.log_index), 1)};
}

Result<> VersionWriter::destroy(std::string_view key, const Object& version, const Object* successor) {
  const bool has_bytes = !version.slices.empty() || version.tiered;
  if (logs_changes_ && has_bytes) TRY(keep_for_consumers(context_, bucket_, key, version));
  TRY(release(context_, holder_of(version), version.slices));
  TRY(update_tier_references(context_, {.bucket = bucket_, .key = key}, &version, successor));
  erase(key, version);
  return {};
}

/// Both lists are held under one name, so the old one goes first. A temporary reference keeps the extents of both.
Result<> VersionWriter::replace_slices(const Object& before, const Object& after) {
  const Holder temporary{keys::HolderKind::part, context_.order};
  const bool may_share = !before.slices.empty() && !after.slices.empty();
  if (may_share) TRY(hold(context_, temporary, after.slices));
  TRY(release(context_, holder_of(before), before.slices));
  TRY(hold(context_, holder_of(after), after.slices));
  return may_share ? release(context_, temporary, after.slices) : Result<>();
}

void VersionWriter::set_noncurrent_since(std::string_view key, Object version, UnixMs since_ms) {
  erase(key, version);
  version.noncurrent_since_ms = since_ms;
  store(key, version);
}

void VersionWriter::store(std::string_view key, const Object& version) {
  store_version_rows(context_.state, bucket_, key, version);
  count(usage_, version, 1);
}

void VersionWriter::erase(std::string_view key, const Object& version) {
  erase_version_rows(context_.state, bucket_, key, version);
  count(usage_, version, -1);
  moved_slices_ += version.slices.size() + (version.tiered ? version.tiered->slices.size() : 0);
}

Result<> VersionWriter::finish(std::string_view key, const Object& version, Change change) {
  TRY(change_usage(context_, bucket_, std::exchange(usage_, {})));
  if (!logs_changes_) return {};
  change.key = key;
  change.version = version.version;
  change.delete_marker = version.delete_marker;
  change.size_bytes = version.size_bytes;
  change.etag = version.etag;
  const Object* const remains = change.kind == Change::Kind::version_removed ? nullptr : &version;
  return record_change(context_, bucket_, std::move(change), remains);
}

}  // namespace firn::metadata
