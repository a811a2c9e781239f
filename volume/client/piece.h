#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "shard_read.h"

namespace firn::volume {

/// Blocks of a shard that are computed from the same blocks of k others.
struct RebuiltBlocks {
  RecordKey key;
  ByteRange blocks;
  Buffer bytes{};  // Empty until then.
};

/// One reader's pending and retained shard reads, which the pieces of a stripe share.
class LiveReads {
 public:
  std::shared_ptr<ShardRead> find(const RecordKey& key, ByteRange blocks) const;
  void add(const std::shared_ptr<ShardRead>& read);

  using Rebuilds = std::vector<std::shared_ptr<RebuiltBlocks>>;
  std::shared_ptr<RebuiltBlocks> expect_rebuilt(const RecordKey& key, ByteRange blocks);
  /// The pending rebuilds of the same blocks of `key`'s stripe. One pass over k other shards computes them all.
  Rebuilds rebuilds_beside(const RecordKey& key, ByteRange blocks) const;

  /// The parent of the spans of new reads.
  trace::Context& traced() { return traced_; }

 private:
  // Weak: both live as long as a piece needs them.
  std::vector<std::pair<RecordKey, std::weak_ptr<ShardRead>>> reads_;
  std::vector<std::weak_ptr<RebuiltBlocks>> rebuilds_;
  trace::Context traced_;
};

/// A run of an extent's bytes within one chunk: read from its own shard, or rebuilt from any k others.
///
/// Threads: one io thread. It never waits itself: its reader calls `step` whenever a read has ended.
class Piece {
 public:
  enum class Step : std::uint8_t { ready, waiting, failed };
  using Time = std::chrono::steady_clock::time_point;

  /// `range` lies within the shard's data.
  Piece(std::shared_ptr<Core> core, const Extent& extent, const RecordKey& key, ByteRange range);

  /// Reads the shard's own drive, or the other shards at once if it is out or slow. Without memory for those, `step`
  /// starts them later.
  void start(LiveReads& live, const std::shared_ptr<Event>& done) { begin(live, done, false); }
  /// Checks the completed reads, and reads more shards if needed. Only for a piece that the caller is waiting for.
  Step step(LiveReads& live, const std::shared_ptr<Event>& done);

  /// The time at which the oldest awaited read becomes overdue.
  std::optional<Time> slow_after() const;
  /// Hedges overdue reads, if the hedge budget allows.
  void look_for_slow_reads();

  /// Once ready.
  ByteView bytes();
  /// After a failure: not_found if no responding drive has the extent, otherwise corrupt.
  Error failure() const;
  /// Reports the shards that their drives do not have.
  void report_missing();
  /// Memory of the blocks that cover the range.
  std::uint64_t memory_bytes() const { return blocks_.length; }

 private:
  struct Sources {
    erasure::ShardMask good = 0;
    unsigned coming = 0;  // Pending and not abandoned.
    bool pending = false;
  };
  void begin(LiveReads& live, const std::shared_ptr<Event>& done, bool awaited);
  Sources look();
  bool given_up(const ShardRead& read) const { return hedging_ && read.is_overdue(); }
  /// The part of the wanted blocks that the shard stores. The rest is zeros.
  ByteRange stored_part(std::uint8_t shard) const;
  std::optional<unsigned> cost(std::uint8_t shard, const View& view, const LiveReads& live) const;
  std::optional<std::uint8_t> cheapest(const View& view, const LiveReads& live) const;
  void ask(std::uint8_t shard, LiveReads& live, const std::shared_ptr<Event>& done);
  /// Reads the shard's own drive, but waits no longer for it than for the others.
  void probe(LiveReads& live, const std::shared_ptr<Event>& done);
  /// The shards of `good` that the others are computed from, over all of the wanted blocks.
  struct Stripe {
    std::array<MutableBytes, kShardsMax> shards;
    std::vector<Buffer> padded;  // Shards that end within the blocks.
    erasure::ShardMask present = 0;
  };
  Stripe gather(erasure::ShardMask good);
  Result<> rebuild(erasure::ShardMask good, const LiveReads& live);
  bool is_rebuilt() const { return rebuilt_ && !rebuilt_->bytes.empty(); }
  /// Memory for going around a slow drive. Without it, a drive that is `awaited` is waited for.
  bool afford_detour(bool awaited);
  void settle_for_own();
  void settle_for_rebuilt();

  std::shared_ptr<Core> core_;
  const Extent extent_;
  const RecordKey key_;
  const ByteRange range_;   // In the chunk.
  const ByteRange blocks_;  // That range, aligned to blocks.

  Admission::Reservation detour_;                  // Before the reads: it is given back after their memory.
  std::vector<std::shared_ptr<ShardRead>> reads_;  // Shared with themselves and other pieces.
  erasure::ShardMask asked_ = 0;
  erasure::ShardMask zeros_ = 0;  // Shards that store nothing of the blocks: known without asking.
  bool rebuilding_ = false;
  bool hedging_ = false;            // Reads that are overdue don't count any more.
  Time retry_hedge_after_{};        // The budget had none to give.
  std::shared_ptr<ShardRead> own_;  // The verified read of the wanted shard.
  std::shared_ptr<RebuiltBlocks> rebuilt_;
};

}  // namespace firn::volume
