#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core.h"
#include "event.h"
#include "extent.h"
#include "firn/base/result.h"
#include "firn/base/trace.h"
#include "firn/volume/client.h"
#include "record_memory.h"

namespace firn::volume {

/// One extent's records on their way to the drives: starts appends and syncs, and knows which shards are safe.
///
/// Threads: one io thread. Shared with the appends and syncs in flight, which finish even if the writer is destroyed.
/// Durability: `settle` counts only shards whose appends and sync have completed.
class Flight : public std::enable_shared_from_this<Flight> {
 public:
  enum class After : std::uint8_t {
    append,  ///< The drive is synced later, by `start_syncs`.
    sync,    ///< The shard has no other record: sync as soon as this one is written.
  };

  /// `start` is the view the extent's set was chosen from.
  Flight(std::shared_ptr<Core> core, std::shared_ptr<const View> start, const Extent& extent);

  const Extent& extent() const { return extent_; }
  /// The parent of the spans of appends and syncs.
  trace::Context& traced() { return traced_; }
  const erasure::Codec& codec() const { return start_->codec(extent_.shape); }

  /// Appends one record, whose header page is complete except for the epoch. Other owners may read its payload
  /// meanwhile, and must release it with `let_go`.
  void start_append(std::shared_ptr<RecordMemory> record, RecordPlace place, After after);
  /// Drops a reference. The last one releases the memory.
  void let_go(std::shared_ptr<RecordMemory> record);
  /// Syncs each drive with records of `shards` once. These are the records sent by this flight or, for a shard with
  /// none sent, the existing ones.
  void start_syncs(erasure::ShardMask shards);
  /// Shards of which a record is not, or may not be, on its drive.
  erasure::ShardMask lost() const { return lost_; }

  /// Appends and syncs that have not returned.
  std::size_t under_way() const { return under_way_; }
  /// Memory of records that are being appended.
  std::uint64_t appending_bytes() const { return appending_bytes_; }
  /// Returns after something has ended.
  boost::asio::awaitable<void> change() { return changed_.wait(); }
  boost::asio::awaitable<void> all_ended();

  /// Memory of all `records` of a stripe: given back when the last of them is written.
  void hold(Admission::Reservation stripe, std::size_t records);
  /// While set, the first released record's memory is kept as a spare, so that a writer always has memory for its next
  /// chunk.
  void keep_spare(bool keep);
  RecordMemory take_spare() { return std::exchange(spare_, {}); }
  /// Keeps up to `bytes` of the memory that records release from now on, so that a writer is not rejected between two
  /// stripes because others are waiting.
  void keep_reserved(std::uint64_t bytes);
  std::uint64_t reserved_bytes() const { return reserved_.bytes(); }
  /// No more is kept.
  Admission::Reservation take_reserved();

  /// Why going on makes no sense: a full drive, or too many failed.
  std::optional<Error> hopeless() const;
  enum class Verdict : std::uint8_t { safe, failed_drive_still_in, too_few };
  /// Waits for a map that marks any failed drives out, since an earlier retry would get the same drives. Waits at most
  /// `fence_wait`, and not at all if a drive is full. Returns the extent's verdict under the latest map.
  boost::asio::awaitable<Verdict> failed_drives_out();
  /// Call after `all_ended`. Waits for `failed_drives_out`, then returns the extent's description for the commit.
  Task<WrittenExtent> settle();
  /// Whether the newest view has another set that could take the extent.
  bool has_other_set();

 private:
  struct Target {
    DriveService* service = nullptr;
    SetEpoch epoch;
  };
  /// The drive on which a shard continues if its slot moves during the write.
  struct Onward {
    std::shared_ptr<const View> view;  // The view in which the first record was sent there.
    DriveIndex drive;
    DriveService* service() const { return view->service(drive); }
  };
  Result<Target> target(std::uint8_t shard);
  /// Whether the shard's slot is still on its original drive, and that drive is in. Permanently false once records have
  /// gone to another drive, even if the slot moves back.
  bool place_is_in(const View& view, std::uint8_t shard) const;
  /// Whether the slot is moving or has moved off the original drive, and the records written there still count.
  bool place_has_moved(const View& view, std::uint8_t shard) const;
  /// Whether that move is done. The original drive may then vanish without a map change. Repair finds the copied
  /// records.
  bool has_left(const View& view, std::uint8_t shard) const;
  bool counts(const View& view, std::uint8_t shard) const {
    return place_is_in(view, shard) || place_has_moved(view, shard);
  }
  Verdict judge(const View& view);

  void spawn(boost::asio::awaitable<void> child, std::string_view span_name, DriveIndex drive);
  static boost::asio::awaitable<void> append(std::shared_ptr<Flight> self, std::shared_ptr<RecordMemory> record,
                                             RecordPlace place, After after);
  static boost::asio::awaitable<void> sync(std::shared_ptr<Flight> self, DriveIndex drive, DriveService* service,
                                           erasure::ShardMask shards);
  Task<> try_append(RecordMemory& record, RecordPlace place, After after);
  /// After a failure of a connection, pauses and returns whether to send again. `since` is empty at the first failure.
  boost::asio::awaitable<bool> may_resend(const Result<>& outcome, std::optional<Core::SteadyTime>& since);
  /// Waits for a map in which the set's epoch is beyond `epoch`.
  boost::asio::awaitable<bool> newer_epoch(SetEpoch epoch, Core::SteadyTime deadline);
  void lose(erasure::ShardMask shards, DriveIndex drive, const Error& failure);
  void give_back(RecordMemory record);

  // Shared because appends may outlive the client.
  std::shared_ptr<Core> core_;
  // The flight keeps its initial drives and services: a sync of a reopened drive does not cover unflushed writes from
  // before the reopening.
  std::shared_ptr<const View> start_;
  Extent extent_;
  trace::Context traced_;
  std::array<DriveIndex, kShardsMax> drives_{};
  std::array<std::optional<Onward>, kShardsMax> onward_{};

  erasure::ShardMask begun_ = 0;  // A record was sent to drives_[shard].
  erasure::ShardMask lost_ = 0;
  erasure::ShardMask fenced_ = 0;    // Lost shards whose drive was marked out. They may be omitted.
  bool map_is_late_ = false;         // The last wait for a map timed out, so a failed write does not wait again.
  bool has_resent_in_vain_ = false;  // That time counts against `fence_wait`.
  std::string cause_;                // The first loss caused by a drive.
  std::optional<SetEpoch> epoch_;    // The lowest a record was appended under.
  std::optional<Error> failure_;     // Ends the write whatever the other drives do.
  std::size_t under_way_ = 0;
  std::uint64_t appending_bytes_ = 0;
  Event changed_;
  Admission::Reservation stripe_reservation_;
  std::size_t stripe_records_ = 0;  // Not yet written under the stripe's reservation.
  RecordMemory spare_;
  bool keep_spare_ = false;
  Admission::Reservation reserved_;
  std::uint64_t reserved_bytes_max_ = 0;
};

}  // namespace firn::volume
