#pragma once

#include <atomic>
#include <set>

#include "server/drive/record_index.h"

namespace firn::volume {

/// Reads a drive's records, and fences the drive when several are unreadable.
///
/// Threads: any I/O thread.
class RecordReader {
 public:
  RecordReader(DriveCore& core, RecordIndex& index) : core_(core), index_(index) {}

  Task<RecordBytes> read(RecordKey key, ByteRange range);
  std::uint64_t reads() const { return reads_.load(std::memory_order_relaxed); }
  std::uint64_t read_bytes() const { return read_bytes_.load(std::memory_order_relaxed); }

 private:
  Task<RecordBytes> read_at(const RecordKey& key, const RecordRow& row, ByteRange range);
  void note_unreadable(const RecordKey& key, const Error& why);

  DriveCore& core_;
  RecordIndex& index_;
  std::atomic<std::uint64_t> reads_{0};
  std::atomic<std::uint64_t> read_bytes_{0};
  std::set<RecordKey> unreadable_;
};

}  // namespace firn::volume
