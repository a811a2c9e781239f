#pragma once

#include <atomic>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/result.h"
#include "http/server_context.h"
#include "http/session.h"
#include "http/tls_context.h"
#include "http/transport.h"

namespace firn::gateway {

/// One io thread's share of the server: its own listening socket and its sessions. The kernel spreads connections over
/// the sockets by a hash, which leaves a third of 64 threads idle with 64 connections. So a listener hands a new
/// connection over if another has fewer.
///
/// Threads: made on the main thread; after `start`, its io thread alone.
class Listener {
 public:
  using Endpoint = boost::asio::ip::tcp::endpoint;

  /// `tls` is null for plain HTTP. With `console`, this is the only listener of that port. All must outlive it.
  Listener(boost::asio::io_context& io, ServerContext& context, TlsContext* tls, ConsolePort* console = nullptr);
  ~Listener();

  /// Fails if another process listens there. Call once before the first `open`: listeners share their port, and would
  /// also share it with a second server of the same user.
  static Result<> check_free(const Endpoint& endpoint);
  /// Binds and listens; connections queue in the kernel until `start`.
  Result<> open(const Endpoint& endpoint);
  std::uint16_t port() const;

  /// Before `start`: all listeners of the port. None may be destroyed until all have stopped.
  void balance_with(std::vector<Listener*> all) { all_ = std::move(all); }
  void start();
  /// Stops accepting, gives running requests `grace` to finish, then closes them. Returns when all sessions have ended.
  boost::asio::awaitable<void> stop(std::chrono::milliseconds grace);
  /// Closes sessions that are past their deadline. Called by the timer, and by tests with their own clock.
  void sweep();

 private:
  using Acceptor = boost::asio::basic_socket_acceptor<boost::asio::ip::tcp, boost::asio::io_context::executor_type>;

  boost::asio::awaitable<void> accept_connections();
  Listener& least_loaded();
  boost::asio::awaitable<void> hand_over(Transport::Socket socket, Listener& to);
  /// On this listener's thread.
  boost::asio::awaitable<void> take_over(int descriptor, boost::asio::ip::tcp protocol);
  /// The connection is counted already.
  void begin_session(Transport::Socket socket);
  void count_end();
  boost::asio::awaitable<void> serve(Transport::Socket socket);
  std::unique_ptr<Transport> make_transport(Transport::Socket socket);
  /// Whether there is room for the connection. If not, the client has been sent an error.
  bool admit(Transport::Socket& socket);
  /// Ends the session that has waited longest for a signed request. False when none waits.
  bool make_room();
  void sweep_soon();

  boost::asio::io_context& io_;
  ServerContext& context_;
  TlsContext* tls_;
  ConsolePort* console_;
  Acceptor acceptor_;
  boost::asio::steady_timer sweep_timer_;
  boost::asio::steady_timer pause_timer_;
  Gate gate_;
  Sessions sessions_;
  std::vector<Listener*> all_;
  std::atomic<std::size_t> load_ = 0;  // Its connections. Other listeners read it, and add those that they hand over.
  boost::asio::ip::tcp protocol_ = boost::asio::ip::tcp::v4();
  bool sweep_scheduled_ = false;
  bool stopping_ = false;
};

}  // namespace firn::gateway
