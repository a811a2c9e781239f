#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/replication/calls.h"
#include "firn/replication/feed.h"

/// The calls of a verification. Members are sent by position: append only.
namespace firn::replication {

/// Where a page begins. Settings come first.
struct PageStart {
  bool settings_done = false;
  std::string settings_after;
  std::optional<metadata::ScanPoint> after;
};

struct VerifiedPage {
  metadata::Position position;  ///< The snapshot's.
  std::vector<metadata::Change> settings;
  std::vector<metadata::KeyedVersion> versions;
  bool truncated = false;
  std::vector<metadata::Hole> holes;
  std::vector<metadata::Change> changes;  ///< The changes between `since` and `position` that may affect the page.
};

/// Errc::site_diverged if `since` is not in the log; consumer_lost if the changes after it were trimmed; site_conflict
/// if they are too many.
struct ReadVerifiedPage {
  static constexpr std::string_view kCall = "verify-page";
  using Response = VerifiedPage;
  BucketRef bucket;
  PageStart start;
  std::optional<metadata::Position> since;
};

struct VersionRange {
  std::string key;
  metadata::VersionId version;
  UnixMs modified_ms = 0;  ///< With the ETag, tells null versions apart.
  std::string etag;
  std::uint64_t offset = 0, length = 0;
};

struct RangeHash {
  enum class State : std::uint8_t { hashed = 0, absent = 1, unreadable = 2 };
  State state = State::hashed;
  std::string text;  ///< The raw XXH3-128, or why the bytes are unreadable.
};

/// The keys of one call fit into a request, and its bytes can be read within a timeout.
inline constexpr std::size_t kHashedRangesMax = 500;
inline constexpr std::uint64_t kHashedBytesMax = 128 << 20;

struct RangeHashes {
  std::vector<RangeHash> hashes;
};
struct HashRanges {
  static constexpr std::string_view kCall = "verify-hash";
  using Response = RangeHashes;
  BucketRef bucket;
  std::vector<VersionRange> ranges;
};

Task<VerifiedPage> serve(const Services& services, const Caller& caller, const ReadVerifiedPage& request);
Task<RangeHashes> serve(const Services& services, const Caller& caller, const HashRanges& request);

}  // namespace firn::replication
