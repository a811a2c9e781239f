#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"

namespace firn::server {

/// A restore or a forced membership (a "recovery") raises the map version, and the next lease of every metadata group,
/// by at least this much. Ordinary changes raise them by one. See docs/internals/decisions/0025.
inline constexpr std::uint64_t kRecoveryStep = 1ULL << 32;

/// True if the metadata went through a recovery at any time.
inline bool was_recovered(const metadata::MapRecord& map) { return map.version >= kRecoveryStep; }

/// Progress of the reconciliation of recovered metadata with the drives.
enum class Reconciliation : std::uint8_t {
  checking,            ///< The leader is comparing the drives with the metadata.
  waiting_for_drives,  ///< Shards are missing, and drives in the map are out.
  waiting_for_nodes,   ///< Shards are missing, and may be on nodes that are not in the map.
  done,
};
/// The name used in the configuration entry and in the status.
std::string_view to_string(Reconciliation state);

/// Reads the replicated state, so every node gets the same result. A state that was recorded before the last recovery
/// counts as `checking`. Reads nothing if `map` was never recovered.
Task<Reconciliation> load_reconciliation(metadata::Client& metadata, const metadata::MapRecord& map);
Task<> store_reconciliation(metadata::Client& metadata, std::uint64_t map_version, Reconciliation state);

/// Pauses deletion, once for each recovery. `map` must not change during the call.
Task<> pause_after_recovery(metadata::Client& metadata, const metadata::MapRecord& map);

/// Drives that are out and may return: they have been formatted, and nobody has drained them.
std::vector<DriveIndex> awaited_drives(const metadata::MapRecord& map);

}  // namespace firn::server
