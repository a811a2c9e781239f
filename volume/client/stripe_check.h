#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>

#include "shard_read.h"

namespace firn::volume {

/// All shards of one stripe, read in full for repair and scrub.
///
/// Memory: k+m chunks, and as many again for shards that are rebuilt or compared.
class StripeCheck {
 public:
  StripeCheck(std::shared_ptr<Core> core, const Extent& extent, std::uint32_t stripe)
      : core_(std::move(core)), extent_(extent), stripe_(stripe) {}

  /// Reads every shard that a drive holds; each record is verified by its own checksums.
  boost::asio::awaitable<void> read();
  /// Searches drives other than the mapped ones until k shards are found. A drive that was down for long may return
  /// with shards whose slots were reassigned.
  boost::asio::awaitable<void> search();
  erasure::ShardMask good() const { return good_; }
  /// The good shards that were found on other drives.
  erasure::ShardMask strays() const { return strays_; }
  /// Whether at least k drives responded, and none of them has the record.
  bool gone() const;

  /// The bucket in the records' headers.
  BucketId owner() const { return owner_; }

  /// Shards among the good ones that do not fit the others: k of them decide, data before parity.
  Result<erasure::ShardMask> misfits();
  /// Computes the chunks of `wanted` from good shards that are not wanted themselves, and from strays. With fewer
  /// than k of them: Errc::durability_unavailable if unreachable shards may make up for that, and otherwise corrupt.
  Result<> rebuild(erasure::ShardMask wanted);
  /// A rebuilt chunk, as long as every chunk of the stripe.
  ByteView rebuilt(std::uint8_t shard) const { return rebuilt_[shard].view(); }
  /// Whether the drive's record of a rebuilt shard is corrupt, missing, or different from the rebuilt data.
  bool differs(std::uint8_t shard);
  std::uint32_t stored_bytes(std::uint8_t shard) const { return extent_.geometry.stored_bytes(stripe_, shard); }

 private:
  /// The shards whose drive was not asked or has not responded. They may be intact.
  erasure::ShardMask unreachable() const;
  struct Wanted {
    std::uint8_t shard = 0;
    std::uint32_t bytes = 0;                        ///< 0: the header alone.
    std::optional<DriveIndex> from = std::nullopt;  ///< See ShardRead. `view` must have a service for it.
  };
  std::shared_ptr<ShardRead> start_read(std::shared_ptr<const View> view, const Wanted& wanted,
                                        std::shared_ptr<Event> done);
  boost::asio::awaitable<void> search(std::shared_ptr<const View> view, std::uint8_t shard);
  void take(std::uint8_t shard, std::shared_ptr<ShardRead> read);
  /// The whole chunk of a good shard, zeros included.
  MutableBytes chunk(std::uint8_t shard);

  std::shared_ptr<Core> core_;
  const Extent extent_;
  const std::uint32_t stripe_;
  erasure::ShardMask good_ = 0;
  erasure::ShardMask strays_ = 0;
  BucketId owner_;
  std::array<std::shared_ptr<ShardRead>, kShardsMax> reads_;
  std::array<Buffer, kShardsMax> padded_;
  std::array<Buffer, kShardsMax> rebuilt_;
};

}  // namespace firn::volume
