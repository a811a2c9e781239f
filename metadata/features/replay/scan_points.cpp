// The functions of replay.h that clients use too.
#include "firn/metadata/replay.h"

namespace firn::metadata {

bool is_unscanned(std::string_view key, std::uint64_t sequence, const std::optional<ScanPoint>& scanned) {
  if (!scanned) return true;
  if (key != scanned->key) return key > scanned->key;
  return sequence < scanned->below_sequence.value_or(0);
}

bool is_beyond_scan(const Change& change, const std::optional<SyncState>& sync) {
  // The later kinds change no version. A new version of the key at the scan point is newer than it, and so is applied.
  return sync && change.kind <= Change::Kind::recalled &&
         is_unscanned(change.key, change.version.sequence, sync->scanned);
}

ScanPoint point_after(const KeyedVersion& version) {
  ScanPoint point{.key = version.key};
  if (version.object.version.sequence > 0) point.below_sequence = version.object.version.sequence;
  return point;
}

}  // namespace firn::metadata
