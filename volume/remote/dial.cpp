#include "remote/dial.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>
#include <vector>

#include "firn/base/sleep.h"
#include "firn/base/spare_threads.h"
#include "wire/frame_writer.h"
#include "wire/handshake.h"

namespace firn::volume {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {
/// The polling interval for a DNS lookup.
constexpr std::chrono::milliseconds kLookEvery{2};
/// The limit on unfinished lookups per peer. Each holds a thread.
constexpr std::size_t kLookupsMax = 4;
}  // namespace

Result<std::vector<asio::ip::address>> look_up_name(const std::string& host) {
  asio::io_context io;
  error_code failed;
  const auto found = tcp::resolver(io).resolve(host, "", failed);
  if (failed) return error(Errc::drive_unreachable, failed.message());
  std::vector<asio::ip::address> addresses;
  for (const auto& entry : found) addresses.push_back(entry.endpoint().address());
  return addresses;
}

std::optional<NameLookup::Answer> NameLookup::answer() const {
  const std::lock_guard lock(mutex_);
  return answer_;
}

void NameLookup::answer_is(Answer answer) {
  const std::lock_guard lock(mutex_);
  answer_ = std::move(answer);
}

PeerAddress Dial::address() const {
  const std::lock_guard lock(mutex_);
  return peer_;
}

void Dial::set_address(PeerAddress peer) {
  const std::lock_guard lock(mutex_);
  peer_ = std::move(peer);
}

std::shared_ptr<const NameLookup> Dial::look_up(const std::string& host) const {
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  std::erase_if(lookups_, [&host](const auto& lookup) { return lookup->answer() || lookup->host != host; });
  const bool late = lookups_.empty() || now - lookups_.back()->begun >= options_.connect_timeout;
  if (!late || lookups_.size() >= kLookupsMax) return lookups_.back();
  const auto lookup = std::make_shared<NameLookup>(host);
  run_on_spare_thread([lookup, look_up = options_.look_up] { lookup->answer_is(look_up(lookup->host)); });
  lookups_.push_back(lookup);
  return lookup;
}

/// The state that the timeout cancels.
struct DialAttempt::Shared {
  explicit Shared(asio::io_context& io) : timer(io), socket(io) {}

  void end() {
    ended = true;
    error_code ignored;
    socket.close(ignored);
    if (channel != nullptr) channel->cut();
  }

  asio::steady_timer timer;
  tcp::socket socket;
  wire::Channel* channel = nullptr;
  bool ended = false;
  bool late = false;
};

DialAttempt::DialAttempt(asio::io_context& io, const Dial& dial) : dial_(dial), shared_(std::make_shared<Shared>(io)) {}

DialAttempt::~DialAttempt() {
  shared_->channel = nullptr;
  shared_->timer.cancel();
}

void DialAttempt::cancel() { shared_->end(); }

Error DialAttempt::failure(const std::string& what) const {
  const PeerAddress peer = dial_.address();
  const char* const late = looking_up_ ? "DNS lookup timed out" : "connection timed out";
  return error(Errc::drive_unreachable, "node " + std::to_string(peer.node.value) + " at " + peer.host + ":" +
                                            std::to_string(peer.port) + ": " + (shared_->late ? late : what));
}

Task<Dialled> DialAttempt::run(bool watch) {
  shared_->timer.expires_after(dial_.options().connect_timeout);
  shared_->timer.async_wait([shared = shared_](const error_code& cancelled) {
    if (cancelled) return;
    shared->late = true;
    shared->end();
  });
  auto socket = co_await connect(dial_.address());
  if (!socket) co_return std::move(socket).error();
  wire::tune(*socket);
  if (shared_->ended) co_return failure("connection attempt cancelled");
  Dialled dialled;
  dialled.channel = wire::make_channel(std::move(*socket), dial_.tls(), wire::TlsFiles::Role::client);
  dialled.reader = std::make_unique<wire::FrameReader>(*dialled.channel);
  shared_->channel = dialled.channel.get();
  Result<> open = co_await dialled.channel->open();
  if (open) open = co_await shake_hands(dialled, watch);
  shared_->channel = nullptr;
  shared_->timer.cancel();
  if (!open) co_return failure(open.error().detail);
  if (shared_->ended) co_return failure("connection attempt cancelled");
  dialled.reader->set_bounds({});
  co_return dialled;
}

Task<std::vector<asio::ip::address>> DialAttempt::look_up(const std::string& host) {
  error_code not_numeric;
  const auto address = asio::ip::make_address(host, not_numeric);
  if (!not_numeric) co_return std::vector{address};
  looking_up_ = true;
  const std::shared_ptr<const NameLookup> lookup = dial_.look_up(host);
  while (!shared_->ended) {
    if (auto answer = lookup->answer()) {
      looking_up_ = false;
      if (!*answer) co_return failure(answer->error().detail);
      co_return *std::move(*answer);
    }
    (void)co_await try_sleep(kLookEvery);
  }
  give_up_on_call();
  co_return failure("connection attempt cancelled");
}

Task<tcp::socket> DialAttempt::connect(const PeerAddress& peer) {
  CO_TRY_LET(const auto addresses, co_await look_up(peer.host));
  std::string why = "the host name has no address";
  refused_ = !addresses.empty();
  for (const auto& address : addresses) {
    if (shared_->ended) break;
    error_code ignored;
    shared_->socket.close(ignored);
    const auto [failed] =
        co_await shared_->socket.async_connect({address, peer.port}, asio::as_tuple(asio::use_awaitable));
    if (!failed && !shared_->ended) {
      refused_ = false;
      co_return std::move(shared_->socket);
    }
    refused_ = refused_ && failed == asio::error::connection_refused;
    why = failed.message();
  }
  co_return failure(why);
}

Task<> DialAttempt::shake_hands(const Dialled& dialled, bool watch) {
  wire::Channel& channel = *dialled.channel;
  wire::FrameReader& reader = *dialled.reader;
  const ClusterIdentity& own = dial_.options().identity;
  const wire::HelloBody hello =
      wire::make_hello(own, dial_.node(), wire::kAsksAgainFlag | (watch ? wire::kWatchFlag : 0));
  reader.set_bounds(wire::kHandshakeBounds);
  wire::FrameBytes frame;

  frame.begin(wire::FrameKind::hello, 0);
  frame.put(hello);
  CO_TRY(co_await wire::send_alone(channel, frame));
  CO_TRY_LET(const wire::Frame challenged, co_await reader.next());
  CO_TRY_LET(const auto challenge, wire::handshake_body<wire::ChallengeBody>(challenged, wire::FrameKind::challenge));
  CO_TRY(wire::check_challenge(hello, challenge));

  frame.begin(wire::FrameKind::proof, 0);
  const std::string& key = dial_.key();
  frame.put(wire::prove(wire::Side::client, key, hello, challenge, channel.binding()));
  CO_TRY(co_await wire::send_alone(channel, frame));
  CO_TRY_LET(const wire::Frame welcomed, co_await reader.next());
  const auto proof = wire::handshake_body<wire::Proof>(welcomed, wire::FrameKind::welcome);
  if (proof.code() == Errc::access_denied) dial_.note_rejected(key);
  if (!proof) co_return proof.error();
  co_return wire::check_proof(wire::prove(wire::Side::server, key, hello, challenge, channel.binding()), *proof);
}

}  // namespace firn::volume
