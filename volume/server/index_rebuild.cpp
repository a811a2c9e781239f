#include "server/index_rebuild.h"

#include <algorithm>
#include <cstring>
#include <limits>

#include "firn/base/log.h"
#include "server/segment_allocator.h"

namespace firn::volume {
namespace {

/// Per drive. A bad sector loses one segment's records, which repair rebuilds. But a drive on which only the index is
/// readable must not be mistaken for an empty one.
constexpr std::size_t kUnreadableHeadersMax = 3;
/// Rows written together; the segment's own row comes with the last of them.
constexpr std::size_t kBatchRecords = 4096;

/// False if the row's segment has another incarnation now.
bool is_there(SegmentTable& segments, const RecordRow& row) {
  return segments.contains(row.segment) && segments.at(row.segment).row.incarnation == row.incarnation;
}

/// Whether the copy at `row`, of a segment born at `birth`, replaces `known`, which is there.
bool is_newer(SegmentTable& segments, const RecordRow& row, std::uint64_t birth, const RecordRow& known) {
  return std::pair(birth, row.page) > std::pair(segments.at(known.segment).row.birth, known.page);
}

/// A record may have been appended twice to one segment. Only the last copy counts: counting both would take the copy
/// they replace from its segment's live records twice.
std::vector<SummaryEntry> last_of_each_key(const std::vector<SummaryEntry>& entries) {
  std::vector<SummaryEntry> last = entries;
  const auto by_key = [](const SummaryEntry& a, const SummaryEntry& b) {
    return std::pair(a.key(), b.page) < std::pair(b.key(), a.page);  // The highest offset first.
  };
  const auto same_key = [](const SummaryEntry& a, const SummaryEntry& b) { return a.key() == b.key(); };
  std::sort(last.begin(), last.end(), by_key);
  last.erase(std::unique(last.begin(), last.end(), same_key), last.end());
  return last;
}

/// A record came back. That is durable no later than the record's row, or a second crash would hide it.
void note_recovered(DriveStats& stats, LeaseId lease, IndexBatch& batch) {
  if (!stats.recovered_from || lease < *stats.recovered_from) stats.recovered_from = lease;
  batch.put(RecoveredRow{.from = *stats.recovered_from});
}

Task<bool> is_sound(DriveParts& parts, RecordKey key, RecordRow row) {
  CO_TRY_LET(auto file, co_await parts.disk->open(segment_path(parts.directory, row.segment), Disk::Open::existing));
  const auto segment = segment_identity(parts.identity, row.segment, parts.segments.at(row.segment).row);
  const auto record = co_await read_record(std::move(file), segment, key, row);
  if (!record && !is_damage(record.code())) co_return record.error();
  co_return record.has_value();
}

Result<> take_others(DriveParts& parts, const std::vector<Copies>& damaged) {
  const auto now = std::chrono::steady_clock::now();
  IndexBatch batch;
  for (const Copies& copies : damaged) {
    parts.segments.remove_live(copies.taken, now);
    parts.segments.add_live(copies.other);
    batch.put(copies.key, copies.other);
    for (const SegmentId id : {copies.taken.segment, copies.other.segment}) batch.put(id, parts.segments.at(id).row);
  }
  return parts.index->write_blocking(batch);
}

}  // namespace

RecordRow row_of(const SummaryEntry& entry, const SegmentIdentity& segment) {
  return RecordRow{.segment = segment.segment,
                   .incarnation = segment.incarnation,
                   .page = entry.page,
                   .stored_bytes = std::uint32_t{entry.stored_blocks} * kBlockBytes,
                   .chunk_bytes = std::uint32_t{entry.chunk_blocks} * kBlockBytes,
                   .set = SetId{entry.set},
                   .set_epoch = SetEpoch{entry.set_epoch},
                   .extent_bytes = entry.extent_bytes};
}

Result<IndexedRecords> index_entries(DriveParts& parts, const SegmentIdentity& segment,
                                     const std::vector<SummaryEntry>& entries, std::uint64_t mark_bytes) {
  const auto now = std::chrono::steady_clock::now();
  Index& index = *parts.index;
  SegmentTable& segments = parts.segments;
  IndexedRecords indexed;
  std::size_t& added = indexed.added;
  IndexBatch batch;
  std::vector<SegmentId> touched;
  for (const SummaryEntry& entry : last_of_each_key(entries)) {
    const RecordRow row = row_of(entry, segment);
    auto known = index.find_blocking(entry.key());
    if (!known && known.code() != Errc::not_found) return std::move(known).error();
    if (known && known->same_place(row)) continue;
    if (known && is_there(segments, *known)) {
      const bool newer = is_newer(segments, row, segment.birth, *known);
      indexed.copies.push_back({entry.key(), newer ? row : *known, newer ? *known : row});
      if (!newer) continue;
    }
    if (known) {
      segments.remove_live(*known, now);
      if (segments.contains(known->segment)) touched.push_back(known->segment);
    }
    segments.add_live(row);
    if (added % kBatchRecords == 0 || entry.key().extent.lease < *parts.stats.recovered_from) {
      note_recovered(parts.stats, entry.key().extent.lease, batch);
    }
    batch.put(entry.key(), row);
    if (++added % kBatchRecords != 0) continue;
    if (auto written = index.write_blocking(batch); !written) return std::move(written).error();
    batch = IndexBatch();
  }
  SegmentRow& own = segments.at(segment.segment).row;
  own.mark_bytes = mark_bytes;
  // Some may have been counted before; too many only keeps a little room free.
  own.records += static_cast<std::uint32_t>(entries.size());
  touched.push_back(segment.segment);
  for (const SegmentId id : touched) batch.put(id, segments.at(id).row);
  if (auto written = index.write_blocking(batch); !written) return std::move(written).error();
  return indexed;
}

Task<> take_sound_copies(std::shared_ptr<DriveParts> parts, std::vector<Copies> copies) {
  std::vector<Copies> damaged;
  for (const Copies& two : copies) {
    CO_TRY_LET(const bool sound, co_await is_sound(*parts, two.key, two.taken));
    if (!sound) damaged.push_back(two);
  }
  if (damaged.empty()) co_return Unit{};
  std::function<Result<>(DriveParts&)> work = [damaged = std::move(damaged)](DriveParts& own) {
    return take_others(own, damaged);
  };
  co_return co_await call_with(std::move(parts), std::move(work));
}

Task<> reopen_segment(DriveParts& parts, SegmentIdentity identity, std::shared_ptr<DiskFile> file,
                      std::uint64_t tail_bytes) {
  CO_TRY_LET(const std::uint64_t allocated_bytes, co_await probe_segment(*file, identity.segment_bytes));
  // The segment may be sealed without the index knowing. Its summary would hide later appends.
  const std::uint64_t footer_offset = identity.segment_bytes - kPageBytes;
  Buffer footer(kPageBytes);
  const auto read = co_await file->read(footer_offset, footer.span());
  if (!read && read.code() != Errc::io_error) co_return read;
  if (!read || parse_footer(footer.view(), identity).code() != Errc::not_found) {
    std::memset(footer.data(), 0, footer.size());
    CO_TRY(co_await file->write(footer_offset, footer.view()));
    CO_TRY(co_await file->sync());
  }
  SegmentTable::Segment& own = parts.segments.at(identity.segment);
  auto segment = std::make_shared<OpenSegment>(identity, std::move(file));
  segment->resume(tail_bytes, own.row.records);
  segment->allocated_bytes = std::max(allocated_bytes, tail_bytes);
  own.use = SegmentTable::Use::taken;
  parts.open_segments.push_back(std::move(segment));
  co_return Unit{};
}

Task<> IndexRebuild::run() {
  CO_TRY(co_await read_headers());
  for (const SegmentIdentity& segment : taken_) {
    CO_TRY(expect_time());
    CO_TRY(co_await add(segment));
  }
  CO_TRY(co_await finish());
  if (!present_.empty()) log::warn("{}: index rebuilt: {} records", parts_.directory, records_);
  co_return Unit{};
}

Result<> IndexRebuild::expect_time() const {
  const auto& stopping = parts_.options.stopping;
  return stopping && stopping() ? error(Errc::cancelled, "index rebuild interrupted by shutdown") : Result<>();
}

Task<> IndexRebuild::read_headers() {
  std::size_t unreadable = 0;
  for (const SegmentId id : present_) {
    CO_TRY(expect_time());
    CO_TRY_LET(auto file, co_await parts_.disk->open(segment_path(parts_.directory, id), Disk::Open::existing));
    CO_TRY(co_await probe_segment(*file, parts_.identity.segment_bytes));
    auto header = co_await read_segment_header(file, segment_identity(parts_.identity, id));
    if (!header && header.code() == Errc::not_found) continue;  // Never used, so free.
    if (header.code() == Errc::io_error && ++unreadable <= kUnreadableHeadersMax) {
      log::warn("{}: segment {} has an unreadable header and is treated as free: {}", parts_.directory, id.value,
                header.error().detail);
      continue;
    }
    if (!header) co_return std::move(header).error();
    parts_.birth = std::max(parts_.birth, header->birth);
    parts_.segments.at(id).row = SegmentRow{.state = SegmentState::active,
                                            .incarnation = header->incarnation,
                                            .nonce = header->nonce,
                                            .birth = header->birth,
                                            .mark_bytes = kFirstRecordOffset};
    taken_.push_back(*header);
  }
  std::sort(taken_.begin(), taken_.end(),
            [](const SegmentIdentity& a, const SegmentIdentity& b) { return a.birth < b.birth; });
  co_return Unit{};
}

Task<> IndexRebuild::note_last_append(SegmentId segment, std::shared_ptr<DiskFile> file, SummaryEntry last) {
  Buffer page(kPageBytes);
  const auto read = co_await file->read(last.offset_bytes(), page.span());
  if (!read && read.code() != Errc::io_error) co_return read;
  const RecordHeader& header = *reinterpret_cast<const RecordHeader*>(page.data());
  const bool sound = read && verify_identity(header, last.key());
  appended_unix_ms_[segment] = sound ? header.written_unix_ms : std::numeric_limits<std::uint64_t>::max();
  co_return Unit{};
}

Task<> IndexRebuild::add(SegmentIdentity segment) {
  CO_TRY_LET(auto file,
             co_await parts_.disk->open(segment_path(parts_.directory, segment.segment), Disk::Open::existing));
  SegmentRow& row = parts_.segments.at(segment.segment).row;
  ScannedSegment scanned;
  auto summary = co_await read_summary(file, segment);
  const bool sealed = summary.has_value();
  if (sealed) {
    scanned.entries = std::move(summary).value();
    if (!scanned.entries.empty()) scanned.tail_bytes = scanned.entries.back().end_bytes();
  } else if (summary.code() == Errc::unsupported_version) {
    co_return std::move(summary).error();
  } else {
    // No summary: the segment was being filled. It is unknown how much was synced, so verify the payloads too.
    CO_TRY_LET(scanned, co_await scan_segment(file, segment, kFirstRecordOffset, ScanDepth::blocks));
    CO_TRY(co_await file->sync());
  }
  if (scanned.tail_bytes == kFirstRecordOffset) {
    row.state = SegmentState::free;  // Prepared, but not used.
    co_return Unit{};
  }
  if (sealed) row.state = SegmentState::sealed;
  if (!scanned.entries.empty()) CO_TRY(co_await note_last_append(segment.segment, file, scanned.entries.back()));
  const std::uint64_t tail_bytes = scanned.tail_bytes;
  parts_.stats.records_torn += scanned.torn_records;
  std::function<Result<IndexedRecords>(DriveParts&)> work = [segment, scanned = std::move(scanned)](DriveParts& parts) {
    return index_entries(parts, segment, scanned.entries, scanned.tail_bytes);
  };
  CO_TRY_LET(IndexedRecords indexed, co_await call_with(shared_, std::move(work)));
  records_ += indexed.added;
  if (!sealed) co_return co_await reopen_segment(parts_, segment, std::move(file), tail_bytes);
  // Records from a summary are unverified. Read only the duplicates that may have been repaired since: those whose
  // other copy is in a segment that got appends after this one was created.
  std::erase_if(indexed.copies,
                [&](const Copies& two) { return appended_unix_ms_[two.other.segment] < segment.created_unix_ms; });
  co_return co_await take_sound_copies(shared_, std::move(indexed.copies));
}

Task<> IndexRebuild::finish() {
  parts_.stats.rebuilt = !present_.empty();
  std::function<Result<>(DriveParts&)> work = [](DriveParts& parts) -> Result<> {
    // The head says "complete": it must not become durable before the rows.
    if (auto flushed = parts.index->flush(); !flushed) return flushed;
    IndexBatch batch;
    batch.put(IndexRow{.drive = parts.identity.drive, .complete = true});
    if (parts.stats.rebuilt) batch.put_rebuilt();
    if (auto written = parts.index->write_blocking(batch); !written) return written;
    return parts.index->flush();
  };
  co_return co_await call_with(shared_, std::move(work));
}

}  // namespace firn::volume
