#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "firn/base/clock.h"
#include "firn/metadata/packs.h"

namespace firn::server {

/// In units of the packing age: the longest time between two scans of a bucket.
inline constexpr int kRescanAges = 30;

/// The large buckets of a metadata group whose last scan found little to pack. A scan reads every version, so the next
/// one waits in proportion to their number. Stored, so that a restart or an election does not repeat these scans.
///
/// Members are stored by position (wire.h): append only.
struct PackRests {
  struct Rest {
    std::uint64_t bucket = 0;
    UnixMs until_ms = 0;
    std::uint64_t versions = 0;  ///< At the scan.
    friend bool operator==(const Rest&, const Rest&) = default;
  };
  std::vector<Rest> rests;
  friend bool operator==(const PackRests&, const PackRests&) = default;
};

/// A bucket when its scan is due.
struct PackCandidate {
  std::uint64_t bucket = 0;
  std::uint64_t versions = 0;
  UnixMs now_ms = 0;
  std::chrono::milliseconds age{};  ///< At which versions are packed.
};

/// The running totals of one scan of a bucket.
struct PackScan {
  std::uint64_t versions = 0;  ///< The packed versions, plus an estimate of those too recent to pack.
  bool has_deferred = false;   ///< It left work for a later scan.
  bool is_complete = true;     ///< False if it may have stopped before the end of the bucket.

  void add(const metadata::PackSlicePage& page);
};

/// A rest ends early if the number of versions has changed by a tenth.
bool is_resting(const PackRests& all, const PackCandidate& bucket);
/// Begins or ends the bucket's rest, and forgets the rests that are over.
void note_pack_scan(PackRests& all, const PackCandidate& bucket, const PackScan& scan);

}  // namespace firn::server
