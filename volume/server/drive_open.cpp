// Drive::open: docs/internals/formats/drive.md, "What start-up does".

#include "server/drive_open.h"

#include <algorithm>

#include "firn/base/log.h"
#include "server/index_rebuild.h"
#include "server/local_drive.h"

namespace firn::volume {
namespace {

class Opening {
 public:
  explicit Opening(std::shared_ptr<DriveParts> parts) : shared_(std::move(parts)), parts_(*shared_) {}

  Task<std::shared_ptr<Drive>> run();

 private:
  Task<> read_identity();
  Task<> read_epochs();
  Task<> find_segments();
  Task<> open_index();
  Task<bool> index_is_usable();
  Task<> rebuild_index();
  Task<> start_over();
  Task<> take_segments();
  Task<> read_recovered();
  Task<> read_segment_rows();
  Task<DriveEnd> last_end();
  Task<> mark_open();
  Task<> resume_segments();
  Task<> recover_segments(DriveEnd end);
  Task<std::optional<SegmentIdentity>> latest_life(SegmentId id, std::shared_ptr<DiskFile> file);
  Task<> recover(SegmentId id);
  Task<> index_recovered(SegmentIdentity segment, ScannedSegment scanned);
  std::string path(const char* name) const { return parts_.directory + "/" + name; }
  template <class T>
  Task<T> blocking(std::function<Result<T>(DriveParts&)> work) {
    return call_with(shared_, std::move(work));
  }

  const std::shared_ptr<DriveParts> shared_;
  DriveParts& parts_;
  bool rebuilt_ = false;
};

Task<std::shared_ptr<Drive>> Opening::run() {
  CO_TRY(co_await read_identity());
  CO_TRY(co_await read_epochs());
  CO_TRY(co_await find_segments());
  CO_TRY(co_await open_index());
  if (!rebuilt_) {
    auto taken = co_await take_segments();
    if (!taken && parts_.index->damaged()) taken = co_await start_over();
    CO_TRY(taken);
  }
  CO_TRY(co_await mark_open());
  std::sort(parts_.open_segments.begin(), parts_.open_segments.end(),
            [](const auto& a, const auto& b) { return a->identity().birth < b->identity().birth; });
  auto drive = std::make_shared<LocalDrive>(std::move(parts_));
  drive->start();
  co_return std::shared_ptr<Drive>(std::move(drive));
}

Task<> Opening::read_identity() {
  auto content = co_await parts_.disk->read_small(path(kIdentityFile));
  if (!content) co_return error(content.error().code, parts_.directory + " is not a drive: " + content.error().detail);
  auto identity = parse_identity_file(as_bytes(*content));
  if (!identity) co_return error(identity.error().code, parts_.directory + ": " + identity.error().detail);
  if (parts_.options.cluster && identity->cluster != *parts_.options.cluster) {
    co_return error(Errc::corrupt, parts_.directory + " belongs to cluster " + to_string(identity->cluster));
  }
  parts_.identity = *identity;
  CO_TRY_LET(parts_.lock, co_await parts_.disk->lock(path(kLockFile)));
  parts_.calls->keep(parts_.lock);
  co_return Unit{};
}

Task<> Opening::read_epochs() {
  auto content = co_await parts_.disk->read_small(path(kEpochsFile));
  if (!content && content.code() == Errc::not_found) co_return Unit{};
  if (!content) co_return std::move(content).error();
  CO_TRY_LET(parts_.epochs, parse_epochs_file(as_bytes(*content), parts_.identity.drive));
  co_return Unit{};
}

Task<> Opening::find_segments() {
  CO_TRY(co_await parts_.disk->make_directories(path(kSegmentsDirectory)));
  CO_TRY_LET(const DiskSpace space, co_await parts_.disk->space(parts_.directory));
  parts_.device = space.device;
  CO_TRY_LET(const auto names, co_await parts_.disk->list(path(kSegmentsDirectory)));
  for (const std::string& name : names) {
    SegmentId id;
    if (parse_segment_file_name(name, id)) parts_.segments.add(id).present = true;
  }
  co_return Unit{};
}

Task<> Opening::open_index() {
  auto opened =
      co_await blocking<std::unique_ptr<Index>>([](DriveParts& parts) { return Index::open(parts.index_options); });
  if (opened) {
    parts_.index = std::move(opened).value();
    CO_TRY_LET(const bool usable, co_await index_is_usable());
    if (usable) co_return Unit{};
  } else if (opened.code() != Errc::corrupt && opened.code() != Errc::not_found) {
    co_return std::move(opened).error();
  } else {
    log::warn("{}: {}", parts_.directory, opened.error().detail);
  }
  co_return co_await rebuild_index();
}

Task<bool> Opening::index_is_usable() {
  auto head = co_await blocking<IndexRow>([](DriveParts& parts) { return parts.index->head(); });
  if (head) co_return head->complete && head->drive == parts_.identity.drive;
  if (head.code() == Errc::not_found || head.code() == Errc::corrupt) co_return false;
  co_return std::move(head).error();
}

Task<> Opening::rebuild_index() {
  rebuilt_ = true;
  std::vector<SegmentId> present;
  for (std::uint32_t i = 0; i < parts_.segments.size(); ++i) {
    if (parts_.segments.at(SegmentId{i}).present) present.push_back(SegmentId{i});
  }
  if (!present.empty())
    log::warn("{}: no usable index: rebuilding it from {} segments", parts_.directory, present.size());
  parts_.index.reset();
  CO_TRY(co_await blocking<Unit>([](DriveParts& parts) { return Index::destroy(parts.index_options); }));
  CO_TRY_LET(parts_.index, co_await blocking<std::unique_ptr<Index>>(
                               [](DriveParts& parts) { return Index::open(parts.index_options); }));
  IndexRebuild rebuild(shared_, std::move(present));
  co_return co_await rebuild.run();
}

/// Discards everything read so far, because part of the index is damaged.
Task<> Opening::start_over() {
  parts_.segments = SegmentTable();
  parts_.open_segments.clear();
  parts_.birth = 0;
  parts_.stats = DriveStats();
  CO_TRY(co_await find_segments());
  co_return co_await rebuild_index();
}

/// Loads the segments from the index, and recovers records that are not indexed.
Task<> Opening::take_segments() {
  CO_TRY(co_await read_recovered());
  CO_TRY(co_await read_segment_rows());
  CO_TRY_LET(const DriveEnd end, co_await last_end());
  if (end == DriveEnd::clean) co_return co_await resume_segments();
  co_return co_await recover_segments(end);
}

/// Loads the reports of recovered or possibly missing records that an earlier start left unconfirmed.
Task<> Opening::read_recovered() {
  const auto row = co_await blocking<RecoveredRow>([](DriveParts& parts) { return parts.index->recovered(); });
  if (row) parts_.stats.recovered_from = row->from;
  if (!row && row.code() != Errc::not_found) co_return row.error();
  CO_TRY_LET(parts_.stats.rebuilt, co_await blocking<bool>([](DriveParts& parts) { return parts.index->rebuilt(); }));
  co_return Unit{};
}

Task<> Opening::read_segment_rows() {
  co_return co_await blocking<Unit>([](DriveParts& parts) {
    return parts.index->each_segment([&parts](SegmentId id, const SegmentRow& row) {
      parts.segments.add(id).row = row;
      parts.birth = std::max(parts.birth, row.birth);
    });
  });
}

Task<DriveEnd> Opening::last_end() {
  auto content = co_await parts_.disk->read_small(path(kCleanFile));
  if (!content && content.code() == Errc::not_found) co_return DriveEnd::unknown;
  if (!content) co_return std::move(content).error();
  co_return parse_clean_file(as_bytes(*content), parts_.identity.drive);
}

/// Before the first append: the next start must scan if this run ends badly.
Task<> Opening::mark_open() {
  // Segments that were found in use must not be free in the index after a crash.
  auto marked = co_await blocking<Unit>([](DriveParts& parts) { return parts.index->flush(); });
  const std::string mark = make_clean_file(parts_.identity.drive, DriveEnd::open);
  if (marked) marked = co_await parts_.disk->replace_small(path(kCleanFile), mark);
  if (marked) co_return Unit{};
  // The drive is full. Without a mark, the next start scans all segments.
  CO_TRY(co_await parts_.disk->remove(path(kCleanFile)));
  co_return co_await parts_.disk->sync_directory(parts_.directory);
}

Task<> Opening::resume_segments() {
  for (std::uint32_t i = 0; i < parts_.segments.size(); ++i) {
    const SegmentId id{i};
    const SegmentRow row = parts_.segments.at(id).row;
    if (row.state != SegmentState::active) continue;
    if (row.records == 0) {
      parts_.segments.at(id).row.state = SegmentState::free;  // Prepared, but not used.
      continue;
    }
    CO_TRY_LET(auto file, co_await parts_.disk->open(segment_path(parts_.directory, id), Disk::Open::existing));
    CO_TRY(co_await reopen_segment(parts_, segment_identity(parts_.identity, id, row), std::move(file),
                                   std::max(row.mark_bytes, kFirstRecordOffset)));
  }
  co_return Unit{};
}

Task<> Opening::recover_segments(DriveEnd end) {
  for (std::uint32_t i = 0; i < parts_.segments.size(); ++i) {
    const SegmentTable::Segment& segment = parts_.segments.at(SegmentId{i});
    if (!segment.present || segment.row.state == SegmentState::sealed) continue;
    if (segment.row.state == SegmentState::active || end == DriveEnd::unknown) CO_TRY(co_await recover(SegmentId{i}));
  }
  if (parts_.stats.records_recovered + parts_.stats.records_torn > 0) {
    log::info("{}: not stopped cleanly: recovered {} unindexed records, dropped {} torn records", parts_.directory,
              parts_.stats.records_recovered, parts_.stats.records_torn);
  }
  co_return Unit{};
}

/// Which incarnation to scan: the header's, or the one the index knows where no copy of the header is left. None: the
/// segment holds nothing.
Task<std::optional<SegmentIdentity>> Opening::latest_life(SegmentId id, std::shared_ptr<DiskFile> file) {
  const SegmentRow& row = parts_.segments.at(id).row;
  const bool active = row.state == SegmentState::active;
  auto header = co_await read_segment_header(file, segment_identity(parts_.identity, id));
  if (header && header->incarnation > row.incarnation) co_return std::optional(*header);
  if (header && header->incarnation == row.incarnation && active) co_return std::optional(*header);
  const bool lost = header.code() == Errc::not_found || header.code() == Errc::io_error;
  if (!header && !lost && !(header.code() == Errc::corrupt && active)) co_return std::move(header).error();
  if (!active) co_return std::optional<SegmentIdentity>{};
  log::warn("{}: no valid segment header: using the index instead", segment_path(parts_.directory, id));
  co_return std::optional(segment_identity(parts_.identity, id, row));
}

Task<> Opening::recover(SegmentId id) {
  CO_TRY_LET(auto file, co_await parts_.disk->open(segment_path(parts_.directory, id), Disk::Open::existing));
  // Waits for the pending direct writes of a killed process, and extends a truncated file.
  CO_TRY(co_await probe_segment(*file, parts_.identity.segment_bytes));
  CO_TRY_LET(const std::optional<SegmentIdentity> taken, co_await latest_life(id, file));
  if (!taken) co_return Unit{};
  parts_.birth = std::max(parts_.birth, taken->birth);
  SegmentRow& row = parts_.segments.at(id).row;
  if (taken->incarnation > row.incarnation) {
    row = SegmentRow{.state = SegmentState::active,
                     .incarnation = taken->incarnation,
                     .nonce = taken->nonce,
                     .birth = taken->birth,
                     .mark_bytes = kFirstRecordOffset};
  }
  const std::uint64_t mark = std::max(row.mark_bytes, kFirstRecordOffset);
  CO_TRY_LET(ScannedSegment scanned, co_await scan_segment(file, *taken, mark, ScanDepth::blocks));
  if (row.records == 0 && scanned.tail_bytes == kFirstRecordOffset) {
    row.state = SegmentState::free;  // Prepared, but not used.
    co_return Unit{};
  }
  // The scanned records may be only in the drive's cache.
  CO_TRY(co_await file->sync());
  const std::uint64_t tail_bytes = scanned.tail_bytes;
  CO_TRY(co_await index_recovered(*taken, std::move(scanned)));
  co_return co_await reopen_segment(parts_, *taken, std::move(file), tail_bytes);
}

Task<> Opening::index_recovered(SegmentIdentity segment, ScannedSegment scanned) {
  parts_.stats.records_torn += scanned.torn_records;
  std::function<Result<IndexedRecords>(DriveParts&)> work = [segment, scanned = std::move(scanned)](DriveParts& parts) {
    return index_entries(parts, segment, scanned.entries, scanned.tail_bytes);
  };
  CO_TRY_LET(IndexedRecords indexed, co_await blocking(std::move(work)));
  parts_.stats.records_recovered += indexed.added;
  // The scan has already verified this segment's records.
  std::erase_if(indexed.copies, [&](const Copies& two) { return two.taken.segment == segment.segment; });
  co_return co_await take_sound_copies(shared_, std::move(indexed.copies));
}

}  // namespace

Task<std::shared_ptr<Drive>> open_drive(Runtime& runtime, Disk& disk, std::string directory, Drive::Options options,
                                        Index::Options index_options) {
  const auto calls = std::make_shared<DriveCalls>(options.patience);
  auto opening =
      std::make_shared<Opening>(std::make_shared<DriveParts>(DriveParts{.runtime = runtime,
                                                                        .calls = calls,
                                                                        .disk = disk.for_drive(calls),
                                                                        .directory = std::move(directory),
                                                                        .options = std::move(options),
                                                                        .index_options = std::move(index_options)}));
  auto opened = co_await opening->run();
  if (opened) co_return opened;
  // Closing the index may block on the drive.
  std::function<Result<>()> close = [opening = std::move(opening)]() mutable -> Result<> {
    opening.reset();
    return {};
  };
  (void)co_await calls->run(std::move(close));
  co_return opened;
}

Task<std::shared_ptr<Drive>> Drive::open(Runtime& runtime, Disk& disk, std::string directory, Options options) {
  Index::Options index_options{.directory = directory + "/" + kIndexDirectory};
  co_return co_await open_drive(runtime, disk, std::move(directory), std::move(options), std::move(index_options));
}

}  // namespace firn::volume
