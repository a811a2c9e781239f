// LocalDrive: reads, usage, scrubbing.

#include <algorithm>
#include <cstring>

#include "firn/base/log.h"
#include "server/local_drive.h"

namespace firn::volume {
namespace {

bool is_the_record(const RecordHeader& header, const RecordKey& key, const RecordRow& row) {
  const RecordKey found{{LeaseId{header.lease}, header.counter}, header.stripe, header.shard};
  return header.magic == kRecordMagic && found == key && header.segment == row.segment.value &&
         header.segment_incarnation == row.incarnation && header.offset_bytes == row.offset_bytes();
}

}  // namespace

Task<std::shared_ptr<DiskFile>> LocalDrive::segment_file(SegmentId id) {
  {
    const std::lock_guard lock(mutex_);
    if (!segments_.contains(id))
      co_return error(Errc::corrupt, segment_path(id) + " is in the index, but not on the drive");
    if (auto file = segments_.file(id)) co_return file;
  }
  CO_TRY_LET(auto opened, co_await disk_->open(segment_path(id), Disk::Open::existing));
  const std::lock_guard lock(mutex_);
  segments_.keep_file(id, opened, options_.open_segments_max);
  co_return opened;
}

Task<RecordBytes> LocalDrive::read(RecordKey key, ByteRange range) {
  const Pass pass(*this);
  if (stopping_) co_return error(Errc::drive_out, directory_ + " is closed");
  CO_TRY_LET(const RecordRow row, co_await find(key));
  auto bytes = co_await read_at(key, row, range);
  const bool silent = bytes.code() == Errc::request_timeout;
  if (silent || bytes.code() == Errc::io_error) note_unreadable(key, bytes.error());
  // The disk may just be retrying one bad sector.
  if (silent) bytes = error(Errc::io_error, bytes.error().detail);
  if (bytes || bytes.code() != Errc::corrupt) co_return bytes;
  // Rewriting may have moved it between look-up and read.
  CO_TRY_LET(const RecordRow again, co_await find(key));
  if (again.same_place(row)) co_return bytes;
  co_return co_await read_at(key, again, range);
}

/// A bad sector loses one record, which repair rebuilds elsewhere. Several mean that the drive is failing.
void LocalDrive::note_unreadable(const RecordKey& key, const Error& why) {
  constexpr std::size_t kUnreadableMax = 3;
  const std::lock_guard lock(mutex_);
  if (unreadable_.size() < kUnreadableMax) unreadable_.insert(key);
  if (unreadable_.size() == kUnreadableMax) fence_locked(why);
}

Task<RecordBytes> LocalDrive::read_at(const RecordKey& key, const RecordRow& row, ByteRange range) {
  if (range.offset > row.stored_bytes || range.length > row.stored_bytes - range.offset) {
    co_return error(Errc::invalid_argument, "read: range exceeds the record");
  }
  auto opened = co_await segment_file(row.segment);
  if (!opened) {
    if (opened.code() != Errc::not_found) co_return std::move(opened).error();
    co_return error(Errc::io_error, opened.error().detail);
  }
  const std::shared_ptr<DiskFile> file = std::move(opened).value();
  const std::uint64_t first = range.offset / kBlockBytes * kBlockBytes;
  RecordBytes bytes(range.length == 0 ? 0 : round_up_to_page(range.end()) - first);
  bytes.first_block = static_cast<std::uint32_t>(first / kBlockBytes);
  if (range.length == 0 || first == 0) {
    CO_TRY(co_await file->read(row.offset_bytes(), bytes.memory.span()));
  } else {
    CO_TRY(co_await file->read_two({row.offset_bytes(), bytes.header_page()},
                                   {row.offset_bytes() + kPageBytes + first, bytes.blocks()}));
  }
  reads_.fetch_add(1, std::memory_order_relaxed);
  read_bytes_.fetch_add(bytes.memory.size(), std::memory_order_relaxed);
  if (!is_the_record(bytes.header(), key, row)) {
    co_return error(Errc::corrupt, segment_path(row.segment) + " at " + std::to_string(row.offset_bytes()) +
                                       ": the record does not match the index");
  }
  co_return bytes;
}

Task<DriveUsage> LocalDrive::usage() {
  const Pass pass(*this);
  if (stopping_) co_return error(Errc::drive_out, directory_ + " is closed");
  CO_TRY_LET(const std::uint64_t usable, co_await allocator_.usable_bytes());
  const std::uint64_t segment_bytes = identity_.segment_bytes;
  const std::lock_guard lock(mutex_);
  const std::shared_ptr<OpenSegment>& newest = clients_.current ? clients_.current : clients_.prepared;
  const std::uint64_t unallocated = newest ? newest->unallocated_bytes() : 0;
  const std::uint64_t reachable =
      segments_.size() * segment_bytes - unallocated + usable / kGrowthStepBytesMin * kGrowthStepBytesMin;
  DriveUsage usage;
  // One segment is reserved for rewrites, and counts as neither capacity nor usage. The first segment is filled without
  // that reserve.
  usage.capacity_bytes =
      reachable < segment_bytes ? reachable : std::max<std::uint64_t>(reachable / segment_bytes - 1, 1) * segment_bytes;
  usage.allocated_bytes = std::min(segments_.occupied_segments() * segment_bytes - unallocated, usage.capacity_bytes);
  usage.live_bytes = segments_.live_bytes();
  for (const auto& [key, row] : pending_) usage.live_bytes += row.record_bytes();
  co_return usage;
}

DriveStats LocalDrive::stats() const {
  const std::lock_guard lock(mutex_);
  DriveStats stats = stats_;
  for (const auto& [set, epoch] : epochs_) stats.highest_epoch = std::max(stats.highest_epoch, epoch);
  stats.reads = reads_.load(std::memory_order_relaxed);
  stats.read_bytes = read_bytes_.load(std::memory_order_relaxed);
  return stats;
}

}  // namespace firn::volume
