#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "firn/volume/disk.h"
#include "shard/index_format.h"

namespace firn::volume {

/// All segments of a drive, as the index has them or will have them.
///
/// Threads: none of its own; the drive's mutex guards it.
/// Memory: some 100 bytes per segment.
class SegmentTable {
 public:
  enum class Use : std::uint8_t {
    idle,       ///< In the state that its row records.
    taken,      ///< Being prepared, or an OpenSegment exists.
    reclaimed,  ///< Sealed; being rewritten or waiting to be free.
  };
  struct Segment {
    SegmentRow row;
    Use use = Use::idle;
    bool present = false;  ///< Its file is on the drive. A number without a file is never taken.
    /// Sealed and without live records since then.
    std::optional<std::chrono::steady_clock::time_point> died;
    /// Rewriting met a damaged record: not tried again before one is repaired or removed.
    bool damaged = false;
    std::shared_ptr<DiskFile> file;
    std::uint64_t last_used = 0;  ///< Its key in the LRU order of open files.
  };

  std::uint32_t size() const { return static_cast<std::uint32_t>(segments_.size()); }
  Segment& at(SegmentId id) { return segments_[id.value]; }
  bool contains(SegmentId id) const { return id.value < segments_.size(); }
  /// Grows the table so that it contains `id`.
  Segment& add(SegmentId id);

  /// Free and idle ones: how many, and the lowest numbered.
  std::uint32_t free_segments() const;
  std::optional<SegmentId> take_free();

  void add_live(const RecordRow& row);
  /// `now` becomes the time of death when it was the last live record of a sealed segment.
  void remove_live(const RecordRow& row, std::chrono::steady_clock::time_point now);

  /// The open file of a segment, if it is open; marks it as used.
  std::shared_ptr<DiskFile> file(SegmentId id);
  /// Beyond `most` files, releases the least recently used.
  void keep_file(SegmentId id, std::shared_ptr<DiskFile> file, std::size_t most);
  /// Gives up all open files.
  std::vector<std::shared_ptr<DiskFile>> take_files();

  std::uint64_t live_bytes() const;
  /// Segments that hold records or are about to.
  std::uint32_t occupied_segments() const;
  /// The sealed idle segment with the fewest live bytes, if it has at most `live_bytes_max`. Skips one that has no
  /// dead records and at least `full_bytes`.
  std::optional<SegmentId> emptiest(std::uint64_t live_bytes_max, std::uint64_t full_bytes);

 private:
  void used(SegmentId id);

  std::vector<Segment> segments_;
  std::map<std::uint64_t, SegmentId> open_;  ///< Segments with an open file, least recently used first.
  std::uint64_t use_counter_ = 0;
};

}  // namespace firn::volume
