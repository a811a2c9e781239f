#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "firn/volume/disk.h"
#include "shard/index_format.h"
#include "shard/segment_format.h"

namespace firn::volume {

/// How far appends may run ahead of the lowest unfinished one. Enough to saturate the fastest drive. It is also the
/// largest gap that a scan must cross before concluding that no record follows.
inline constexpr std::uint64_t kAppendWindowBytes = 8ULL << 20;
/// Appends being written at once: more than any drive needs to be busy. Each that hangs may hold a thread of the
/// kernel.
inline constexpr std::uint32_t kAppendsMax = 128;

/// A segment that takes appends, or did until it was full and waits to be sealed.
///
/// Threads: none of its own; the drive's mutex guards it.
/// Memory: 48 bytes per record, 16 per append under way.
class OpenSegment {
 public:
  /// The space reserved for one record.
  struct Place {
    std::uint64_t offset_bytes = 0;
    std::uint64_t ticket = 0;
  };

  OpenSegment(SegmentIdentity identity, std::shared_ptr<DiskFile> file)
      : identity_(identity), file_(std::move(file)), tail_bytes_(kFirstRecordOffset) {}

  /// Resumes after a restart. The index has `records` records below `tail_bytes`.
  void resume(std::uint64_t tail_bytes, std::uint32_t records);

  const SegmentIdentity& identity() const { return identity_; }
  SegmentId id() const { return identity_.segment; }
  const std::shared_ptr<DiskFile>& file() const { return file_; }

  /// Whether `record_bytes` and a summary that counts it fit.
  bool has_room(std::uint64_t record_bytes) const;
  /// Whether the disk blocks for `record_bytes` more are allocated. Appends never go beyond them.
  bool is_allocated(std::uint64_t record_bytes) const { return tail_bytes_ + record_bytes <= allocated_bytes; }
  std::uint64_t unallocated_bytes() const { return identity_.segment_bytes - allocated_bytes; }
  /// Whether another append stays within the scan window and the limit on appends in flight.
  bool in_window(std::uint64_t record_bytes) const;
  Place reserve(std::uint64_t record_bytes);
  /// The write ended; `entry` only if it is a record now. From here on a flush must cover it.
  void written(std::uint64_t ticket, const std::optional<SummaryEntry>& entry);
  /// The record is in the index, or will never be read.
  void settled(std::uint64_t ticket);

  std::uint64_t tail_bytes() const { return tail_bytes_; }
  std::uint32_t records() const { return records_; }
  /// Everything below is written, flushed and in the index.
  std::uint64_t mark_bytes() const;
  /// Whether no append is pending.
  bool quiet() const { return places_.empty(); }
  /// The records in offset order, if all were appended through this object.
  std::optional<std::vector<SummaryEntry>> summary() const;

  /// Written since it was last flushed.
  bool dirty = false;
  /// Disk blocks are allocated up to here. Never below the tail.
  std::uint64_t allocated_bytes = 0;

 private:
  enum class State : std::uint8_t { writing, written, settled };
  struct Pending {
    std::uint64_t offset_bytes;
    State state;
  };
  Pending& at(std::uint64_t ticket);

  const SegmentIdentity identity_;
  const std::shared_ptr<DiskFile> file_;  ///< Shared with reads under way.
  std::uint64_t tail_bytes_;
  std::uint32_t records_ = 0;
  std::uint32_t writing_ = 0;         ///< Writes under way.
  std::deque<Pending> places_;        ///< In offset order, starting at the lowest that is not `settled`.
  std::uint64_t first_ticket_ = 0;    ///< The ticket of the front element.
  std::uint64_t writing_ticket_ = 0;  ///< The lowest that may still be written.
  std::vector<SummaryEntry> entries_;
  bool entries_complete_ = true;
};

}  // namespace firn::volume
