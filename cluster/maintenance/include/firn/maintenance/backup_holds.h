#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/metadata/client.h"

/// A hold keeps the extents that a metadata backup refers to on the drives, after they have lost their last reference.
/// See docs/internals/decisions/0110.
namespace firn::objects {

// These structs are stored by member position (wire.h): append only.

/// For one metadata group: the extents that were written before the snapshot, and freed after it.
struct HeldRange {
  std::uint64_t first_freed = 0;
  std::uint64_t lease_end = UINT64_MAX;
  friend bool operator==(const HeldRange&, const HeldRange&) = default;
};

struct BackupHold {
  std::string backup;  ///< The backup's id.
  UnixMs until_ms = 0;
  std::vector<HeldRange> groups;
  friend bool operator==(const BackupHold&, const BackupHold&) = default;
};

using BackupHolds = std::vector<BackupHold>;

/// Call it before the snapshot. The hold covers all extents until `close_hold`.
Task<> open_hold(metadata::Client& metadata, std::string backup, UnixMs until_ms);
/// Call it after the snapshot. Later leases are no longer covered.
Task<> close_hold(metadata::Client& metadata, std::string backup);
/// Ends the holds of all other backups.
Task<> retain_holds(metadata::Client& metadata, std::vector<std::string> backups);

/// The holds that have neither lapsed nor yielded.
Task<BackupHolds> read_active_holds(metadata::Client& metadata, UnixMs now);
bool is_held(const BackupHolds& holds, const metadata::FreedExtent& extent);
/// The size of the held extents, without parity. Reads the free queues.
Task<std::uint64_t> count_held_bytes(metadata::Client& metadata, UnixMs now);

/// Ends these holds to free space.
Task<> yield_holds(metadata::Client& metadata, const BackupHolds& holds);
Task<bool> has_yielded(metadata::Client& metadata, std::string backup);

}  // namespace firn::objects
