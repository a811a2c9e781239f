#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/container/small_vector.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "client/event.h"
#include "firn/base/gate.h"
#include "firn/base/trace.h"
#include "firn/volume/remote_drives.h"
#include "remote/dial.h"
#include "wire/frame_reader.h"
#include "wire/frame_writer.h"
#include "wire/messages.h"

namespace firn::volume {

/// One request and its response. Lives in the calling coroutine's frame.
class Call final : public wire::Outgoing {
 public:
  explicit Call(wire::FrameKind kind) : kind_(kind) {}

  wire::FrameKind kind() const { return kind_; }
  const Result<>& outcome() const { return outcome_; }
  ByteView body() const { return {body_.data(), body_.size()}; }
  Buffer take_payload() { return std::move(payload_); }
  /// Resets a rejected call for a retry. Its timeout keeps running.
  void begin_again();

  void written() override;

  trace::Context traced;  ///< The span that the peer continues, if any.

 private:
  friend class Link;
  enum class Stage : std::uint8_t { waiting, queued, sent };
  void settle(Result<> outcome);

  const wire::FrameKind kind_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  Stage stage_ = Stage::waiting;
  bool settled_ = false;
  Event done_;
  Result<> outcome_;
  boost::container::small_vector<std::byte, 32> body_;
  Buffer payload_;
};

/// A connection's outstanding calls by request number. A number is reused only after 65,536 calls in its slot, so a
/// late response does not match the wrong call.
class CallTable {
 public:
  std::uint32_t add(Call& call);
  Call* find(std::uint32_t request) const;
  void remove(std::uint32_t request);
  std::size_t size() const { return size_; }
  std::vector<std::uint32_t> requests() const;

 private:
  struct Place {
    Call* call = nullptr;
    std::uint16_t round = 0;
  };
  std::vector<Place> places_;
  std::vector<std::uint16_t> free_;
  std::size_t size_ = 0;
};

/// One io thread's connection to one peer. Reconnects on demand.
///
/// Threads: the io thread of `io`. Shared by its owner and its own coroutines.
class Link : public std::enable_shared_from_this<Link> {
 public:
  enum class Loss : std::uint8_t {
    ended,    ///< Closed by the peer or the network.
    silent,   ///< The connection timed out.
    refused,  ///< The connection was refused.
  };
  struct Watch {
    /// `seen` receives the peer's drives on connection and with each later report. `lost` reports a disconnection.
    std::function<void(const std::vector<wire::ServedDrive>&)> seen;
    std::function<void(const Error&, Loss how)> lost;
  };
  /// With a watch, the connection is kept up always.
  Link(boost::asio::io_context& io, std::shared_ptr<const Dial> dial, std::optional<Watch> watch);

  /// Begins to connect.
  void wake();
  /// Waits until `call` has its response or error.
  boost::asio::awaitable<void> ask(Call& call);
  /// Closes the connection, and fails the calls in flight. The next call reconnects.
  void disconnect(Error why);
  boost::asio::awaitable<void> stop();

 private:
  enum class State : std::uint8_t { down, connecting, up };
  using Time = std::chrono::steady_clock::time_point;

  static boost::asio::awaitable<void> keep(std::shared_ptr<Link> self, Gate::Pass pass);
  Task<> connect();
  boost::asio::awaitable<void> serve();
  static boost::asio::awaitable<void> send(std::shared_ptr<Link> self);
  static boost::asio::awaitable<void> tick(std::shared_ptr<Link> self);
  Task<> receive();
  Task<> take_answer(const wire::Frame& frame);
  Result<> take_alive(const wire::Frame& frame);
  void begin(Call& call);
  bool is_late(const Call& call, Time now) const { return now - call.begun_ >= dial_->options().answer_timeout; }
  void check_silence(Time now);
  void check_deadlines(Time now);
  void finish(std::uint32_t request, Result<> outcome);
  void fail_all(const Error& why);  ///< Fails the calls that wait for a connection.
  boost::asio::awaitable<void> pause();

  boost::asio::io_context& io_;
  const std::shared_ptr<const Dial> dial_;
  const std::optional<Watch> watch_;
  Gate gate_;
  bool stopped_ = false;
  bool keeping_ = false;
  State state_ = State::down;
  Error why_down_;
  Loss loss_ = Loss::ended;         ///< How the last connection or attempt ended.
  std::optional<Error> why_ended_;  ///< Set when this side closes the current connection.
  Time retry_at_;
  std::chrono::milliseconds retry_after_;
  boost::asio::steady_timer retry_timer_;
  boost::asio::steady_timer tick_timer_;
  std::unique_ptr<DialAttempt> attempt_;
  std::unique_ptr<wire::Channel> channel_;
  std::unique_ptr<wire::FrameReader> reader_;
  std::unique_ptr<wire::FrameWriter> writer_;
  Event sender_ended_;
  Event ticker_ended_;
  std::vector<Call*> waiting_;  ///< Calls that wait for the connection.
  CallTable calls_;
  Time asked_;  ///< When the first of the pending calls was made.
};

}  // namespace firn::volume
