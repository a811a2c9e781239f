#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "core.h"
#include "event.h"
#include "extent.h"
#include "firn/base/result.h"
#include "firn/base/trace.h"
#include "firn/volume/drive_service.h"

namespace firn::volume {

/// A read of full blocks of one record, which are verified on first use.
///
/// Threads: one io thread. Owned by the pieces that need it and by the read itself, so an abandoned read keeps its
/// memory until the drive responds.
class ShardRead : public std::enable_shared_from_this<ShardRead> {
 public:
  enum class State : std::uint8_t { pending, unchecked, good, bad };

  struct Request {
    Extent extent;
    RecordKey key;
    ByteRange blocks;                               ///< Block-aligned, within stored_bytes. Empty: only the header.
    bool tell_damage = true;                        ///< Repair and scrub look for damage themselves.
    std::optional<DriveIndex> from = std::nullopt;  ///< Unset: the drive in the map.
  };

  /// Starts reading from the drive that has the record's slot in `view`, or had it before a move. Signals `done` on
  /// completion.
  static std::shared_ptr<ShardRead> start(std::shared_ptr<Core> core, std::shared_ptr<const View> view,
                                          const Request& request, std::shared_ptr<Event> done,
                                          const trace::Context& traced = {});

  /// Verifies a completed read once: identity, geometry and every block. Reports damage to the client's owner.
  State check();

  const RecordKey& key() const { return request_.key; }
  DriveIndex drive() const { return drive_; }
  bool covers(const RecordKey& key, ByteRange blocks) const;
  std::chrono::steady_clock::time_point started() const { return started_; }
  bool is_pending() const { return state_ == State::pending; }
  bool is_good() const { return state_ == State::good; }
  bool is_bad() const { return state_ == State::bad; }
  bool is_overdue() const { return overdue_; }
  /// Marks the read overdue, so that other reads know the drive is slow.
  void mark_overdue();

  /// After a good read: the bytes of `range`, which must be covered. Also the input for rebuilding.
  MutableBytes bytes(ByteRange range);
  const RecordHeader& header() const;
  /// The error of a bad read.
  const Error& failure() const { return answer_.error(); }
  /// Reports the record for repair, once. An absent shard is reported only by a caller that knows the extent is live.
  void report_missing();

 private:
  ShardRead(std::shared_ptr<Core> core, std::shared_ptr<const View> view, const Request& request,
            std::shared_ptr<Event> done);
  const StripeSet& set() const { return *view_->find_set(request_.extent.set); }
  static boost::asio::awaitable<void> run(std::shared_ptr<ShardRead> self);
  Result<> verify() const;
  void report(const Error& failure);
  void tell_damage(Errc reason);

  std::shared_ptr<Core> core_;        // Shared: the read may outlive its reader and the client.
  std::shared_ptr<const View> view_;  // Keeps the drive's service alive.
  const Request request_;
  const Sources sources_;  // Tried in order, since a moving shard may be on either.
  const DriveIndex drive_;
  DriveIndex answered_by_ = drive_;
  std::shared_ptr<Event> done_;  // Shared with the reader, which may go first.
  const std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();

  trace::Span span_;
  State state_ = State::pending;
  bool overdue_ = false;
  bool told_ = false;
  Result<RecordBytes> answer_;
};

/// Waits up to 30 seconds for all non-null reads. Scrub and repair are not urgent, but one hung drive must not stop
/// them. Reads that have not completed stay pending.
boost::asio::awaitable<void> wait_for_answers(Core& core, std::span<const std::shared_ptr<ShardRead>> reads,
                                              Event& done);

}  // namespace firn::volume
