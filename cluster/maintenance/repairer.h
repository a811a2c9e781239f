#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "firn/base/rate_meter.h"
#include "firn/jobs/job.h"
#include "firn/maintenance/maintenance.h"

namespace firn::objects {

/// Repairs degraded extents: those written while a drive was out, missing from a replacement drive, or found damaged.
/// Extents with the least remaining redundancy go first. The list is repeatedly rescanned for extents with none left.
///
/// An extent is repaired by the node of the first drive with a missing shard. If two nodes do so at once, for example
/// with different maps, both write the same data.
///
/// Threads: as Repair; the work runs on io thread 0.
/// Durability: what is found damaged is recorded missing in metadata before it is rebuilt, and taken off only after the
/// rebuilt shard was synced and read back, so the count below full redundancy is never too low.
/// Memory: `kReportsMax` reports; past that they are dropped, for the next read or scrub finds the damage again. One
/// page of the list for each of two walks, and `Options::stripes_at_once`: up to `kSmallAtOnce` extents are
/// repaired together, of which small ones share a stripe's memory.
class Repairer final : public Repair {
 public:
  static constexpr std::string_view kJobName = "repair";

  Repairer(MaintenanceContext context, Options options, jobs::Runner& runner);
  jobs::Job job() override;
  void poke() override;

  void report(const volume::DamagedRecord& damaged) override;
  Progress progress() const override;

 private:
  static constexpr std::size_t kReportsMax = 10'000;
  static constexpr std::size_t kBatch = 1'000;
  static constexpr std::uint64_t kStripeBytes = 4ULL << 20;  ///< For a large extent at 4+2.
  static constexpr std::size_t kAtOnce = 8;                  ///< Enough to share flushes; more would hold up clients.
  /// The batch size for small extents, up to one stripe in total. Their repair is bound by flushes, not bytes.
  static constexpr std::size_t kSmallAtOnce = 64;
  /// An extent's turn is the number of further shards that it can lose. Extents that have lost more than m come last:
  /// most cannot be rebuilt, and an attempt takes as long as a repair.
  static constexpr unsigned kLastTurn = erasure::kParityShardsMax;
  /// The minimum interval between scans for extents without redundancy. After a slow scan, due to a huge list or failed
  /// repairs, the other extents get ten times its duration.
  static constexpr std::chrono::steady_clock::duration kLookPause = std::chrono::seconds(10);
  static constexpr int kLookShare = 10;
  static constexpr std::chrono::milliseconds kFruitlessPauseMax{60'000};
  /// The longest interval between polls of a list that other nodes add to.
  static constexpr std::chrono::milliseconds kSharedPauseMax{5'000};
  /// How long an extent that left the degraded list is rechecked. If it was freed, it is deleted by then, or will be
  /// deleted again.
  static constexpr std::chrono::minutes kRemovedPatience{10};

  using Extents = std::vector<metadata::DegradedExtent>;

  Task<jobs::Outcome> step(jobs::Run& run);
  /// Records the reported damage in the metadata. Rejected reports stay pending.
  Task<bool> record_reports();
  Task<bool> repair_degraded();
  /// Walks the list once and repairs the extents whose turn it is, or was before.
  Task<bool> repair_turn(unsigned turn);
  /// The next extents to be repaired together; moves `next` behind them.
  Extents choose(Extents::const_iterator& next, Extents::const_iterator end, unsigned turn);
  /// `out`: shards whose drive is.
  static unsigned turn_of(unsigned parity, erasure::ShardMask missing, erasure::ShardMask out);
  /// Whether at least one of them could be repaired.
  boost::asio::awaitable<bool> repair_together(Extents extents, bool is_urgent);
  boost::asio::awaitable<bool> repair_or_warn(metadata::DegradedExtent extent);
  Task<> repair_extent(const metadata::DegradedExtent& extent);
  /// Records which other shards are bad after a rebuild found too few valid ones, so the extent counts as unreadable.
  Task<> record_unreadable(volume::ExtentPart part, erasure::ShardMask missing, Errc failure);
  Task<bool> still_degraded(ExtentId extent);
  Task<> forget_removed();
  SetEpoch epoch_of(SetId set) const;

  MaintenanceContext context_;
  Options options_;
  jobs::Runner& runner_;
  std::deque<volume::DamagedRecord> reports_;
  std::set<volume::RecordKey> reported_;
  unsigned turns_seen_ = 0;  ///< Bit i: the list had an extent of turn i.
  bool list_was_empty_ = true;
  std::chrono::steady_clock::time_point next_look_;
  std::uint64_t spent_bytes_ = 0;  ///< Read and written since the last rest.
  struct Removed {
    SetId set;
    std::chrono::steady_clock::time_point since;
  };
  /// Extents that left the list during their repair. If they were freed, the repaired records must be deleted too.
  std::map<ExtentId, Removed> removed_;
  std::atomic<bool> repairing_{false};
  std::atomic<std::uint64_t> repaired_{0}, failed_{0}, dropped_{0};
  std::set<ExtentId> failed_in_step_;  ///< At most `kReportsMax`.
  std::atomic<std::uint64_t> failing_{0}, pending_{0};
  RateMeter repaired_bytes_;
  Errc last_failure_ = Errc::internal;  ///< The error of the latest failed repair.
  std::uint64_t repaired_before_step_ = 0;
  jobs::Run* run_ = nullptr;  ///< Set during a step.
};

}  // namespace firn::objects
