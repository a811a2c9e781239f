#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "disk/drive_calls.h"
#include "firn/base/gate.h"
#include "firn/volume/drive.h"
#include "server/call_counter.h"
#include "server/drive_parts.h"
#include "server/segment_allocator.h"
#include "shard/async_condition.h"
#include "shard/drive_format.h"
#include "shard/index.h"
#include "shard/open_segment.h"
#include "shard/segment_scan.h"
#include "shard/segment_table.h"

namespace firn::volume {

/// Written but not flushed: appends wait beyond it. A crash costs at most this much scanning.
inline constexpr std::uint64_t kUnsyncedBytesMax = 64ULL << 20;
/// A flush is started in the background, so that the one a client waits for finds little left to do.
inline constexpr std::uint64_t kUnsyncedBytesSoft = 16ULL << 20;

struct RecordKeyHash {
  std::size_t operator()(const RecordKey& key) const noexcept {
    return std::hash<ExtentId>{}(key.extent) * 31 + key.stripe * 0x9E3779B97F4A7C15ULL + key.shard;
  }
};

/// A drive whose directory is on this machine.
///
/// Threads: any io thread. `mutex_` guards all state below it, is held for well under a microsecond and never across
/// co_await; `index_turn_` orders what is written to the index.
class LocalDrive final : public Drive, public std::enable_shared_from_this<LocalDrive> {
 public:
  explicit LocalDrive(DriveParts parts);

  DriveIndex index() const override { return identity_.index; }
  Task<> append(Append request) override;
  Task<> sync() override;
  Task<RecordBytes> read(RecordKey key, ByteRange range) override;
  Task<> remove(std::vector<ExtentId> extents) override;
  Task<> remove_left(std::vector<RecordKey> keys, SetEpoch until) override;
  Task<> sync_index() override;
  Task<std::vector<RecordInfo>> list(RecordKey after, std::size_t limit) override;
  Task<> raise_epoch(SetId set, SetEpoch epoch) override;
  Task<DriveUsage> usage() override;
  const std::string& directory() const override { return directory_; }
  const DriveIdentity& identity() const override { return identity_; }
  bool fenced() const override { return fenced_.load(std::memory_order_acquire); }
  bool may_recover() const override;
  bool may_be_reopened() const override;
  bool index_damaged() const override { return !stopping_ && index_->damaged(); }
  void fence(Error reason) override;
  Task<> stop() override;
  DriveStats stats() const override;
  WriteCalls write_calls() const override { return {appends_.read(), syncs_.read()}; }
  Task<> probe() override;
  Task<> recovery_noted() override;
  Task<> rebuild_noted() override;
  Task<ScrubReport> scrub(std::uint64_t bytes_per_second) override;

  /// Lets the background work begin: once, after construction.
  void start();

 private:
  /// One stream of appends: clients' or rewriting's.
  struct Lane {
    bool may_take_the_spare = false;  ///< The last free segment is reserved for rewrites.
    std::shared_ptr<OpenSegment> current;
    std::shared_ptr<OpenSegment> prepared;     ///< Its header is on disk.
    bool preparing = false;                    ///< The next segment, or more space in `current`.
    std::uint64_t grown_ahead_from_bytes = 0;  ///< The size of `current` at the last early growth request.
    bool prepared_ahead = false;               ///< Requested while `current` was filling.
    std::uint64_t attempts = 0;                ///< The number of finished preparations.
    std::optional<Error> refusal;              ///< The error of the last preparation, if it failed.
  };
  struct Reserved {
    std::shared_ptr<OpenSegment> segment;
    OpenSegment::Place place;
  };
  /// A written record on its way into the index.
  struct Written {
    RecordKey key;
    RecordRow row;
    std::shared_ptr<OpenSegment> segment;
    std::uint64_t ticket = 0;
  };
  /// A live record on its way to another segment.
  struct Move {
    RecordKey key;
    RecordRow from;
    RecordRow to;
    std::shared_ptr<OpenSegment> segment;
    std::uint64_t ticket = 0;
  };
  /// A change of the index, and the records that it brings there.
  struct IndexChange {
    IndexBatch batch;
    std::vector<Written> records;
  };
  struct Flush {
    std::vector<std::shared_ptr<OpenSegment>> segments;
    std::vector<Written> records;
    std::uint64_t target = 0;
    std::uint64_t bytes = 0;
  };
  /// Counts a call that is under way, so that `stop` can wait for it.
  class Pass {
   public:
    explicit Pass(LocalDrive& drive) : drive_(&drive) { drive.operations_.fetch_add(1); }
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;
    ~Pass() { drive_->operation_ended(); }

   private:
    LocalDrive* drive_;
  };

  // Appending and flushing: drive_append.cpp.
  Result<> check_append(const Append& request) const;
  Result<> admits(SetId set, SetEpoch epoch) const;  ///< mutex_ held: fences, stops and epochs.
  /// mutex_ held. None: there is no room now; `reserve` waits for some.
  std::optional<Result<Reserved>> try_reserve(Lane& lane, std::uint64_t record_bytes, const Append* request);
  Task<Reserved> reserve(Lane& lane, std::uint64_t record_bytes, const Append* request);
  void rotate(Lane& lane);         ///< mutex_ held.
  void prepare_ahead(Lane& lane);  ///< mutex_ held.
  void fill_header(const Append& request, const Reserved& reserved) const;
  Task<> write_record(Lane& lane, Reserved reserved, RecordKey key, ByteView record);
  /// Requires mutex_. Fences the drive, or abandons the segment if there is no space.
  Error write_failed(Lane& lane, const Reserved& reserved, const Error& failure);
  void count_written(std::uint64_t record_bytes);  ///< mutex_ held.
  Task<> flush_to(std::uint64_t target);
  boost::asio::awaitable<void> gather_writes();
  Flush take_flush();  ///< mutex_ held.
  Task<> run_flush(Flush flush);
  Task<> settle();
  /// mutex_ held: an earlier copy of a record that was appended again.
  void forget_copy(const Result<RecordRow>& copy, std::chrono::steady_clock::time_point now, IndexBatch& batch);
  void flush_in_background();  ///< mutex_ held.
  Task<> flush_now();

  // The index: drive_index.cpp.
  Task<RecordRow> find(RecordKey key);
  std::optional<RecordRow> find_pending(const RecordKey& key);
  std::map<RecordKey, RecordInfo> pending_after(const RecordKey& after) const;
  /// The lock for changing the index. Errc::drive_full while the previous change is waiting for space.
  Task<AsyncTurn::Pass> take_index_turn();
  /// Requires the index turn. Errc::drive_full: the change is kept, and written before any other.
  Task<> write_index(IndexBatch batch, std::vector<Written> records = {});
  Task<> write_owed();
  void found_no_space();  ///< mutex_ held.
  Task<> await_space();
  Task<> flush_index();
  Task<std::vector<Index::Row>> look_up(std::vector<ExtentId> extents);
  Task<> tell_no_more(IndexBatch batch);
  Task<> remove_batch_left(std::vector<RecordKey> keys, SetEpoch until);
  void drop_pending(const std::unordered_set<ExtentId>& extents);  ///< mutex_ held.
  Task<> remove_rows(std::vector<Index::Row> rows);
  void flush_index_when_due();  ///< mutex_ held.
  Task<> write_epochs();
  Task<> keep_reserve();  ///< Space for the epochs of a full drive.

  // Reading: drive_read.cpp.
  Task<std::shared_ptr<DiskFile>> segment_file(SegmentId id);
  Task<RecordBytes> read_at(const RecordKey& key, const RecordRow& row, ByteRange range);
  bool report_damage(const DamagedRecord& record, const Error& reason);  ///< Returns whether it was accepted.

  // Scrubbing, on request or on schedule: drive_scrub.cpp.
  Task<> scrub_record(const RecordInfo& record, ScrubReport& report);
  Task<> keep_scrubbing();
  Task<> load_scrub_round();
  boost::asio::awaitable<void> save_scrub_round();
  Task<ScrubReport> scrub_step();
  boost::asio::awaitable<void> end_scrub_round();
  std::chrono::milliseconds until_scrub_step();

  // The segment life cycle: drive_segments.cpp.
  void prepare_in_background(Lane& lane);  ///< mutex_ held.
  Task<> prepare_clients();
  Task<> prepare_rewriting();
  Task<> prepare(Lane& lane);
  void grow_in_background();  ///< mutex_ held. Only the clients' segment can be partly allocated.
  Task<> grow_current();
  std::uint64_t initial_bytes(std::uint32_t segments) const;
  Task<std::shared_ptr<OpenSegment>> take_segment(bool may_take_the_spare);
  Task<> create_segment();
  Task<std::shared_ptr<OpenSegment>> begin_incarnation(SegmentId id);
  Task<std::shared_ptr<OpenSegment>> write_segment_header(SegmentId id);
  Task<> ensure_spare();
  void wake_janitor();  ///< mutex_ held.
  Task<> janitor();
  Task<> seal_closing();
  Task<std::optional<std::vector<SummaryEntry>>> summary_of(std::shared_ptr<OpenSegment> segment);
  Task<> seal(std::shared_ptr<OpenSegment> segment);
  Task<> write_summary(const OpenSegment& segment, const std::vector<SummaryEntry>& entries);
  std::vector<SegmentId> due_for_recycling(std::chrono::steady_clock::time_point now);  ///< mutex_ held.
  Task<> forget_records(std::vector<SegmentId> dead);
  Task<> recycle_dead();
  void wake_at(std::chrono::steady_clock::time_point when);

  // Rewriting: drive_rewrite.cpp.
  void start_rewriting();  ///< mutex_ held.
  Task<> rewrite();
  Task<std::optional<SegmentId>> pick_for_rewriting();
  Task<> empty_segment(SegmentId id);
  Task<std::optional<Move>> move_record(const SummaryEntry& entry, const SegmentIdentity& from,
                                        const std::shared_ptr<DiskFile>& file);
  Task<> finish_moves(std::vector<Move> moves);

  Task<> write_clean_end();
  void operation_ended();
  /// Runs `work` on the home thread, inside the gate. Ignores the result, since each job reports its own errors.
  void run_in_background(Task<> (LocalDrive::*work)());
  static boost::asio::awaitable<void> background(std::shared_ptr<LocalDrive> drive, Gate::Pass pass,
                                                 Task<> (LocalDrive::*work)());
  void report(const Result<>& outcome) const;  ///< For background work, which has no caller.
  Error refusal() const;                       ///< Why appends are rejected. Requires mutex_.
  void fence_locked(const Error& reason);      ///< mutex_ held.
  void note_unreadable(const RecordKey& key, const Error& why);
  std::string segment_path(SegmentId id) const { return volume::segment_path(directory_, id); }

  const std::shared_ptr<DriveCalls> calls_;
  const std::shared_ptr<Disk> disk_;
  const std::string directory_;
  const DriveIdentity identity_;
  const Options options_;
  std::shared_ptr<DiskLock> lock_;  ///< Shared, as the index, with calls that may outlast the drive.
  std::shared_ptr<Index> index_;
  boost::asio::io_context& home_;  ///< Background work runs here.
  Gate gate_;
  boost::asio::steady_timer grace_timer_, scrub_timer_, space_timer_;  ///< Home thread only.
  AsyncTurn index_turn_;
  /// The change by which memory is ahead of the index: being written, or waiting for space. Guarded by the index turn.
  std::shared_ptr<IndexChange> owed_;
  AsyncTurn epochs_turn_;
  SegmentAllocator allocator_;

  std::atomic<bool> fenced_{false};
  std::atomic<bool> stopping_{false};
  std::atomic<std::uint64_t> operations_{0};
  std::atomic<std::uint64_t> reads_{0};
  std::atomic<std::uint64_t> read_bytes_{0};
  CallCounter appends_, syncs_;

  mutable std::mutex mutex_;
  AsyncCondition room_;     ///< Appends: window, unflushed bytes, a prepared segment.
  AsyncCondition flushed_;  ///< A flush ended.
  AsyncCondition stopped_;  ///< The last operation ended.
  Lane clients_;
  Lane rewriting_;
  std::vector<std::shared_ptr<OpenSegment>> closing_;  ///< Full; sealed once quiet.
  SegmentTable segments_;
  SetEpochs epochs_;
  std::uint64_t birth_;
  /// Written, not yet in the index. Looked up before it.
  std::unordered_map<RecordKey, RecordRow, RecordKeyHash> pending_;
  std::vector<Written> unsynced_;
  std::vector<Written> unsettled_;    ///< Flushed, not yet in the index.
  std::uint64_t unsynced_bytes_ = 0;  ///< Written or being flushed.
  std::uint64_t written_ = 0;         ///< Appends that have been written, ever.
  std::uint64_t durable_ = 0;         ///< How many of them are flushed.
  bool flushing_ = false;
  bool background_flush_ = false;      ///< Requested, but not started yet.
  std::uint64_t unindexed_bytes_ = 0;  ///< Appended since the index was last flushed.
  std::chrono::steady_clock::time_point index_flushed_at_;
  bool index_full_ = false;      ///< There is no space for `owed_`, so appends are rejected.
  bool epochs_owed_ = false;     ///< The file of epochs is older than `epochs_`.
  bool awaiting_space_ = false;  ///< One of these writes is waiting for space.
  bool janitor_wanted_ = false;
  bool janitor_running_ = false;
  bool rewrite_running_ = false;
  /// Rewriting found no room, and rests until then or until a segment is recycled.
  std::chrono::steady_clock::time_point rewrite_rests_until_;
  std::set<RecordKey> unreadable_;
  std::optional<Error> fence_reason_;
  DriveStats stats_;
};

}  // namespace firn::volume
