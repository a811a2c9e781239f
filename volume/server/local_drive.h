#pragma once

#include <memory>
#include <vector>

#include "firn/volume/drive.h"
#include "server/call_counter.h"
#include "server/drive/janitor.h"
#include "server/drive/remover.h"
#include "server/drive/scrubber.h"
#include "server/drive_parts.h"

namespace firn::volume {

/// A drive whose directory is on this machine. It owns the parts in `drive/`, passes calls to them, and starts and
/// stops them.
///
/// Threads: any I/O thread.
class LocalDrive final : public Drive, private DriveOwner, public std::enable_shared_from_this<LocalDrive> {
 public:
  explicit LocalDrive(DriveParts parts);

  DriveIndex index() const override { return core_.identity.index; }
  Task<> append(Append request) override { return appender_.append(request); }
  Task<> sync() override;
  Task<RecordBytes> read(RecordKey key, ByteRange range) override { return reader_.read(key, range); }
  Task<> remove(std::vector<ExtentId> extents) override { return remover_.remove(std::move(extents)); }
  Task<> remove_left(std::vector<RecordKey> keys, SetEpoch until) override {
    return remover_.remove_left(std::move(keys), until);
  }
  Task<> sync_index() override;
  Task<std::vector<RecordInfo>> list(RecordKey after, std::size_t limit) override { return index_.list(after, limit); }
  Task<> raise_epoch(SetId set, SetEpoch epoch) override { return epochs_.raise(set, epoch); }
  Task<DriveUsage> usage() override;
  const std::string& directory() const override { return core_.directory; }
  const DriveIdentity& identity() const override { return core_.identity; }
  bool fenced() const override { return core_.fenced(); }
  bool may_recover() const override;
  bool may_be_reopened() const override;
  bool index_damaged() const override { return !core_.stopping && index_.damaged(); }
  void fence(Error reason) override { core_.fence(reason); }
  Task<> stop() override;
  DriveStats stats() const override;
  WriteCalls write_calls() const override { return {appender_.calls(), syncs_.read()}; }
  Task<> probe() override;
  Task<> recovery_noted() override;
  Task<> rebuild_noted() override;
  Task<ScrubReport> scrub(std::uint64_t bytes_per_second) override { return scrubber_.scrub(bytes_per_second); }

  /// Starts the background work. Call it once, after construction.
  void start();

 private:
  std::shared_ptr<void> keep_alive() override { return shared_from_this(); }
  void wake_janitor() override { janitor_.wake(); }
  void found_no_space() override;
  Task<> await_space();
  Task<> tell_no_more(IndexBatch batch);
  Task<> write_clean_end();
  void close_segments();

  DriveCore core_;
  std::shared_ptr<DiskLock> lock_;  ///< Shared with calls that may outlast the drive. It must outlive the index.
  RecordIndex index_;
  Flusher flusher_{core_, index_};
  DriveEpochs epochs_;
  SegmentSupply supply_;
  Appender appender_{core_, index_, epochs_, flusher_, supply_};
  RecordReader reader_{core_, index_};
  RecordRemover remover_{core_, index_};
  SegmentCompactor compactor_{core_, index_, flusher_, appender_};
  Janitor janitor_{core_, index_, flusher_, supply_, compactor_};
  Scrubber scrubber_{core_, index_, reader_};
  CallCounter syncs_;
  boost::asio::steady_timer space_timer_{core_.home};  ///< Only the home thread uses it.
  bool awaiting_space_ = false;                        ///< Guarded by the mutex.
};

}  // namespace firn::volume
