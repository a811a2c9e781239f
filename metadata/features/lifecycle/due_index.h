#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "apply/context.h"
#include "firn/metadata/due_keys.h"
#include "rows/scoped.h"

/// The rows of the due-time index: docs/internals/formats/lifecycle.md.
namespace firn::metadata {

inline constexpr ScopedRows kDueHeadRows{Family::buckets, 'D'};  ///< queue: DueHead
inline constexpr ScopedRows kDueTimeRows{Family::extents, 'D'};  ///< queue, time, object key: empty
inline constexpr ScopedRows kDueItemRows{Family::extents, 'E'};  ///< queue, object key: DueItem

/// A batch ends once its versions have so many slices, because releasing them holds up the metadata group.
inline constexpr std::size_t kSlicesPerBatch = 20'000;
inline std::size_t count_slices(const Object& object) {
  return object.slices.size() + (object.tiered ? object.tiered->slices.size() : 0);
}

/// A position in a queue.
struct DuePoint {
  UnixMs time_ms = 0;
  std::string key = {};
  friend auto operator<=>(const DuePoint&, const DuePoint&) = default;
};

struct DueHead {
  DuePoint floor;       ///< No item is earlier. Scans start here, behind the tombstones of finished items.
  UnixMs visit_ms = 0;  ///< When the queue needs a worker.
  UnixMs updated_ms = 0;
};

struct DueItem {
  UnixMs due_ms = 0;
  Revision revision = kAbsent;
  UnixMs hinted_ms = kNeverDue;  ///< The earliest hint that an evaluation in progress may have missed.
  UnixMs quiet_until_ms = 0;
  std::optional<DueProgress> progress = {};
};

std::string encode(const DueHead& row);
bool decode(std::string_view payload, DueHead& row);
std::string encode(const DueItem& row);
bool decode(std::string_view payload, DueItem& row);

std::string due_head_key(BucketQueue queue);
std::string due_time_key(BucketQueue queue, const DuePoint& point);
std::string due_item_key(BucketQueue queue, std::string_view key);
/// The queue of a row of any of the three kinds.
Result<BucketQueue> queue_of_row(std::string_view row);
Result<DuePoint> point_of_row(std::string_view time_row);

Result<bool> has_lifecycle_rules(const Reader& state, BucketId bucket);
/// Errc::no_such_bucket; stale_attempt unless the bucket's rules have this revision.
Result<> check_rules_revision(const Context& context, BucketId bucket, Revision rules);

Result<> add_due_hint(Context& context, BucketId bucket, const DueHint& hint);
Result<> update_due_item(Context& context, BucketQueue queue, const DueUpdate& update);
/// Moves the queue's floor to its first item, or to `horizon_ms` if that is earlier.
Result<> advance_due_head(Context& context, BucketQueue queue, UnixMs horizon_ms);
/// Erases at most `limit` items, and the head after the last one. Returns how many, counting the head as one.
Result<std::uint32_t> drop_due_queue(Context& context, BucketQueue queue, std::uint32_t limit);

}  // namespace firn::metadata
