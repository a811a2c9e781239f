#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"

/// Object versions and object lock.
///
/// Commands need feature level 2. Queries also work below it, where every object is a null version. All return
/// Errc::no_such_bucket for a deleted bucket. Members of commands are stored by position (wire.h): append only.
namespace firn::metadata {

/// "null", or 32 hexadecimal digits.
std::string to_string(const VersionId& version);
/// Nothing if Firn cannot have issued this id.
std::optional<VersionId> parse_version_id(std::string_view text);

/// The Errc::no_such_key of a key whose newest version is this delete marker.
Error delete_marker_error(const VersionId& marker);
std::optional<VersionId> delete_marker_of(const Error& failure);

struct DefaultRetention {
  RetentionMode mode = RetentionMode::none;
  std::uint32_t days = 0, years = 0;  ///< Exactly one is set, unless `mode` is none.
};

/// A bucket's settings that apply enforces. Stored as the entry (bucket, kVersioningKind, "") with `encode_value`,
/// which may be an initial entry of the bucket. A bucket without it was never versioned.
struct Versioning {
  enum class State : std::uint8_t { off = 0, enabled = 1, suspended = 2 };
  State state = State::off;
  bool object_lock = false;
  DefaultRetention default_retention = {};
};
inline constexpr std::string_view kVersioningKind = "versioning";

/// Errc::no_such_bucket.
Task<Versioning> read_versioning(Client& client, BucketId bucket);

/// Command: changes the members that are set. Object lock needs State::enabled, and neither can be undone.
/// Errc::invalid_bucket_state, invalid_argument.
struct ConfigureVersioning {
  using Response = Versioning;
  BucketId bucket;
  std::optional<Versioning::State> state;
  std::optional<DefaultRetention> object_lock;  ///< Turns object lock on, and replaces the default retention.
};

/// Command: changes the members that are set, and returns the id of the version.
/// Errc::no_such_key, no_such_version, method_not_allowed (a delete marker), object_locked, invalid_request (the
/// bucket has no object lock).
struct ChangeVersion {
  using Response = VersionId;
  BucketId bucket;
  std::string key;
  std::optional<VersionId> version;  ///< Unset: the current one.
  bool sets_tags = false;
  NameValues tags;
  std::optional<Retention> retention;  ///< RetentionMode::none removes it.
  std::optional<LegalHold> legal_hold;
  bool bypass_governance = false;
  Cause cause;
};

/// Query: one version, which may be a delete marker. Errc::no_such_version.
struct FindVersion {
  using Response = FoundObject;
  BucketId bucket;
  std::string key;
  VersionId version;
  bool with_inline_bodies = false;
};

struct VersionEntry {
  ListEntry object;
  VersionId version;
  bool latest = false;
  bool delete_marker = false;
};
/// In key order, and newest first within a key. Entries and common prefixes together count towards max_keys.
struct VersionPage {
  std::vector<VersionEntry> entries;
  std::vector<std::string> common_prefixes;
  bool truncated = false;
  std::string next_key;
  std::optional<VersionId> next_version;  ///< Unset after a common prefix.
};

/// Query: ListObjectVersions, from one snapshot. The version of the marker need not exist any more.
struct ListVersions {
  using Response = VersionPage;
  BucketId bucket;
  std::string prefix, delimiter;
  std::string key_marker;
  std::optional<VersionId> version_marker;  ///< With `key_marker`: that key's older versions are listed too.
  std::uint32_t max_keys = 1000;
};

struct KeyedVersion {
  std::string key;
  Object object;
  bool latest = false;
};

/// Where a scan of versions continues.
struct ScanPoint {
  std::string key;
  /// Unset: after all versions of `key`. Otherwise at its versions with a lower VersionId::sequence.
  std::optional<std::uint64_t> below_sequence;
};

/// Query: whole records in the order of ListVersions, from one snapshot.
struct ScanVersions {
  using Response = Page<KeyedVersion>;
  BucketId bucket;
  std::string prefix;
  bool exact = false;  ///< Only the key `prefix`.
  std::optional<ScanPoint> after;
  std::uint32_t limit = kPageRowsMax;
};

/// The state of a version that a background job relied on. Apply rejects the job's change if it differs.
struct ExpectedVersion {
  std::string key;
  VersionId version;
  VersionOrder order;
  std::uint64_t changed = 0;
  bool latest = false;
  UnixMs noncurrent_since_ms = 0;
  /// At least this many noncurrent versions of the key are newer. At most 100.
  std::uint32_t newer_noncurrent_min = 0;
  UnixMs due_ms = 0;  ///< The command's own time must have reached it.
};
ExpectedVersion expect_unchanged(const KeyedVersion& found);

}  // namespace firn::metadata
