#include "http/listener.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cerrno>
#include <exception>
#include <string>
#include <utility>

#include "firn/base/thrown_log.h"
#include "firn/objects/store.h"
#include "http/response_head.h"

namespace firn::gateway {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// After accept fails for want of descriptors or memory, which only time or a closed connection mends.
constexpr std::chrono::milliseconds kAcceptPause{100};

/// The response to a connection over the limit, sent without a session.
std::string_view slow_down_answer() {
  static const std::string answer = [] {
    const std::string_view content =
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
        "<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>";
    return fmt::format(
        "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/xml\r\nContent-Length: {}\r\n"
        "Connection: close\r\nRetry-After: 1\r\n{}Server: Firn\r\n\r\n{}",
        content.size(), kRetryAfterField, content);
  }();
  return answer;
}

template <class Act>
void for_each(Sessions& sessions, Act act) {
  for (SessionList* list : {&sessions.busy, &sessions.waiting}) {
    for (Session& session : *list) act(session);
  }
}

}  // namespace

Listener::Listener(asio::io_context& io, ServerContext& context, TlsContext* tls, ConsolePort* console)
    : io_(io),
      context_(context),
      tls_(tls),
      console_(console),
      acceptor_(io.get_executor()),
      sweep_timer_(io),
      pause_timer_(io),
      gate_(io.get_executor()) {}

Listener::~Listener() = default;

Result<> Listener::check_free(const Endpoint& endpoint) {
  boost::asio::io_context io;
  boost::asio::ip::tcp::acceptor probe(io);
  error_code failure;
  probe.open(endpoint.protocol(), failure);
  if (!failure) probe.set_option(asio::socket_base::reuse_address(true), failure);
  if (!failure) probe.bind(endpoint, failure);
  if (!failure) return {};
  return error(Errc::io_error,
               fmt::format("listen: {}:{}: {}", endpoint.address().to_string(), endpoint.port(), failure.message()));
}

Result<> Listener::open(const Endpoint& endpoint) {
  error_code failure;
  const auto done = [&](const char* step) {
    return failure ? Result<>(error(Errc::io_error, std::string("listen: ") + step + ": " + failure.message()))
                   : Result<>();
  };
  protocol_ = endpoint.protocol();
  acceptor_.open(protocol_, failure);
  if (failure) return done("socket");
  acceptor_.set_option(asio::socket_base::reuse_address(true), failure);
  const int on = 1;
  const bool shares_port = console_ == nullptr;
  if (!failure && shares_port &&
      ::setsockopt(acceptor_.native_handle(), SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) != 0) {
    failure.assign(errno, boost::system::system_category());
  }
  // Accepted sockets inherit it, which saves a system call for each.
  if (!failure) acceptor_.set_option(asio::ip::tcp::no_delay(true), failure);
  if (failure) return done("option");
  acceptor_.bind(endpoint, failure);
  if (failure) return done("bind");
  acceptor_.listen(asio::socket_base::max_listen_connections, failure);
  return done("listen");
}

std::uint16_t Listener::port() const {
  error_code failure;
  const auto endpoint = acceptor_.local_endpoint(failure);
  return failure ? 0 : endpoint.port();
}

void Listener::start() {
  if (!gate_.enter()) return;
  asio::co_spawn(io_, accept_connections(), logs_thrown("accepting connections", Gate::Pass(gate_)));
}

asio::awaitable<void> Listener::accept_connections() {
  while (!stopping_) {
    auto [failure, socket] = co_await acceptor_.async_accept(io_, asio::as_tuple(asio::use_awaitable));
    if (stopping_) co_return;
    if (failure) {
      log::warn("accept failed: {}", failure.message());
      pause_timer_.expires_after(kAcceptPause);
      co_await pause_timer_.async_wait(asio::as_tuple(asio::use_awaitable));
      continue;
    }
    if (!admit(socket)) continue;
    Listener& least = least_loaded();
    least.load_.fetch_add(1, std::memory_order_relaxed);
    if (&least == this) {
      begin_session(std::move(socket));
    } else {
      FIRN_ASSERT(gate_.enter());  // Only `stop` closes it.
      asio::co_spawn(io_, hand_over(std::move(socket), least), logs_thrown("client connection", Gate::Pass(gate_)));
    }
  }
}

Listener& Listener::least_loaded() {
  Listener* least = this;
  for (Listener* other : all_) {
    if (other->load_.load(std::memory_order_relaxed) < least->load_.load(std::memory_order_relaxed)) least = other;
  }
  return *least;
}

asio::awaitable<void> Listener::hand_over(Transport::Socket socket, Listener& to) {
  error_code failure;
  const int descriptor = socket.release(failure);
  if (failure) co_return to.count_end();
  co_await asio::co_spawn(to.io_, to.take_over(descriptor, protocol_), asio::use_awaitable);
}

asio::awaitable<void> Listener::take_over(int descriptor, asio::ip::tcp protocol) {
  Transport::Socket socket(io_.get_executor());
  error_code failure;
  socket.assign(protocol, descriptor, failure);
  if (failure) ::close(descriptor);
  if (failure || stopping_) co_return count_end();
  begin_session(std::move(socket));
}

void Listener::begin_session(Transport::Socket socket) {
  FIRN_ASSERT(gate_.enter());
  asio::co_spawn(io_, serve(std::move(socket)), [this, pass = Gate::Pass(gate_)](const std::exception_ptr& thrown) {
    count_end();
    logs_thrown("client connection")(thrown);
  });
}

void Listener::count_end() {
  load_.fetch_sub(1, std::memory_order_relaxed);
  context_.connections.fetch_sub(1, std::memory_order_relaxed);
}

bool Listener::admit(Transport::Socket& socket) {
  const std::size_t others = context_.connections.fetch_add(1, std::memory_order_relaxed);
  if (others < context_.options.connections_max || make_room()) return true;
  context_.connections.fetch_sub(1, std::memory_order_relaxed);
  context_.metrics.refused_connections().add();
  error_code ignored;
  if (tls_ == nullptr) {
    socket.non_blocking(true, ignored);
    socket.write_some(asio::buffer(slow_down_answer()), ignored);
    socket.shutdown(Transport::Socket::shutdown_send, ignored);
    // Drain the received bytes, or closing would reset the connection and discard the response.
    std::array<char, 4096> thrown_away;
    socket.read_some(asio::buffer(thrown_away), ignored);
  }
  socket.close(ignored);
  return false;
}

bool Listener::make_room() {
  // Only this thread's are looked at: connections are spread evenly.
  if (sessions_.waiting.empty()) return false;
  Session& longest = sessions_.waiting.front();
  longest.unlink();  // It counts until it ends, so the next connection must evict another session.
  longest.cut();
  context_.metrics.displaced_connections().add();
  return true;
}

asio::awaitable<void> Listener::serve(Transport::Socket socket) {
  auto transport = make_transport(std::move(socket));
  if (!transport) co_return;
  Session session(context_, sessions_, std::move(transport), console_);
  sweep_soon();
  if (stopping_) session.finish_soon();
  co_await session.run();
}

std::unique_ptr<Transport> Listener::make_transport(Transport::Socket socket) {
  return tls_ == nullptr ? make_plain_transport(std::move(socket)) : tls_->make_transport(std::move(socket));
}

void Listener::sweep_soon() {
  if (sweep_scheduled_ || (sessions_.busy.empty() && sessions_.waiting.empty())) return;
  sweep_scheduled_ = true;
  sweep_timer_.expires_after(limits::kSweepInterval);
  sweep_timer_.async_wait([this](const error_code& failure) {
    sweep_scheduled_ = false;
    if (failure) return;
    sweep();
    sweep_soon();  // Only while there are sessions, so an idle server does no work.
  });
}

void Listener::sweep() {
  const SteadyTime now = context_.clock.steady_now();
  const auto awaits_memory = [now](const Session& session) { return session.awaits_memory(now); };
  if (std::any_of(sessions_.busy.begin(), sessions_.busy.end(), awaits_memory)) context_.memory_awaited = now;
  // Seen by the sweep of another thread as well.
  const bool awaited = now - context_.memory_awaited.load() <= 2 * limits::kSweepInterval;
  const bool memory_is_short = awaited || context_.documents.is_short();
  for_each(sessions_, [=](Session& session) { session.sweep(now, memory_is_short); });
}

asio::awaitable<void> Listener::stop(std::chrono::milliseconds grace) {
  stopping_ = true;
  error_code ignored;
  acceptor_.close(ignored);
  pause_timer_.cancel();
  for_each(sessions_, [](Session& session) { session.finish_soon(); });
  asio::steady_timer patience(io_, grace);
  patience.async_wait([this](const error_code& cancelled) {
    if (cancelled) return;
    for_each(sessions_, [](Session& session) { session.cut(); });
    if (context_.store != nullptr) context_.store->cancel_copies();  // Copies do not notice a closed connection.
  });
  co_await gate_.close();
  patience.cancel();
  sweep_timer_.cancel();
  co_await asio::post(io_, asio::use_awaitable);  // Behind the timers' last handlers, which still name this object.
}

}  // namespace firn::gateway
