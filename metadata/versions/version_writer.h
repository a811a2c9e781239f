#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "apply/context.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/versions.h"

namespace firn::metadata {

/// Adds, removes and rewrites the versions of one bucket within one command.
///
/// Each call keeps records, references to local and tiered bytes, usage and the change log consistent. It enforces
/// object lock and the guard of tables before it writes anything.
class VersionWriter {
 public:
  /// Reads the bucket's settings. It does not check that the bucket exists.
  static Result<VersionWriter> open(Context& context, BucketId bucket);

  const Versioning& versioning() const { return versioning_; }
  bool is_versioned() const { return versioning_.state != Versioning::State::off; }

  /// Makes `version` the newest of its key, and gives it its id and the default retention. `current` is the key's
  /// current version. A null version replaces the key's previous null version.
  Result<> add(std::string_view key, Object& version, std::optional<Object> current, Change change);

  /// DeleteObject for one key. A rejection is in `Deleted::failure`.
  Result<Deleted> remove(const DeleteObject& wanted, const Cause& cause);

  /// See `rewrite_version`.
  Result<> rewrite(std::string_view key, const Object& before, Object after, Change change);

  /// The slices of all versions that were removed or changed their row so far. It bounds the size of a batch.
  std::size_t moved_slices() const { return moved_slices_; }

 private:
  VersionWriter(Context& context, BucketId bucket) : context_(context), bucket_(bucket) {}

  Result<Deleted> remove_or_reject(const DeleteObject& wanted, const Cause& cause);
  Result<Deleted> add_marker(std::string_view key, std::optional<Object> current, const Cause& cause);
  Result<VersionId> next_id();
  /// The only function that removes a version. It must have passed `check_removable`. `successor` may be null.
  Result<> destroy(std::string_view key, const Object& version, const Object* successor);
  Result<> replace_slices(const Object& before, const Object& after);
  void set_noncurrent_since(std::string_view key, Object version, UnixMs since_ms);
  void store(std::string_view key, const Object& version);
  void erase(std::string_view key, const Object& version);
  /// Writes the usage and the change row of one effect.
  Result<> finish(std::string_view key, const Object& version, Change change);

  Context& context_;
  BucketId bucket_;
  Versioning versioning_;
  bool logs_changes_ = false;
  UsageChange usage_;
  std::size_t moved_slices_ = 0;
};

}  // namespace firn::metadata
