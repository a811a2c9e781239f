#include "firn/outbound/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "event_loop.h"
#include "firn/base/random_bytes.h"
#include "resolver.h"
#include "transfer.h"

namespace firn::outbound {
namespace {

namespace asio = boost::asio;
using End = Attempt::End;

constexpr int kAttemptsMax = 3;
/// Doubles with each retry, and up to as much again is added at random.
constexpr std::chrono::milliseconds kFirstPause{100};

/// Whether the request cannot change the host or inject a header.
bool is_well_formed(const Request& request) {
  const auto has_control = [](std::string_view text) {
    return std::ranges::any_of(text, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; });
  };
  return request.path.starts_with('/') && !has_control(request.path) && !has_control(request.method) &&
         std::ranges::none_of(request.headers, [&](const auto& header) {
           return has_control(header.first) || has_control(header.second);
         });
}

bool is_transient(const Attempt& attempt) {
  const unsigned status = attempt.response.status;
  return attempt.end == End::broken || status == 429 || (status >= 502 && status <= 504);
}

/// Counts its owner while it lives, and then wakes those who wait for the count to fall.
class Counted {
 public:
  explicit Counted(std::size_t& count, asio::steady_timer* waiters = nullptr) : count_(count), waiters_(waiters) {
    ++count_;
  }
  ~Counted() {
    --count_;
    if (waiters_ != nullptr) waiters_->cancel();
  }
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;

 private:
  std::size_t& count_;
  asio::steady_timer* waiters_;
};

}  // namespace

struct Client::State {
  State(const asio::any_io_executor& executor, Target given)
      : target(std::move(given)),
        loop(std::make_shared<EventLoop>(executor, target.connections_max)),
        resolver(executor, target.origin.host),
        connection_free(executor, asio::steady_timer::time_point::max()) {}

  Error failure(Errc code, std::string_view reason) const {
    return client_error(code, fmt::format("{}: {}", target.origin.text(), reason));
  }

  Task<> wait_for_connection() {
    if (waiting >= target.waiting_max) co_return failure(Errc::slow_down, "too many requests are waiting");
    const Counted counted(waiting);
    while (active >= target.connections_max && !closed) {
      boost::system::error_code ignored;
      co_await connection_free.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
    co_return Unit{};
  }

  /// Tries the addresses in turn, until one accepts a connection.
  asio::awaitable<Attempt> attempt(const Request& request) {
    const Attempt cancelled{.end = End::cancelled, .reason = "cancelled"};
    if (closed) co_return cancelled;
    const auto addresses = co_await resolver.addresses(target.stall_timeout);
    if (closed) co_return cancelled;
    if (!addresses) co_return Attempt{.reason = addresses.error().detail};
    Attempt last;
    for (const std::string& address : *addresses) {
      if (closed) co_return cancelled;
      last = co_await transfer(*loop, target, address, request);
      if (last.end == End::unreachable && !last.sent) continue;
      resolver.prefer(address);
      co_return last;
    }
    resolver.forget();
    co_return last;
  }

  const Target target;
  const std::shared_ptr<EventLoop> loop;
  Resolver resolver;
  asio::steady_timer connection_free;
  std::size_t active = 0, waiting = 0;
  bool closed = false;
};

Client::Client(const asio::any_io_executor& executor, Target target)
    : state_(std::make_unique<State>(executor, std::move(target))) {}

Client::~Client() = default;

Task<Response> Client::send(const Request& request) {
  State& state = *state_;
  if (!is_well_formed(request)) co_return state.failure(Errc::invalid_argument, "the request has a control character");
  if (state.active >= state.target.connections_max) CO_TRY(co_await state.wait_for_connection());
  const Counted counted(state.active, &state.connection_free);
  Attempt last = co_await state.attempt(request);
  auto pause = kFirstPause;
  for (int attempts = 1; attempts < kAttemptsMax && request.idempotent && is_transient(last); ++attempts, pause *= 2) {
    asio::steady_timer timer(state.loop->executor(), pause + pause * random_uuid().bytes[0] / 256);
    boost::system::error_code ignored;
    co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    last = co_await state.attempt(request);
  }
  if (last.end == End::complete) co_return std::move(last.response);
  if (last.sent && !request.idempotent) co_return state.failure(Errc::ambiguous, last.reason);
  co_return state.failure(last.end == End::cancelled ? Errc::cancelled : Errc::io_error, last.reason);
}

void Client::close() {
  state_->closed = true;
  state_->resolver.close();
  state_->connection_free.cancel();
  state_->loop->fail_all(CURLE_ABORTED_BY_CALLBACK);
}

}  // namespace firn::outbound
