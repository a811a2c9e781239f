#include "server/shard_connection.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/thrown_log.h"
#include "wire/handshake.h"

namespace firn::volume {

namespace asio = boost::asio;
using boost::system::error_code;
using wire::FrameKind;

namespace {

constexpr std::chrono::seconds kHandshakeTimeout{5};
constexpr std::chrono::milliseconds kAliveInterval{500};
/// A peer that does not read its responses holds memory that others need.
constexpr std::chrono::seconds kWriteTimeout{30};

}  // namespace

ShardConnection::ShardConnection(asio::io_context& io, std::shared_ptr<ShardServerShared> shared,
                                 wire::Channel::Socket socket)
    : io_(io),
      shared_(std::move(shared)),
      channel_(wire::make_channel(std::move(socket), shared_->tls.get(), wire::TlsFiles::Role::server)),
      reader_(*channel_),
      writer_(*channel_),
      timer_(io) {}

asio::awaitable<void> ShardConnection::run() {
  limit_handshake();
  const Result<> open = co_await this->open();
  handshaking_ = false;
  timer_.cancel();
  if (open && !finishing_) {
    co_await serve();
  } else if (open.code() == Errc::io_error) {
    log::debug("a connection to the shard port closed during the handshake: {}",
               open.error().detail);  // A probe, or a peer that stops.
  } else if (!open && !finishing_) {
    log_refusal(open.error());
  }
  ended_ = true;
  channel_->cut();
}

void ShardConnection::log_refusal(const Error& why) const {
  if (!shared_->refusals.is_due(NodeId{peer_node_}, why.detail, std::chrono::steady_clock::now())) return;
  const std::string whose = peer_node_ == 0 ? "" : " from node " + std::to_string(peer_node_);
  log::warn("rejected a connection{} to the shard port: {}", whose, why.detail);
}

void ShardConnection::limit_handshake() {
  timer_.expires_after(kHandshakeTimeout);
  timer_.async_wait([self = shared_from_this()](const error_code& cancelled) {
    if (!cancelled && self->handshaking_) self->channel_->cut();
  });
}

Task<> ShardConnection::open() {
  CO_TRY(co_await channel_->open());
  reader_.set_bounds(wire::kHandshakeBounds);
  CO_TRY(co_await shake_hands());
  reader_.set_bounds({});
  co_return Unit{};
}

Task<> ShardConnection::shake_hands() {
  CO_TRY_LET(const wire::Frame first, co_await reader_.next());
  CO_TRY_LET(const auto hello, wire::handshake_body<wire::HelloBody>(first, FrameKind::hello));
  peer_node_ = hello.from;
  wire::FrameBytes frame;
  const auto challenge = wire::answer_hello(shared_->identity, hello);
  if (!challenge) {
    frame.begin_failure(FrameKind::challenge, 0, challenge.error());
    CO_TRY(co_await wire::send_alone(*channel_, frame));
    co_return challenge.error();
  }
  frame.begin(FrameKind::challenge, 0);
  frame.put(*challenge);
  CO_TRY(co_await wire::send_alone(*channel_, frame));

  CO_TRY_LET(const wire::Frame second, co_await reader_.next());
  CO_TRY_LET(const auto proof, wire::handshake_body<wire::Proof>(second, FrameKind::proof));
  const wire::ChannelBinding binding = channel_->binding();
  const auto check = [&](const std::string& key) {
    return wire::check_proof(wire::prove(wire::Side::client, key, hello, *challenge, binding), proof);
  };
  const ClusterIdentity& own = shared_->identity;
  const std::string& key = !own.accepted_key.empty() && check(own.accepted_key) ? own.accepted_key : own.key;
  const auto proven = check(key);
  if (!proven) {
    frame.begin_failure(FrameKind::welcome, 0, proven.error());
    CO_TRY(co_await wire::send_alone(*channel_, frame));
    co_return proven;
  }
  frame.begin(FrameKind::welcome, 0);
  frame.put(wire::prove(wire::Side::server, key, hello, *challenge, binding));
  watching_ = (hello.flags & wire::kWatchFlag) != 0;
  asks_again_ = (hello.flags & wire::kAsksAgainFlag) != 0;
  co_return co_await wire::send_alone(*channel_, frame);
}

asio::awaitable<void> ShardConnection::serve() {
  const Self self = shared_from_this();
  asio::co_spawn(io_, send(self), logs_thrown("incoming peer connection"));
  asio::co_spawn(io_, tick(self), logs_thrown("incoming peer connection"));
  if (watching_) say_alive();
  const Result<> received = co_await receive();
  if (received.code() == Errc::corrupt) {
    log::warn("disconnecting node {}: {}", peer_node_, received.error().detail);
  }
  // Unless this side is closing gracefully, the peer can no longer receive responses.
  if (!finishing_) channel_->cut();
  while (under_way_ > 0) co_await request_ended_.wait();
  ended_ = true;
  writer_.end();
  timer_.cancel();
  co_await sender_ended_.wait();
  co_await ticker_ended_.wait();
}

Task<> ShardConnection::receive() {
  while (!finishing_) {
    CO_TRY_LET(const wire::Frame frame, co_await reader_.next());
    // Backpressure on a peer that does not read its responses. Busy drives never pause a connection.
    while (answering_ > 0 && shared_->answer_bytes.load() > shared_->answer_bytes_max) {
      co_await request_ended_.wait();
    }
    CO_TRY(co_await take(frame));
  }
  co_return Unit{};
}

asio::awaitable<void> ShardConnection::send(Self self) {
  co_await self->writer_.run();
  self->channel_->cut();
  self->sender_ended_.signal();
}

asio::awaitable<void> ShardConnection::tick(Self self) {
  while (!self->ended_) {
    self->timer_.expires_after(kAliveInterval);
    co_await self->timer_.async_wait(asio::as_tuple(asio::use_awaitable));
    if (self->ended_) break;
    const Time now = std::chrono::steady_clock::now();
    const auto writing_since = self->writer_.writing_since();
    if (writing_since && now - *writing_since > kWriteTimeout) {
      log::warn("disconnecting node {}: it is not reading responses", self->peer_node_);
      self->channel_->cut();
    } else if (self->watching_ || (self->under_way_ > 0 && now - self->writer_.last_sent() > kAliveInterval / 2)) {
      self->say_alive();
    }
  }
  self->ticker_ended_.signal();
}

void ShardConnection::say_alive() {
  if (alive_.under_way) return;
  alive_.under_way = true;
  alive_.frame.begin(FrameKind::alive, 0);
  if (watching_) wire::put_served(alive_.frame, shared_->drives.list());
  alive_.frame.seal();
  writer_.push(alive_);
}

void ShardConnection::finish() {
  finishing_ = true;
  if (handshaking_) {
    channel_->cut();
  } else {
    channel_->end_receiving();
  }
}

bool ShardConnection::make_room() {
  if (!handshaking_ || finishing_) return false;
  finish();
  return true;
}

}  // namespace firn::volume
