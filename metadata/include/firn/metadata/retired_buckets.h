#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/sites.h"

/// The steps that empty a retired bucket: docs/internals/formats/site-bindings.md.
///
/// Members of rows and commands are stored by position (wire.h): append only.
namespace firn::metadata {

/// The progress with one retired bucket.
struct Retirement {
  enum class Reason : std::uint8_t {
    replaced = 0,   ///< A shadow took its place.
    deleted = 1,    ///< The writer deleted the bucket.
    discarded = 2,  ///< No client has seen its contents, so nothing is kept.
  };
  enum class Phase : std::uint8_t {
    reading_log = 0,  ///< Marks the versions that changed after the fork, and lists the lost changes.
    clearing = 1,     ///< Erases the log, uploads and settings.
    sweeping = 2,     ///< Removes the versions that are not kept.
    unmarking = 3,
    reporting = 4,  ///< Waits for the caller to store the report.
    naming = 5,     ///< Waits for `publish_returned`.
  };
  BucketId bucket;
  std::string name;
  Reason reason = Reason::replaced;
  Phase phase = Phase::reading_log;
  std::optional<std::uint64_t> fork;
  bool log_trimmed = false;  ///< Changes after the fork are unknown, so every version counts as changed.
  /// The last sequence number that was read. While reporting, the last one that was reported.
  std::uint64_t sequence = 0;
  std::optional<ScanPoint> swept;
  std::string unmarked_to;  ///< No mark has a lower key. Scans start here, past the tombstones.
  std::uint64_t kept_versions = 0, kept_bytes = 0, lost_changes = 0;
  std::string report_prefix;  ///< No kept key begins with it.
  std::uint64_t report_pages = 0;
};

/// A change after the fork whose effect is not a version that can be kept.
struct LostChange {
  enum class Kind : std::uint8_t { deletion = 0, setting = 1, table_commit = 2 };
  Kind kind = Kind::deletion;
  std::uint64_t sequence = 0;
  UnixMs time_ms = 0;
  std::string action;  ///< For the report, such as "marker_added".
  std::string name;    ///< The object key, the entry's kind and key, or the table or namespace.
  std::string detail;  ///< The id of the version that was deleted, or the table's metadata location.
};

/// Query: the retired buckets of a metadata group.
struct ListRetirements {
  using Response = Page<Retirement>;
  BucketId scope;  ///< A `group_scope`.
};

/// Query: the first page of the lost changes that are not reported yet.
struct ListLostChanges {
  using Response = Page<LostChange>;
  BucketId bucket;
};

/// Command: does a bounded amount of work. Returns nothing once the bucket is gone or published.
struct AdvanceRetirement {
  using Response = std::optional<Retirement>;
  BucketId bucket;
  /// While reporting: the page of the report with this number, from 1, is stored. Any number but the next is ignored.
  std::uint64_t report_page = 0;
  std::string returned_name;  ///< Only `publish_returned` sets it.
};

/// Makes sure that the bucket's former name no longer leads to it. Call it kRetirementDelay before the first step.
Task<> release_name(Client& client, const Retirement& retirement);

/// Makes the bucket visible as NAME-returned-N, with the lowest free N, and returns that name.
Task<std::string> publish_returned(Client& client, const Retirement& retirement);

/// NAME-returned-N. NAME is shortened where the result would be too long for a bucket.
std::string returned_name(const std::string& name, std::uint64_t number);

}  // namespace firn::metadata
