#pragma once

#include <memory>

#include "server/drive/record_index.h"
#include "shard/open_segment.h"

namespace firn::volume {

/// Provides empty segments for appends. It reuses a free segment, or creates a file.
///
/// Threads: any I/O thread.
class SegmentSupply {
 public:
  /// `birth` is the highest that a segment of this drive has.
  SegmentSupply(DriveCore& core, RecordIndex& index, std::uint64_t birth) : core_(core), index_(index), birth_(birth) {}

  /// The segment's header and its index row are durable. The last free segment is the spare for compaction.
  Task<std::shared_ptr<OpenSegment>> take_segment(bool may_take_the_spare);
  Task<> ensure_spare();

 private:
  std::uint64_t initial_bytes(std::uint32_t segments) const;
  Task<> create_segment();
  Task<std::shared_ptr<OpenSegment>> begin_incarnation(SegmentId id);
  Task<std::shared_ptr<OpenSegment>> write_segment_header(SegmentId id);

  DriveCore& core_;
  RecordIndex& index_;
  std::uint64_t birth_;
};

}  // namespace firn::volume
