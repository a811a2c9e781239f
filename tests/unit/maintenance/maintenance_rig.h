#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "fake_cluster.h"
#include "fake_metadata.h"
#include "firn/jobs/runner.h"
#include "firn/maintenance/maintenance.h"
#include "firn/objects/store.h"

namespace firn::test {

/// Fake metadata for maintenance. The test sets the references, the free queue and the missing shards.
///
/// Threads: any; what maintenance does happens on an io thread.
class GarbageMetadata final : public FakeMetadata {
 public:
  void hold(ExtentId extent);
  void free(const volume::WrittenExtent& extent, UnixMs freed_ms);
  /// Marks the lease as open, regardless of the reported first open lease.
  void open(LeaseId lease);
  void miss(const volume::WrittenExtent& extent, std::uint32_t shards);
  std::size_t freed() const;
  /// The extent's shards that are recorded as missing.
  std::uint32_t missing(ExtentId extent) const;
  /// Extents that repair took off the list, in that order.
  std::vector<ExtentId> made_whole() const;
  std::string config(const std::string& name) const;

  /// The version of the stored map.
  std::function<std::uint64_t()> map_version;
  std::function<SetEpoch(SetId)> set_epoch;
  /// Run once, when an entry of the free queue is about to be dropped.
  std::function<void()> before_drop;
  /// How many attempts to mark shards as missing are rejected.
  std::atomic<int> refused_marks{0};
  /// Run once, when a shard is about to be recorded good.
  std::function<void()> before_mark_good;

  Task<std::string> find_config(std::string_view name) override;
  Task<> put_config(std::string name, std::string value) override;
  Task<std::vector<metadata::FreedExtent>> list_freed(std::uint64_t after, std::size_t limit) override;
  Task<> drop_freed(std::vector<std::uint64_t> sequences, std::uint64_t map_version) override;
  Task<std::vector<bool>> needed(std::vector<ExtentId> extents) override;
  Task<std::vector<metadata::DegradedExtent>> list_degraded(ExtentId after, std::size_t limit) override;
  Task<> mark_missing(std::vector<metadata::DegradedExtent> extents) override;
  Task<> mark_good(std::vector<metadata::GoodShards> extents) override;

 private:
  mutable std::mutex mutex_;
  std::set<ExtentId> held_;
  std::set<LeaseId> open_;
  std::map<std::uint64_t, metadata::FreedExtent> freed_;
  std::map<ExtentId, metadata::DegradedExtent> degraded_;
  std::vector<ExtentId> made_whole_;
  std::map<ExtentId, std::uint64_t> bytes_;
  std::map<std::string, std::string> config_;
  std::uint64_t next_sequence_ = 1;
};

/// Clocks that stand still until the test moves them.
class TestClock final : public Clock {
 public:
  std::atomic<UnixMs> now_ms{1'770'000'000'000};
  std::atomic<std::int64_t> steady_ms{5'000};
  UnixMs now_unix_ms() const override { return now_ms; }
  std::chrono::steady_clock::time_point steady_now() const override {
    return std::chrono::steady_clock::time_point(std::chrono::milliseconds(steady_ms));
  }
};

/// Six drives in memory with the real volume client over them, and what the workers need beside.
struct MaintenanceRig {
  volume::testing::FakeCluster cluster;
  GarbageMetadata metadata;
  TestClock clock;
  std::atomic<std::uint64_t> first_open{100};
  std::atomic<std::uint64_t> first_open_heard{0};
  std::atomic<std::uint64_t> reads_since{metadata::kNeverFreed};
  objects::Store store{metadata, cluster.client(), {}};
  MetricRegistry registry;
  jobs::Runner runner{job_context(), registry};
  /// Stands for the next process, or another node.
  jobs::Runner other_runner{job_context(), registry};

  objects::MaintenanceContext context();
  jobs::Context job_context();
  /// Runs the job as the leader.
  void start_job(jobs::Runner& on, const jobs::Job& job);
  /// Writes an extent that somebody holds.
  volume::WrittenExtent put(ExtentId id, std::size_t bytes);
  /// Writes an unreferenced extent.
  volume::WrittenExtent orphan(ExtentId id, std::size_t bytes);
  /// Records of the extent, on all drives together.
  std::size_t records(ExtentId extent);
  /// Runs a coroutine of the workers' own io thread to its end.
  void run(boost::asio::awaitable<void> work);
  /// Waits until `condition` holds, letting the workers work. False after a bound no healthy run reaches.
  static bool eventually(const std::function<bool()>& condition);
};

inline ExtentId extent_id(std::uint64_t lease, std::uint64_t counter) { return {LeaseId{lease}, counter}; }

}  // namespace firn::test
