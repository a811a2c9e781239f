#include "firn/outbound/client.h"

#include <fmt/format.h>

#include <algorithm>

#include "connections.h"
#include "event_loop.h"
#include "firn/base/clock.h"
#include "firn/base/numbers.h"
#include "firn/base/random_bytes.h"
#include "firn/base/retry.h"
#include "firn/base/sleep.h"
#include "firn/base/time_formats.h"
#include "firn/outbound/address_rule.h"
#include "resolver.h"
#include "transfer.h"

namespace firn::outbound {
namespace {

namespace asio = boost::asio;
using End = Attempt::End;

constexpr int kAttemptsMax = 3;
constexpr Backoff kSendBackoff{std::chrono::milliseconds(200), std::chrono::milliseconds(400)};

/// A wait notices `close` after this time at most.
constexpr std::chrono::milliseconds kClosePoll{100};

bool has_control(std::string_view text, bool allow_tab = false) {
  return std::ranges::any_of(
      text, [allow_tab](unsigned char byte) { return byte == '\t' ? !allow_tab : byte < ' ' || byte == 0x7f; });
}

bool is_well_formed(const Headers& headers) {
  return std::ranges::none_of(
      headers, [](const auto& header) { return has_control(header.first) || has_control(header.second, true); });
}

/// Whether the request cannot change the host or inject a header.
bool is_well_formed(const Request& request) {
  return request.path.starts_with('/') && !has_control(request.path) && !has_control(request.method) &&
         is_well_formed(request.headers);
}

bool is_transient(const Attempt& attempt, const Request& request) {
  const unsigned status = attempt.response.status;
  return attempt.end == End::broken || status == 429 || (status >= 502 && status <= 504) ||
         (status != 0 && status == request.transient_status);
}

/// In seconds, or as a date. Not positive if the response asks for no pause.
std::chrono::milliseconds retry_after(const Response& response) {
  if (response.status != 429 && response.status != 503) return {};
  const std::string_view text = response.header("retry-after");
  if (const auto seconds = parse_number(text)) return std::chrono::seconds(std::min<std::uint64_t>(*seconds, 86'400));
  const UnixMs now = system_clock_source().now_unix_ms();
  return std::chrono::milliseconds(parse_date(text).value_or(now) - now);
}

Error failure(const Target& target, Errc code, std::string_view reason) {
  return client_error(code, fmt::format("{}: {}", target.origin.text(), reason));
}

Error stream_failure(const Target& target, const Attempt& attempt) {
  if (attempt.end == End::cancelled) return failure(target, Errc::cancelled, attempt.reason);
  return failure(target, attempt.timed_out ? Errc::request_timeout : Errc::io_error, attempt.reason);
}

struct StreamedResponse final : Download {
  StreamedResponse(const Target& given_target, Connections& connections, Request given_request)
      : target(given_target), request(std::move(given_request)), slot(connections) {}

  const Response& head() const override { return transfer->attempt().response; }

  Task<std::size_t> read(MutableBytes into) override {
    slot.set_idle(nullptr);
    const std::size_t count = co_await transfer->read(into);
    rest();
    const bool failed = transfer->ended() && transfer->attempt().end != End::complete;
    if (count == 0 && failed) co_return stream_failure(target, transfer->attempt());
    co_return count;
  }

  void rest() {
    if (transfer->ended()) return slot.release();
    slot.set_idle(transfer.get());
  }

  const Target& target;
  const Request request;
  Connections::Slot slot;
  std::unique_ptr<Transfer> transfer;
};

}  // namespace

std::string_view Response::header(std::string_view name) const {
  const auto found = std::ranges::find_if(headers, [name](const auto& each) { return each.first == name; });
  return found == headers.end() ? std::string_view() : found->second;
}

struct Client::State {
  State(const asio::any_io_executor& executor, Target given)
      : target(std::move(given)),
        loop(std::make_shared<EventLoop>(executor, target.connections_max)),
        resolver(executor, target),
        connections(executor, target) {}

  Connections::Time stream_deadline() const { return std::chrono::steady_clock::now() + target.stall_timeout; }

  Task<> admit(const Request& request, Connections::Slot& slot, Connections::Time deadline) const {
    if (!is_well_formed(request))
      co_return failure(target, Errc::invalid_argument, "the request has a control character");
    const auto acquired = co_await slot.acquire(deadline);
    if (!acquired) co_return failure(target, acquired.error().code, acquired.error().detail);
    co_return Unit{};
  }

  std::unique_ptr<Transfer> never_started(const Request& request, End end, std::string reason) const {
    auto transfer = std::make_unique<Transfer>(*loop, target, request, Streaming{});
    transfer->end(end, std::move(reason));
    return transfer;
  }

  void note_retry_after(const Response& response) {
    if (!target.obeys_retry_after) return;
    const auto pause = std::min(retry_after(response), target.stall_timeout);
    resume_at = std::max<Connections::Time>(resume_at, std::chrono::steady_clock::now() + pause);
  }

  /// Waits until the request may be sent, and returns its further headers.
  Task<Headers> prepare(const Request& request) const {
    // Later responses do not prolong this wait.
    for (const Connections::Time end = resume_at; std::chrono::steady_clock::now() < end && !connections.closed();) {
      CO_TRY(co_await try_sleep(kClosePoll));
    }
    if (target.proxy && is_numeric_host(target.origin.host) && !is_allowed_address(target.origin.host)) {
      co_return error(Errc::io_error, std::string(kAddressRule));
    }
    Headers headers;
    if (!request.authorize) co_return headers;
    CO_TRY_LET(headers, co_await request.authorize());
    if (!is_well_formed(headers)) co_return error(Errc::io_error, "the credentials have a control character");
    co_return headers;
  }

  /// Tries the addresses in turn, until one accepts a connection. The transfer may have ended.
  asio::awaitable<std::unique_ptr<Transfer>> connect(const Request& request, Streaming streaming) {
    if (connections.closed()) co_return never_started(request, End::cancelled, "cancelled");
    if (target.trace != nullptr) *target.trace = {};
    const Result<Headers> headers = co_await prepare(request);
    if (connections.closed() || headers.code() == Errc::cancelled) {
      co_return never_started(request, End::cancelled, "cancelled");
    }
    if (!headers) co_return never_started(request, End::failed, headers.error().detail);
    const auto addresses = co_await resolver.addresses(target.stall_timeout);
    if (connections.closed()) co_return never_started(request, End::cancelled, "cancelled");
    if (!addresses) co_return never_started(request, End::failed, addresses.error().detail);
    std::unique_ptr<Transfer> last;
    for (const std::string& address : *addresses) {
      if (connections.closed()) co_return never_started(request, End::cancelled, "cancelled");
      last = std::make_unique<Transfer>(*loop, target, request, streaming);
      co_await last->connect(address, *headers);
      if (last->attempt().end == End::unreachable && !last->attempt().sent) continue;
      resolver.prefer(address);
      co_return last;
    }
    resolver.forget();
    co_return last;
  }

  asio::awaitable<Attempt> attempt(const Request& request) {
    const Streaming none;
    const auto transfer = co_await connect(request, none);
    co_await transfer->await_end();
    note_retry_after(transfer->attempt().response);
    co_return std::move(transfer->attempt());
  }

  Task<std::unique_ptr<Download>> await_response(std::unique_ptr<StreamedResponse> response) {
    co_await response->transfer->await_head();
    if (!response->transfer->has_head()) co_return stream_failure(target, response->transfer->attempt());
    note_retry_after(response->head());
    response->rest();
    co_return std::unique_ptr<Download>(std::move(response));
  }

  const Target target;
  const std::shared_ptr<EventLoop> loop;
  Resolver resolver;
  Connections connections;
  Connections::Time resume_at;
};

Client::Client(const asio::any_io_executor& executor, Target target)
    : state_(std::make_unique<State>(executor, std::move(target))) {}

Client::~Client() = default;

Task<Response> Client::send(const Request& request) {
  State& state = *state_;
  Connections::Slot slot(state.connections);
  CO_TRY(co_await state.admit(request, slot, Connections::Time::max()));
  Attempt last = co_await state.attempt(request);
  for (Retry retry(kAttemptsMax, kSendBackoff); request.idempotent && is_transient(last, request) && retry.again();) {
    (void)co_await retry.pause();
    last = co_await state.attempt(request);
  }
  if (last.end == End::complete) co_return std::move(last.response);
  if (last.sent && !request.idempotent) co_return failure(state.target, Errc::ambiguous, last.reason);
  co_return failure(state.target, last.end == End::cancelled ? Errc::cancelled : Errc::io_error, last.reason);
}

Task<Response> Client::upload(const Request& request, std::uint64_t length_bytes, BodyProducer& body) {
  State& state = *state_;
  Connections::Slot slot(state.connections);
  CO_TRY(co_await state.admit(request, slot, state.stream_deadline()));
  const Streaming streaming{.request_bytes = length_bytes};
  const auto transfer = co_await state.connect(request, streaming);
  for (std::uint64_t rest = length_bytes; rest > 0 && !transfer->ended();) {
    CO_TRY_LET(const std::span<const ByteView> pieces, co_await body.next());
    std::uint64_t bytes = 0;
    for (const ByteView piece : pieces) bytes += piece.size();
    if (pieces.empty() || bytes > rest) co_return error(Errc::internal, "a streamed body has the wrong length");
    rest -= bytes;
    co_await transfer->write(pieces);
  }
  co_await transfer->await_end();
  Attempt& attempt = transfer->attempt();
  state.note_retry_after(attempt.response);
  if (attempt.end == End::complete) co_return std::move(attempt.response);
  if (attempt.sent && !request.idempotent) co_return failure(state.target, Errc::ambiguous, attempt.reason);
  co_return stream_failure(state.target, attempt);
}

Task<std::unique_ptr<Download>> Client::download(Request request) {
  State& state = *state_;
  auto response = std::make_unique<StreamedResponse>(state.target, state.connections, std::move(request));
  CO_TRY(co_await state.admit(response->request, response->slot, state.stream_deadline()));
  const Streaming streaming{.response = true};
  response->transfer = co_await state.connect(response->request, streaming);
  co_return co_await state.await_response(std::move(response));
}

Task<std::unique_ptr<Download>> Client::exchange(Request request, std::optional<std::uint64_t> length_bytes,
                                                 BodyProducer& body) {
  State& state = *state_;
  auto response = std::make_unique<StreamedResponse>(state.target, state.connections, std::move(request));
  CO_TRY(co_await state.admit(response->request, response->slot, state.stream_deadline()));
  const Streaming streaming{.request_bytes = length_bytes, .response = true, .is_chunked = !length_bytes};
  response->transfer = co_await state.connect(response->request, streaming);
  Transfer& transfer = *response->transfer;
  for (bool more = true; more;) {
    co_await transfer.await_demand();
    if (transfer.ended() || transfer.has_head()) break;
    const auto pieces = co_await transfer.await_pieces(body);
    if (transfer.ended() || transfer.has_head()) break;
    if (!pieces) co_return pieces.error();
    more = !pieces->empty();
    co_await transfer.write(*pieces);
  }
  co_await transfer.await_head();
  if (!transfer.has_head() && transfer.attempt().sent && !response->request.idempotent) {
    co_return failure(state.target, Errc::ambiguous, transfer.attempt().reason);
  }
  co_return co_await state.await_response(std::move(response));
}

bool Client::has_dead_connection() const { return state_->loop->is_last_connection_closed(); }

void Client::close() {
  state_->connections.close();
  state_->resolver.close();
  state_->loop->fail_all(CURLE_ABORTED_BY_CALLBACK);
}

}  // namespace firn::outbound
