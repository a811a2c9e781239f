#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <unordered_map>
#include <vector>

#include "server/drive_parts.h"
#include "shard/segment_scan.h"

namespace firn::volume {

/// Builds a record's index row from its segment's summary.
RecordRow row_of(const SummaryEntry& entry, const SegmentIdentity& segment);

/// Two copies of a record.
struct Copies {
  RecordKey key;
  RecordRow taken;  ///< The one that the index names.
  RecordRow other;
};
struct IndexedRecords {
  std::size_t added = 0;  ///< New to the index, or newer than what it had.
  std::vector<Copies> copies;
};

/// Indexes the records found in a segment, unless a newer copy exists, and sets the segment row's mark to `mark_bytes`.
/// Their lowest lease is stored with them, and in `parts.stats`. May block.
Result<IndexedRecords> index_entries(DriveParts& parts, const SegmentIdentity& segment,
                                     const std::vector<SummaryEntry>& entries, std::uint64_t mark_bytes);

/// Points the index at a record's other copy if the chosen one is damaged. The chosen copy may be the older one: repair
/// appends to the client segment, and an earlier rewrite may have moved the record to a newer segment.
Task<> take_sound_copies(std::shared_ptr<DriveParts> parts, std::vector<Copies> copies);

/// Lets appends go on in a segment that was partly filled up to `tail_bytes`.
Task<> reopen_segment(DriveParts& parts, SegmentIdentity identity, std::shared_ptr<DiskFile> file,
                      std::uint64_t tail_bytes);

/// The timeout for each step of opening a drive. An index may be far behind, and a segment may have many records.
inline constexpr std::chrono::minutes kOpenPatience{5};

/// Runs `work`, which may block on the drive and outlive its caller.
template <class T>
Task<T> call_with(std::shared_ptr<DriveParts> parts, std::function<Result<T>(DriveParts&)> work) {
  DriveCalls& calls = *parts->calls;
  return calls.run(
      std::function<Result<T>()>([parts = std::move(parts), work = std::move(work)] { return work(*parts); }),
      kOpenPatience);
}

/// Fills an empty index from the segments: docs/internals/formats/index.md, "Rebuild".
class IndexRebuild {
 public:
  IndexRebuild(std::shared_ptr<DriveParts> parts, std::vector<SegmentId> present)
      : shared_(std::move(parts)), parts_(*shared_), present_(std::move(present)) {}
  Task<> run();

 private:
  Result<> expect_time() const;
  Task<> read_headers();
  Task<> add(SegmentIdentity segment);
  Task<> note_last_append(SegmentId segment, std::shared_ptr<DiskFile> file, SummaryEntry last);
  Task<> finish();

  const std::shared_ptr<DriveParts> shared_;
  DriveParts& parts_;
  const std::vector<SegmentId> present_;
  std::vector<SegmentIdentity> taken_;  ///< In order of birth.
  /// The time of each segment's last append. A moved record keeps its original time.
  std::unordered_map<SegmentId, std::uint64_t> appended_unix_ms_;
  std::uint64_t records_ = 0;
};

}  // namespace firn::volume
