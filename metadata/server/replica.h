#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "apply/applier.h"
#include "log/replicated_log.h"
#include "server/apply_batch.h"
#include "server/bucket_table.h"
#include "server/command_proposal.h"
#include "store/rocks_store.h"

namespace firn::metadata {

/// Applies the log to the store, in order. Queued entries share one write, and neither the state nor the results depend
/// on the batching. No effect of an entry is visible before that write.
///
/// Threads: one of its own applies; `take` is the log's sink; `replay` before `start` alone.
/// Memory: `kBatchesAhead` batches that the log has written and apply has not reached; past that `take` waits.
class Replica {
 public:
  struct Events {
    std::function<void(const Error&)> failed;  ///< The state can't be read or written: nothing is applied any more.
    std::function<void()> batch_applied;
    std::function<void(const MapRecord&)> map_changed;
    std::function<void(std::uint32_t)> level_changed = {};
  };
  /// `known_level`: the highest feature level that is applied.
  static Result<std::unique_ptr<Replica>> open(RocksStore& store, GroupId group, Events events,
                                               std::uint32_t known_level = kFeatureLevel);
  ~Replica();

  Result<> replay(std::uint64_t index, std::string_view entry) { return replay(index, LogEntry{.command = entry}); }
  Result<> replay(std::uint64_t index, const LogEntry& entry);
  /// Reloads from the current state. Must not run while entries are being applied.
  Result<> reload();
  /// Tests compare smaller batches than the default.
  void start(std::size_t batch_entries_max = kBatchEntriesMax);
  /// Applies the queued entries, then stops the thread.
  void stop();
  void take(std::vector<CommittedEntry> entries);
  /// Waits until all queued entries are applied.
  void drain();

  GroupId group() const { return group_; }
  const BucketTable& buckets() const { return buckets_; }
  std::uint64_t applied_index() const { return applied_index_.load(std::memory_order_acquire); }
  std::uint32_t shard_epoch() const { return shard_epoch_; }
  /// The level that all nodes support, and that commands must use.
  std::uint32_t feature_level() const { return feature_level_; }
  /// The next free queue sequence number. May be lower during a concurrent free.
  std::uint64_t next_freed() const { return next_freed_.load(std::memory_order_acquire); }
  /// The timestamp of the newest entry.
  UnixMs time_ms() const { return time_ms_.load(std::memory_order_acquire); }
  bool failed() const { return failed_.load(std::memory_order_acquire); }
  /// See `Client::generation`.
  std::uint64_t generation(Watched watched) const {
    return generations_[static_cast<std::size_t>(watched)].load(std::memory_order_acquire);
  }

 private:
  Replica(RocksStore& store, GroupId group, Applier applier, Events events, std::uint32_t known_level);
  void publish(const Progress& progress);
  /// Call it after the state has changed, and before `publish`.
  void raise(Watched watched) { generations_[static_cast<std::size_t>(watched)].fetch_add(1); }
  void run();
  void apply(std::vector<CommittedEntry>& entries);
  /// Adds the entry to the batch. After an error the batch is as before.
  Result<> stage(std::uint64_t index, const LogEntry& entry);
  Result<> write_batch();
  /// Writes the batch, and answers its proposals.
  void finish_batch();
  void fail(std::uint64_t index, const Error& why);

  /// The answer of the batch's last entry, and its effects beyond its rows. An entry that has any ends its batch.
  struct Effects {
    Outcome outcome;
    bool identity = false, bucket_settings = false, is_leap = false;
    bool any() const { return identity || bucket_settings || is_leap || outcome.created || outcome.map; }
  };

  static constexpr std::size_t kBatchEntriesMax = 256;
  static constexpr std::size_t kBatchesAhead = 4;

  const GroupId group_;
  const Events events_;
  const std::uint32_t known_level_;
  ApplyBatch batch_;
  Applier applier_;
  Effects effects_;
  std::vector<AnsweredProposal> answers_;  ///< The results of the current batch.
  std::size_t batch_entries_ = 0, batch_entries_max_ = kBatchEntriesMax;
  BucketTable buckets_;
  std::atomic<std::uint32_t> shard_epoch_{0};
  std::atomic<std::uint32_t> feature_level_{0};
  std::atomic<std::uint64_t> applied_index_{0};
  std::atomic<std::uint64_t> next_freed_{0};
  std::atomic<UnixMs> time_ms_{0};
  std::atomic<bool> failed_{false};
  /// Every request reads them, so they do not share a cache line with the counters that every command writes.
  alignas(64) std::array<std::atomic<std::uint64_t>, 3> generations_{};

  alignas(64) std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<std::vector<CommittedEntry>> batches_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace firn::metadata
