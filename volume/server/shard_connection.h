#pragma once

#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "client/event.h"
#include "firn/base/cluster_identity.h"
#include "firn/base/refusal_log.h"
#include "firn/volume/drive_service.h"
#include "server/served_drives.h"
#include "wire/channel.h"
#include "wire/frame_reader.h"
#include "wire/frame_writer.h"
#include "wire/messages.h"

namespace firn::volume {

/// State shared by the connections of one server.
///
/// Threads: any.
struct ShardServerShared {
  explicit ShardServerShared(std::uint64_t drive_bytes_max) : drives(drive_bytes_max) {}

  ClusterIdentity identity;
  std::shared_ptr<wire::TlsFiles> tls;  ///< Null: plain.
  ServedDrives drives;
  std::uint64_t answer_bytes_max = 0;
  std::atomic<std::uint64_t> answer_bytes{0};  ///< The wire::weight of all unsent responses.
  std::atomic<std::size_t> connections{0};
  RefusalLog refusals;
};

/// One peer's connection: reads requests, runs them concurrently, and sends responses as they complete.
///
/// Threads: the io thread of `io`. Shared by the server's list and its own coroutines, which end in no order.
class ShardConnection : public std::enable_shared_from_this<ShardConnection> {
 public:
  ShardConnection(boost::asio::io_context& io, std::shared_ptr<ShardServerShared> shared, wire::Channel::Socket socket);

  /// Until the peer is gone, or `finish`; returns when every request has ended.
  boost::asio::awaitable<void> run();
  /// Stops accepting requests. Requests in flight still get responses.
  void finish();
  /// Evicts this connection. False if the peer is authenticated, or if it is already closing.
  bool make_room();

 private:
  using Self = std::shared_ptr<ShardConnection>;
  using Time = std::chrono::steady_clock::time_point;
  /// The periodic keep-alive frame.
  class Alive final : public wire::Outgoing {
   public:
    void written() override { under_way = false; }
    bool under_way = false;
  };
  class Answer;

  // A connection's life: shard_connection.cpp.
  Task<> open();
  Task<> shake_hands();
  boost::asio::awaitable<void> serve();
  Task<> receive();
  static boost::asio::awaitable<void> send(Self self);
  static boost::asio::awaitable<void> tick(Self self);
  void say_alive();
  void limit_handshake();
  void log_refusal(const Error& why) const;

  // Requests: shard_requests.cpp.
  Task<> take(const wire::Frame& frame);
  Task<> take_append(const wire::Frame& frame);
  Task<> take_unknown(const wire::Frame& frame);
  Result<> take_plain(const wire::Frame& frame);
  /// Runs a request beside the others.
  void start(std::uint32_t request, boost::asio::awaitable<void> work);
  // Each runs the request, then responds.
  static boost::asio::awaitable<void> carry_out(Self self, wire::FrameKind kind, std::uint32_t request, Task<> work);
  static boost::asio::awaitable<void> read(Self self, std::uint32_t request, Task<RecordBytes> work);
  static boost::asio::awaitable<void> list(Self self, std::uint32_t request, Task<wire::ListAnswer> work);
  static boost::asio::awaitable<void> usage(Self self, std::uint32_t request, Task<DriveUsage> work);
  /// Sends an empty response, or the error.
  static boost::asio::awaitable<void> answer(Self self, wire::FrameKind kind, std::uint32_t request, Result<> outcome);
  /// Returns when the connection no longer needs the response.
  boost::asio::awaitable<void> deliver(Answer& answer);

  boost::asio::io_context& io_;
  const std::shared_ptr<ShardServerShared> shared_;
  const std::unique_ptr<wire::Channel> channel_;
  wire::FrameReader reader_;
  wire::FrameWriter writer_;
  boost::asio::steady_timer timer_;
  bool handshaking_ = true;
  bool watching_ = false;    ///< The peer subscribes to the drive list.
  bool asks_again_ = false;  ///< The peer retries requests that a busy drive rejects.
  bool finishing_ = false;
  bool ended_ = false;
  std::uint32_t peer_node_ = 0;               ///< Only a claim until the peer authenticates. 0: unknown.
  std::size_t under_way_ = 0;                 ///< Requests in flight.
  std::size_t answering_ = 0;                 ///< How many of them have a response waiting to be sent.
  std::optional<wire::TraceBody> announced_;  ///< The span of the next request.
  Alive alive_;
  Event request_ended_;
  Event sender_ended_;
  Event ticker_ended_;
};

}  // namespace firn::volume
