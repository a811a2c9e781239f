#include "server/drive/reader.h"

#include "shard/segment_format.h"

namespace firn::volume {
namespace {

bool is_the_record(const RecordHeader& header, const RecordKey& key, const RecordRow& row) {
  const RecordKey found{{LeaseId{header.lease}, header.counter}, header.stripe, header.shard};
  return header.magic == kRecordMagic && found == key && header.segment == row.segment.value &&
         header.segment_incarnation == row.incarnation && header.offset_bytes == row.offset_bytes();
}

}  // namespace

Task<RecordBytes> RecordReader::read(RecordKey key, ByteRange range) {
  const DriveCore::Pass pass(core_);
  if (core_.stopping) co_return error(Errc::drive_out, core_.directory + " is closed");
  CO_TRY_LET(const RecordRow row, co_await index_.find(key));
  auto bytes = co_await read_at(key, row, range);
  const bool silent = bytes.code() == Errc::request_timeout;
  if (silent || bytes.code() == Errc::io_error) note_unreadable(key, bytes.error());
  // The disk may just be retrying one bad sector.
  if (silent) bytes = error(Errc::io_error, bytes.error().detail);
  if (bytes || bytes.code() != Errc::corrupt) co_return bytes;
  // Rewriting may have moved it between look-up and read.
  CO_TRY_LET(const RecordRow again, co_await index_.find(key));
  if (again.same_place(row)) co_return bytes;
  co_return co_await read_at(key, again, range);
}

/// A bad sector loses one record, which repair rebuilds elsewhere. Several mean that the drive is failing.
void RecordReader::note_unreadable(const RecordKey& key, const Error& why) {
  constexpr std::size_t kUnreadableMax = 3;
  const std::lock_guard lock(core_.mutex);
  if (unreadable_.size() < kUnreadableMax) unreadable_.insert(key);
  if (unreadable_.size() == kUnreadableMax) core_.fence_locked(why);
}

Task<RecordBytes> RecordReader::read_at(const RecordKey& key, const RecordRow& row, ByteRange range) {
  if (range.offset > row.stored_bytes || range.length > row.stored_bytes - range.offset) {
    co_return error(Errc::invalid_argument, "read: range exceeds the record");
  }
  auto opened = co_await core_.segment_file(row.segment);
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
    co_return error(Errc::corrupt, core_.segment_path(row.segment) + " at " + std::to_string(row.offset_bytes()) +
                                       ": the record does not match the index");
  }
  co_return bytes;
}

}  // namespace firn::volume
