#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "firn/base/result.h"
#include "firn/volume/disk.h"
#include "shard/index_format.h"
#include "shard/segment_format.h"

namespace firn::volume {

/// The result of scanning a segment's records.
struct ScannedSegment {
  std::vector<SummaryEntry> entries;              ///< In offset order.
  std::uint64_t tail_bytes = kFirstRecordOffset;  ///< Where appends may go on.
  std::uint64_t torn_records = 0;                 ///< A sound header, but not its blocks.
  bool unreadable = false;                        ///< Some ranges were unreadable. Their records are omitted.
};

enum class ScanDepth : std::uint8_t { headers, blocks };

/// Reads the records from `from_bytes` on: docs/internals/formats/segment.md, "scan". ScanDepth::blocks also verifies
/// payloads, and omits torn records. Errc::unsupported_version for a record from a newer release; io_error if more than
/// a few ranges are unreadable.
Task<ScannedSegment> scan_segment(std::shared_ptr<DiskFile> file, SegmentIdentity identity, std::uint64_t from_bytes,
                                  ScanDepth depth);

/// The summary of a sealed segment. On Errc::not_found or corrupt, scan the segment instead.
Task<std::vector<SummaryEntry>> read_summary(std::shared_ptr<DiskFile> file, SegmentIdentity identity);

/// Completes `expected` from the file's header. Errors of parse_segment_header; io_error if one copy is unreadable and
/// the other invalid.
Task<SegmentIdentity> read_segment_header(std::shared_ptr<DiskFile> file, SegmentIdentity expected);

/// The whole record at `row` of the segment, verified.
Task<Buffer> read_record(std::shared_ptr<DiskFile> file, SegmentIdentity segment, RecordKey key, RecordRow row);
/// Whether an error of `read_record` means that the record is damaged.
inline bool is_damage(std::optional<Errc> code) {
  return code == Errc::corrupt || code == Errc::unsupported_version || code == Errc::io_error;
}

SummaryEntry summary_entry(const RecordHeader& header);

}  // namespace firn::volume
