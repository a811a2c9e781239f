#pragma once

#include <sys/types.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/metadata/peer_transport.h"

namespace firn::metadata::transport {

/// The metadata port. gRPC limits neither its connections nor the bytes that it buffers before a call is inspected. So
/// this class accepts connections, passes them to gRPC and monitors them. Until a call authenticates, a connection is
/// closed if it exceeds the time or byte limit in `Strangers`.
///
/// Threads: `open`, `start` and `stop` not on an io thread; `proven` on any. Accepts on the first io thread.
class PeerListener {
 public:
  using Strangers = PeerTransport::Strangers;
  /// Takes ownership of an accepted connection.
  using Server = std::function<void(int descriptor)>;

  PeerListener(Runtime& runtime, const Strangers& strangers);

  /// Connections wait in the kernel until `start`. Errc::io_error when the address is taken.
  Result<> open(const std::string& host, std::uint16_t port);
  std::uint16_t port() const { return port_; }
  /// `server` has been started.
  void start(Server server);
  /// Marks a connection as authenticated. `peer` is gRPC's name for it.
  void proven(const std::string& peer);
  /// Accepts no more. Before the server is shut down.
  void stop();

 private:
  using Endpoint = boost::asio::ip::tcp::endpoint;
  using Time = std::chrono::steady_clock::time_point;
  struct Stranger {
    Endpoint remote;
    int descriptor = -1;  ///< Owned by gRPC, which may have closed it. `inode` detects reuse.
    ino_t inode = 0;
    Time since;
  };

  boost::asio::awaitable<void> accept_connections();
  boost::asio::awaitable<void> pause(std::chrono::milliseconds time);
  Task<> end();
  void hand_over(int descriptor, const Endpoint& remote);
  /// Whether there is room for another unauthenticated connection. If not, closes the oldest ones.
  bool has_room();
  void look_soon();
  bool look();  ///< Closes unauthenticated connections that exceed a limit. Returns whether any remain.

  Runtime& runtime_;
  const Strangers bounds_;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_timer_;
  boost::asio::steady_timer look_timer_;
  Gate gate_;
  Server server_;
  std::uint16_t port_ = 0;
  bool stopping_ = false;  ///< The first io thread's, as the next.
  bool looking_ = false;
  std::mutex mutex_;
  std::vector<Stranger> strangers_;  ///< In order of arrival. Guarded by mutex_.
};

/// Where a peer is that gRPC calls so: "ipv4:10.0.0.1:5000", "ipv6:%5B::1%5D:5000". Port 0 for anything else.
boost::asio::ip::tcp::endpoint endpoint_of(std::string_view peer);

}  // namespace firn::metadata::transport
