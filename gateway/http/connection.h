#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "firn/base/clock.h"
#include "http/input_buffer.h"
#include "http/limits.h"
#include "http/transport.h"

namespace firn::gateway {

using SteadyTime = std::chrono::steady_clock::time_point;

inline boost::asio::mutable_buffer to_buffer(MutableBytes bytes) { return {bytes.data(), bytes.size()}; }
inline boost::asio::const_buffer to_buffer(ByteView bytes) { return {bytes.data(), bytes.size()}; }

/// The buffer for discarded bytes, shared by a thread's connections.
MutableBytes discard_room();

/// The time that a peer may still stall within a body. Waiting spends it, and bytes replenish it. A slow but steady
/// peer continues, and a trickling one times out. Time spent in the server does not count.
class ProgressBudget {
 public:
  explicit ProgressBudget(std::chrono::seconds patience = limits::kProgressPatience,
                          std::uint64_t bytes_per_second_min = limits::kProgressBytesPerSecondMin)
      : patience_(patience), left_(patience), bytes_per_second_min_(bytes_per_second_min) {}
  SteadyTime deadline(SteadyTime now) const { return now + left_; }
  void waited(SteadyTime::duration elapsed, std::uint64_t bytes) {
    const std::uint64_t earned_ms = bytes * 1000 / bytes_per_second_min_;
    const std::uint64_t patience_ms = std::chrono::milliseconds(patience_).count();
    left_ = std::max(left_ - elapsed, SteadyTime::duration{});
    left_ =
        std::min<SteadyTime::duration>(left_ + std::chrono::milliseconds(std::min(earned_ms, patience_ms)), patience_);
  }

 private:
  std::chrono::seconds patience_;
  SteadyTime::duration left_;
  std::uint64_t bytes_per_second_min_;
};

/// One client's connection: its byte stream, read-ahead buffer and deadline.
///
/// Threads: the io thread that accepted it, the sweep of that thread included.
class Connection {
 public:
  Connection(std::unique_ptr<Transport> transport, const Clock& clock)
      : transport_(std::move(transport)), clock_(clock) {}

  Transport& transport() { return *transport_; }
  InputBuffer& input() { return input_; }
  const Clock& clock() const { return clock_; }

  boost::asio::awaitable<bool> handshake();
  /// Reads at least one byte, under a deadline.
  boost::asio::awaitable<IoResult> read(ReadInto into, SteadyTime deadline);
  /// The same inside a body, unless `try_read_body` has found some.
  boost::asio::awaitable<IoResult> read_body(ReadInto into);
  IoResult try_read_body(const ReadInto& into);
  /// Sends both runs. False when the connection is gone or too slow. `more` of the message follows as soon as it is
  /// read.
  boost::asio::awaitable<bool> write(ByteView first, ByteView second, bool more = false);

  /// Resets the progress timeouts for a new message.
  void renew_patience() {
    receiving_ = ProgressBudget(limits::kProgressPatience);
    receiving_when_short_ = ProgressBudget(limits::kPatienceWhenShort, limits::kBytesPerSecondMinWhenShort);
    sending_ = ProgressBudget(limits::kProgressPatience);
  }
  /// The rest of the message is an object's bytes.
  void expect_slow_reader() { sending_ = ProgressBudget(limits::kReaderPatience); }
  /// Ends the connection if its peer is late, which it is sooner while memory is short. Called by the thread's sweep.
  void cut_if_late(SteadyTime now, bool memory_is_short) {
    if (now >= deadline_ || (memory_is_short && now >= deadline_when_short_)) cut();
  }
  void cut() {
    cut_ = true;
    transport_->cut();
  }
  bool was_cut() const { return cut_; }

 private:
  std::unique_ptr<Transport> transport_;
  const Clock& clock_;
  InputBuffer input_;
  SteadyTime deadline_ = SteadyTime::max();
  SteadyTime deadline_when_short_ = SteadyTime::max();
  ProgressBudget receiving_{limits::kProgressPatience};
  ProgressBudget receiving_when_short_{limits::kPatienceWhenShort, limits::kBytesPerSecondMinWhenShort};
  ProgressBudget sending_{limits::kProgressPatience};
  bool cut_ = false;
};

}  // namespace firn::gateway
