#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "apply/context.h"
#include "changes/change_log.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/versions.h"
#include "versions/version_editor.h"

namespace firn::metadata {

/// `Change::value` of a version that superseded its predecessor at its own modification time.
inline constexpr std::string_view kImportedValue = "imported";

/// Adds, removes and rewrites the versions of one bucket within one command.
///
/// Each call keeps records, references to local and tiered bytes, usage and the change log consistent. It enforces
/// object lock and the guard of tables before it writes anything. In a replica, only moves between tiers succeed.
class VersionWriter {
 public:
  /// Reads the bucket's settings. It does not check that the bucket exists.
  static Result<VersionWriter> open(Context& context, BucketId bucket);

  const Versioning& versioning() const { return versioning_; }
  bool is_versioned() const { return versioning_.state != Versioning::State::off; }

  /// Errc::read_only_replica. Call it before checks whose result could be stale in a replica.
  Result<> expect_writable() const;

  /// Makes `version` the newest of its key, and gives it its id and the default retention. `current` is the key's
  /// current version. A null version replaces the key's previous null version.
  Result<> add(std::string_view key, Object& version, std::optional<Object> current, Change change);
  /// The same, but it may replace a protected Delta log entry. A restore that kept one would mix two tables.
  Result<> add_restored(std::string_view key, Object& version, std::optional<Object> current, Change change);

  /// Like `add`, for a version from another store. It gets no default retention, and its predecessor is noncurrent
  /// since `version.modified_ms`. In a versioned bucket `null_version` decides its kind of id, even if versioning is
  /// enabled.
  Result<> add_imported(std::string_view key, Object& version, std::optional<Object> current, bool null_version,
                        Change change);

  /// DeleteObject for one key. A rejection is in `Deleted::failure`.
  Result<Deleted> remove(const DeleteObject& wanted, const Cause& cause);

  /// See `rewrite_version`.
  Result<> rewrite(std::string_view key, const Object& before, Object after, Change change);

  /// The slices of all versions that were removed or changed their row so far. It bounds the size of a batch.
  std::size_t moved_slices() const { return editor_.moved_slices(); }

 private:
  using Displaced = VersionEditor::Displaced;

  VersionWriter(Context& context, BucketId bucket, LogState log)
      : context_(context), bucket_(bucket), log_(log), editor_(context, bucket, !log.counts) {}

  /// Also checks the role, pins and locks.
  Result<Displaced> find_displaced(std::string_view key, std::optional<Object> current, bool null_version) const;
  Result<Deleted> remove_or_reject(const DeleteObject& wanted, const Cause& cause);
  Result<Deleted> add_marker(std::string_view key, std::optional<Object> current, const Cause& cause);
  Result<VersionId> next_id(bool null_version);
  /// Logs one effect.
  Result<> record(std::string_view key, const Object& version, Change change);

  Context& context_;
  BucketId bucket_;
  LogState log_;
  Versioning versioning_;
  VersionEditor editor_;
};

}  // namespace firn::metadata
