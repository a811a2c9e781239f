#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/spare_threads.h"
#include "log/drive_log.h"
#include "log/log_directory.h"
#include "log/log_set.h"
#include "log/recovery.h"
#include "log/replicated_log.h"

namespace firn::metadata {

/// The directory of a standalone server's log on a drive.
inline std::filesystem::path log_path(const std::filesystem::path& drive) { return drive / "meta" / "log"; }

/// The log of one node, in files on the members of the log set.
///
/// Threads: one of its own gathers what is proposed, writes it to all members at once, syncs, and hands it to the sink.
/// `prepare`, `join` and `drop_below` may block and belong to the node's maintenance.
/// Durability: an entry is synced on every member before the sink gets it. A member that fails is taken out of the log
/// set first. Memory: `queue_count_max` and `queue_bytes_max` of proposals, and one batch.
class SingleNodeLog final : public DriveLog {
 public:
  struct Options {
    std::uint64_t file_bytes = 32 << 20;
    std::uint64_t first_file_bytes = 2 << 20;  ///< Each later file doubles the log, up to `file_bytes`.
    std::uint64_t after_index = 0;             ///< Entries up to this one are not replayed: the state has them.
    std::size_t queue_count_max = 16'384;
    std::size_t queue_bytes_max = 64 << 20;
    std::chrono::milliseconds patience = kDrivePatience;  ///< How long a member may take when another has a batch.
    /// A drive has no space for a log file. Whether some was made.
    std::function<bool(DriveIndex)> full;
  };
  struct Member {
    DriveIndex drive;
    std::shared_ptr<LogDirectory> directory;  ///< Shared: a member that left may still be written to.
  };

  /// Recovers the log from `members`, the log set's present drives. The caller then checks `members()` and drops the
  /// failed drives from the set. `set` and `clock` must outlive the log.
  static Result<std::unique_ptr<SingleNodeLog>> open(LogSet& set, Clock& clock, std::vector<Member> members,
                                                     Options options, const Replay& replay);
  ~SingleNodeLog() override;

  void start(Sink sink) override;
  void stop() override;

  void propose(std::unique_ptr<Proposal> proposal) override;
  /// Entries are applied before they are acknowledged, and there is no other node.
  bool reads_need_barrier() const override { return false; }
  void read_barrier(Barrier reached) override { reached({}); }
  Status status() const override;
  std::vector<DriveIndex> members() const override;

  /// Creates a spare file if there is none and the active file is half full.
  Result<> prepare() override;
  void drop_below(std::uint64_t index) override;
  /// Gives the drive the whole retained log, synced, and makes it a member of log and log set.
  Result<> join(Member member);
  Result<> join_drive(const LogSet::Drive& drive) override;
  Result<> release_drive(DriveIndex drive) override;

 private:
  SingleNodeLog(LogSet& set, Clock& clock, std::vector<Member> members, Options options);

  struct Written {
    std::uint64_t first_index;
    Result<> result;
  };
  void run();
  std::vector<std::unique_ptr<Proposal>> take_queue(std::unique_lock<std::mutex>& lock);
  void commit(std::vector<std::unique_ptr<Proposal>> proposals);
  Result<> write(const std::vector<std::string_view>& entries);
  Result<> write_pages(std::uint32_t slot, std::uint64_t offset, std::shared_ptr<const Buffer> pages);
  /// Ensures that the active file has room for the batch. Returns whether it is new and needs a header.
  Result<bool> make_room(std::size_t bytes);
  LogSlot in_use() const;
  Result<LogSlot> take_free(std::uint64_t bytes_min);
  Result<> add_file(std::uint64_t bytes_min);
  enum class UseReserve : std::uint8_t { no, yes };
  Result<> make_file(std::uint64_t bytes, UseReserve use_reserve);
  void forget_lost_members();
  Result<> check_usable() const;
  void fail_all(std::vector<std::unique_ptr<Proposal>>& proposals, const Error& why);

  /// How much of a file a joining member already has.
  struct Copied {
    std::uint64_t sequence = 0;
    std::uint64_t last_index = 0;
  };
  Result<> copy_slot(const LogSlot& slot, LogDirectory& to) const;
  Result<> attach(const Member& member, std::map<std::uint32_t, Copied>& copied);
  Result<> on_log_thread(std::function<Result<>()> call);
  /// The pointers are valid while the caller holds the members.
  static std::vector<LogDirectory*> directories(const std::vector<Member>& members);

  LogSet& set_;
  Clock& clock_;
  const Options options_;
  Sink sink_;

  /// Serialises `prepare` and `join`: both make files on every member.
  std::mutex preparing_;

  mutable std::mutex mutex_;  ///< Guards the fields below, except those owned by the log thread.
  std::condition_variable wake_;
  std::deque<std::unique_ptr<Proposal>> queue_;
  std::size_t queue_bytes_ = 0;
  std::deque<std::function<void()>> calls_;
  std::vector<Member> members_;  ///< Changed by the log thread alone, once it runs.
  std::deque<LogSlot> used_;     ///< Changed at its end by the log thread alone.
  std::vector<LogSlot> free_;
  std::uint32_t next_slot_ = 1;
  std::uint64_t next_index_ = 1;
  bool stopping_ = false;
  bool failed_ = false;
  std::uint64_t position_ = 0;  ///< In the file in use. Changed by the log thread alone.

  // The log thread's.
  std::uint64_t last_sequence_ = 0;
  std::uint64_t set_number_ = 0;
  std::thread thread_;
};

}  // namespace firn::metadata
