#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "apply/context.h"
#include "firn/metadata/versions.h"

namespace firn::metadata {

/// Stores and erases the versions of one bucket within one command.
///
/// Each call keeps records, usage and references to local and tiered bytes consistent. It enforces no lock, pin or
/// role, and logs no change. Clients' requests use VersionWriter.
class VersionEditor {
 public:
  /// The versions of a key that a new one affects.
  struct Displaced {
    std::optional<Object> replaced;    ///< The key's null version. It is destroyed.
    std::optional<Object> superseded;  ///< The newest version so far. It becomes noncurrent.
    UnixMs since_ms = 0;
  };

  /// `is_plain` saves lookups in a bucket that does not count its changes, and so has no consumer and no old versions.
  VersionEditor(Context& context, BucketId bucket, bool is_plain = false)
      : context_(context), bucket_(bucket), is_plain_(is_plain) {}

  /// The slices of `version` must have passed `take_body`, or have a reference already.
  Result<> insert(std::string_view key, const Object& version, const Displaced& displaced);

  /// If it was the newest version, the next older one takes its place.
  Result<> remove(std::string_view key, const Object& version);

  /// Replaces the record of a version that keeps its id, order and place. Sets `after.changed`.
  Result<> rewrite(std::string_view key, const Object& before, Object& after);

  /// Gives a version other slices of the same bytes. Everything else stays, `changed` too.
  Result<> relocate(std::string_view key, const Object& before, const Object& after);

  /// The slices of all versions that were removed or changed their row so far. It bounds the size of a batch.
  std::size_t moved_slices() const { return moved_slices_; }

 private:
  /// `successor` may be null.
  Result<> destroy(std::string_view key, const Object& version, const Object* successor);
  Result<> replace_slices(const Object& before, const Object& after);
  void set_noncurrent_since(std::string_view key, Object version, UnixMs since_ms);
  void store(std::string_view key, const Object& version);
  void erase(std::string_view key, const Object& version);
  Result<> store_usage();

  Context& context_;
  BucketId bucket_;
  bool is_plain_;
  UsageChange usage_;
  std::size_t moved_slices_ = 0;
};

}  // namespace firn::metadata
