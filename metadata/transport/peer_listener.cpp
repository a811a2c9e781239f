#include "transport/peer_listener.h"

#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cerrno>
#include <system_error>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/base/wait_on.h"

namespace firn::metadata::transport {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// After accept fails for want of descriptors or memory, which only time or a closed connection mends.
constexpr std::chrono::milliseconds kAcceptPause{100};
/// Enough time for gRPC to close connections that were shut down.
constexpr std::chrono::milliseconds kRoomPause{20};
/// An unauthenticated peer can exceed its byte limit between two polls.
constexpr std::chrono::milliseconds kLookPause{50};

/// Linux's, of which glibc has the beginning.
struct TcpInfo {
  tcp_info beginning;
  std::uint64_t pacing_rate, pacing_rate_max, bytes_acknowledged, bytes_received;
};
static_assert(offsetof(TcpInfo, bytes_received) == 128);

/// The connection behind a descriptor that its owner may close at any moment, held so that none other is met.
class Held {
 public:
  Held(int descriptor, ino_t inode) : own_(::fcntl(descriptor, F_DUPFD_CLOEXEC, 0)) {
    // If no descriptor is available for the check, assume that the connection still exists.
    gone_ = own_ < 0 ? errno == EBADF : inode_of(own_) != inode;
  }
  ~Held() {
    if (own_ >= 0) ::close(own_);
  }
  Held(const Held&) = delete;
  Held& operator=(const Held&) = delete;

  static ino_t inode_of(int descriptor) {
    struct stat status{};
    return ::fstat(descriptor, &status) == 0 ? status.st_ino : 0;
  }

  bool gone() const { return gone_; }
  std::uint64_t bytes_received() const {
    TcpInfo info{};
    socklen_t size = sizeof info;
    return ::getsockopt(own_, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.bytes_received : 0;
  }
  void cut() const { (void)::shutdown(own_, SHUT_RDWR); }

 private:
  const int own_;
  bool gone_ = false;
};

tcp::endpoint plain(const tcp::endpoint& endpoint) {
  const auto address = endpoint.address();
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return endpoint;
  return {asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()), endpoint.port()};
}

void replace(std::string& text, std::string_view from, std::string_view to) {
  if (const auto at = text.find(from); at != std::string::npos) text.replace(at, from.size(), to);
}

}  // namespace

tcp::endpoint endpoint_of(std::string_view peer) {
  const auto scheme = peer.find(':'), colon = peer.rfind(':');
  if (scheme == colon) return {};
  std::string host(peer.substr(scheme + 1, colon - scheme - 1));
  replace(host, "%5B", "");
  replace(host, "%5D", "");
  replace(host, "%25", "%");
  const std::uint16_t port = parse_leading_number<std::uint16_t>(peer.substr(colon + 1)).value_or(0);
  error_code failure;
  const auto address = asio::ip::make_address(host, failure);
  return failure ? tcp::endpoint() : tcp::endpoint(address, port);
}

PeerListener::PeerListener(Runtime& runtime, const Strangers& strangers)
    : runtime_(runtime),
      bounds_(strangers),
      acceptor_(runtime.io(0)),
      pause_timer_(runtime.io(0)),
      look_timer_(runtime.io(0)),
      gate_(runtime.io(0).get_executor()) {}

Result<> PeerListener::open(const std::string& host, std::uint16_t port) {
  error_code failure;
  const tcp::endpoint endpoint(asio::ip::make_address(host, failure), port);
  if (!failure) acceptor_.open(endpoint.protocol(), failure);
  if (!failure) acceptor_.set_option(asio::socket_base::reuse_address(true), failure);
  // Accepted sockets inherit it.
  if (!failure) acceptor_.set_option(tcp::no_delay(true), failure);
  if (!failure) acceptor_.native_non_blocking(true, failure);
  if (!failure) acceptor_.bind(endpoint, failure);
  if (!failure) acceptor_.listen(asio::socket_base::max_listen_connections, failure);
  if (!failure) port_ = acceptor_.local_endpoint(failure).port();
  if (!failure) return {};
  return error(Errc::io_error,
               "metadata port: cannot listen on " + host + ":" + std::to_string(port) + ": " + failure.message());
}

void PeerListener::start(Server server) {
  server_ = std::move(server);
  FIRN_ASSERT(gate_.enter());
  spawn_quiet(runtime_.io(0), accept_connections());
}

void PeerListener::stop() {
  if (server_) (void)wait_on(runtime_.io(0), end());
}

Task<> PeerListener::end() {
  stopping_ = true;
  error_code ignored;
  acceptor_.close(ignored);
  pause_timer_.cancel();
  look_timer_.cancel();
  co_await gate_.close();
  co_await asio::post(runtime_.io(0),
                      asio::use_awaitable);  // Behind the timer's last handler, which names this object.
  co_return Unit{};
}

asio::awaitable<void> PeerListener::pause(std::chrono::milliseconds time) {
  pause_timer_.expires_after(time);
  co_await pause_timer_.async_wait(asio::as_tuple(asio::use_awaitable));
}

asio::awaitable<void> PeerListener::accept_connections() {
  const Gate::Pass pass(gate_);
  while (!stopping_) {
    if (!has_room()) {
      co_await pause(kRoomPause);
      continue;
    }
    co_await acceptor_.async_wait(tcp::acceptor::wait_read, asio::as_tuple(asio::use_awaitable));
    if (stopping_) co_return;
    tcp::endpoint remote;
    auto size = static_cast<socklen_t>(remote.capacity());
    const int taken = ::accept4(acceptor_.native_handle(), remote.data(), &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (taken >= 0) {
      remote.resize(size);
      hand_over(taken, plain(remote));
    } else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS) {
      log::warn("metadata port: accept failed: {}", std::generic_category().message(errno));
      co_await pause(kAcceptPause);
    }
  }
}

void PeerListener::hand_over(int descriptor, const Endpoint& remote) {
  {
    const std::lock_guard lock(mutex_);
    strangers_.push_back({.remote = remote,
                          .descriptor = descriptor,
                          .inode = Held::inode_of(descriptor),
                          .since = std::chrono::steady_clock::now()});
  }
  look_soon();
  server_(descriptor);
}

void PeerListener::proven(const std::string& peer) {
  const Endpoint remote = endpoint_of(peer);
  const std::lock_guard lock(mutex_);
  std::erase_if(strangers_, [&remote](const Stranger& stranger) { return stranger.remote == remote; });
}

bool PeerListener::has_room() {
  const std::lock_guard lock(mutex_);
  if (strangers_.size() < bounds_.count_max) return true;
  std::erase_if(strangers_, [](const Stranger& each) { return Held(each.descriptor, each.inode).gone(); });
  if (strangers_.size() < bounds_.count_max) return true;
  // Close only half, so that a real peer among the rest has time to authenticate during a flood.
  for (std::size_t i = 0; i < (strangers_.size() + 1) / 2; ++i) {
    const Held connection(strangers_[i].descriptor, strangers_[i].inode);
    if (!connection.gone()) connection.cut();
  }
  return false;
}

void PeerListener::look_soon() {
  if (std::exchange(looking_, true)) return;
  look_timer_.expires_after(kLookPause);
  look_timer_.async_wait([this](const error_code& cancelled) {
    looking_ = false;
    if (!cancelled && !stopping_ && look()) look_soon();
  });
}

bool PeerListener::look() {
  const Time now = std::chrono::steady_clock::now();
  const std::lock_guard lock(mutex_);
  std::erase_if(strangers_, [&](const Stranger& stranger) {
    const Held connection(stranger.descriptor, stranger.inode);
    if (connection.gone()) return true;
    if (now - stranger.since > bounds_.patience || connection.bytes_received() > bounds_.bytes_max) connection.cut();
    return false;  // It counts until gRPC has closed it.
  });
  return !strangers_.empty();
}

}  // namespace firn::metadata::transport
