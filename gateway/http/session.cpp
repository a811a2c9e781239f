#include "http/session.h"

#include <fmt/format.h>

#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <utility>

#include "archive/download.h"
#include "firn/base/log.h"
#include "firn/objects/store.h"
#include "http/logged_text.h"
#include "http/mounted_call.h"
#include "http/request_id.h"
#include "http/response_head.h"
#include "http/target.h"
#include "s3/authorization.h"
#include "s3/cors.h"
#include "s3/error_reply.h"
#include "s3/open_ended.h"
#include "s3/s3_errors.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kUnrouted = "Unknown";
constexpr std::string_view kConsoleApi = "/api/";
constexpr unsigned kFirstError = 400;
constexpr unsigned kFirstServerError = 500;
constexpr unsigned kStatusNotImplemented = 501;  // Caused by the request, and not a server fault.

/// The address in "10.0.0.1:4711" or "[::1]:4711".
std::string_view address_of(std::string_view peer) {
  const std::string_view host = peer.substr(0, peer.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

Error thrown_error(const std::exception& thrown) {
  if (dynamic_cast<const std::bad_alloc*>(&thrown) != nullptr) return error(Errc::slow_down, "out of memory");
  return error(Errc::internal, std::string("exception: ") + thrown.what());
}

}  // namespace

Session::Session(ServerContext& context, Sessions& sessions, std::unique_ptr<Transport> transport, ConsolePort* console)
    : context_(context),
      sessions_(sessions),
      console_(console),
      feed_(request_feed()),
      connection_(std::move(transport), context.clock),
      access_(request_, context.root, decisions_),
      forwarding_(request_, head_, body_, host_bucket_),
      peer_(connection_.transport().peer()),
      peer_is_proxy_(context.proxies.contains(address_of(peer_))) {
  sessions_.waiting.push_back(*this);
  context_.metrics.connections().add(1);
  request_.headers = &MessageHead::no_fields();
  request_.region = context_.options.region;
  request_.default_cors = context_.default_cors;
  request_.documents = &context_.documents;
  request_.lifecycle = &context_.lifecycle;
  request_.access = &access_;
  request_.throttle = &throttle_;
}

Session::~Session() { context_.metrics.connections().add(-1); }

boost::asio::awaitable<void> Session::run() {
  bool usable = co_await connection_.handshake();
  while (usable) {
    const HeadOutcome head = co_await read_head();
    usable = head != HeadOutcome::ended && co_await answer(head);
    if (!usable || connection_.input().empty()) continue;
    // Yield to the thread's other sessions between pipelined requests.
    co_await boost::asio::post(boost::asio::use_awaitable);
    usable = !connection_.was_cut();
  }
  connection_.cut();
}

void Session::sweep(SteadyTime now, bool memory_is_short) {
  connection_.cut_if_late(now, memory_is_short);
  if (is_serving_) tally(false);
  if (!request_.may_take_long || connection_.was_cut() || !early_.due(now)) return;
  if (!head_.http_1_1()) return;  // Knows no chunks.
  if (early_.begun()) {
    early_.go_on(connection_.transport(), now);
    return;
  }
  Reply beginning;
  beginning.add("Content-Type", "application/xml");
  beginning.add("Transfer-Encoding", "chunked");
  keep_alive_ = reusable();
  write_head(beginning, std::nullopt);
  early_.begin(connection_.transport(), out_, now);
}

void Session::move_to_end_of(SessionList& list) {
  unlink();
  list.push_back(*this);
}

void Session::finish_soon() {
  finishing_ = true;
  // Other sites repeat their calls, and one that hangs must not delay a stop.
  const bool serves_site = mount_ != nullptr && mount_->prefix.starts_with("/firn/site/");
  if (idle_ || serves_site) connection_.cut();
}

boost::asio::awaitable<Session::HeadOutcome> Session::read_head() {
  InputBuffer& input = connection_.input();
  scanner_.reset();
  input.shrink();
  SteadyTime deadline = context_.clock.steady_now() + limits::kIdleDeadline;
  bool begun = false;
  for (;;) {
    const HeadScanner::State found = scanner_.scan(input.text());
    if (found == HeadScanner::State::complete) co_return HeadOutcome::complete;
    const MutableBytes room = input.room();
    if (found == HeadScanner::State::too_large || room.empty()) {
      head_failure_ = error(Errc::request_header_too_large, "head beyond the limit");
      co_return HeadOutcome::malformed;
    }
    if (found == HeadScanner::State::malformed) {
      head_failure_ = client_error(Errc::bad_request, "The request is not well-formed HTTP.");
      co_return HeadOutcome::malformed;
    }
    if (!begun && !input.empty()) {
      begun = true;
      deadline = context_.clock.steady_now() + limits::kHeadDeadline;
    }
    if (finishing_ && !begun) co_return HeadOutcome::ended;
    idle_ = !begun;
    const IoResult result = co_await connection_.read({to_buffer(room), {}}, deadline);
    idle_ = false;
    // A request that arrived as the connection was closed cannot get a response.
    if (!result.moved() || connection_.was_cut()) co_return HeadOutcome::ended;
    input.commit(result.bytes);
  }
}

boost::asio::awaitable<bool> Session::answer(HeadOutcome head) {
  connection_.renew_patience();
  move_to_end_of(sessions_.waiting);
  name_request();
  Result<> begun = head == HeadOutcome::complete ? begin_request() : Result<>(*head_failure_);
  if (trace::is_on()) {
    span_ = trace::Span::root({}, trace::Kind::server, trace::parse_traceparent(request_.header("traceparent")));
    decisions_.set_trace(span_.context());
  }
  return trace::within(span_, respond(head, std::move(begun)));
}

boost::asio::awaitable<bool> Session::respond(HeadOutcome head, Result<> begun) {
  Reply reply;
  is_serving_ = true;
  if (head == HeadOutcome::complete) {
    if (begun && forwarding_.is_envelope()) begun = co_await unwrap_request();
    reply = co_await reply_to_request(begun);
  } else {
    reply = failure_reply(begun.error());
  }
  request_.may_take_long = false;  // From here on `send` alone writes.
  if (throttle_.limits_bytes()) {
    if (const Result<> admitted = co_await throttle_.admit_reply(reply); !admitted)
      reply = failure_reply(admitted.error());
  }
  // Iceberg's REST clients repeat a commit only with this header. Otherwise they take its outcome for unknown.
  if (throttle_.was_rejected()) reply.add("Retry-After", "1");
  connection_.input().shrink();  // The client may read the response slowly.
  keep_alive_ = reusable();
  const bool sent = co_await send(std::move(reply));
  move_to_end_of(sessions_.waiting);
  bool usable = sent && keep_alive_;
  is_serving_ = false;
  record();
  throttle_.finish();
  request_.identity.principal.reset();
  access_.reset({});
  if (usable && !body_->exhausted()) usable = co_await body_->drain(limits::kDrainBytesMax);
  if (sent && !usable && !(body_ && body_->exhausted())) co_await linger();
  body_.reset();
  co_return usable;
}

bool Session::reusable() const {
  return body_ && (head_.keep_alive() || request_.relayed != nullptr) && !finishing_ && body_->worth_draining();
}

void Session::name_request() {
  request_.host_id = context_.host_id;
  assign_request_id(request_.request_id);
  forwarding_.reset();
  request_.received_ms = context_.clock.now_unix_ms();
  begun_ = context_.clock.steady_now();
  early_.reset(begun_);
  operation_ = kMalformed;
  sent_bytes_ = 0;
  request_.method = Verb::unknown;
  request_.raw_path = "/";
  request_.body = nullptr;
  request_.headers = &MessageHead::no_fields();
  hoisted_.reset();
  mount_ = nullptr;
  is_console_api_ = false;
  cors_headers_.clear();
  host_bucket_ = {};
  request_.identity.access_key.clear();
  request_.identity.canonical_id.clear();
  request_.identity.display_name.clear();
  request_.operation = nullptr;
  request_.found_bucket = nullptr;
  request_.source_address = address_of(peer_);
  error_code_.clear();
  access_.reset(context_.serving.load() ? context_.security : Security{});
  request_.bucket.clear();
  request_.key.clear();
  request_.query = {};
  request_.host.clear();
}

Result<> Session::begin_request() {
  InputBuffer& input = connection_.input();
  input.consume(scanner_.skipped_bytes());
  const auto parsed = head_.parse(input.text().substr(0, scanner_.head_bytes()));
  input.consume(scanner_.head_bytes());
  if (!parsed) return parsed;
  operation_ = kUnrouted;
  body_.emplace(connection_, head_, [this] { access_.buckets().expire_token(); }, &throttle_);
  return read_target();
}

Result<> Session::read_target() {
  request_.method = head_.method();
  request_.headers = &head_.fields();
  request_.body = &*body_;
  request_.host.assign(head_.host());
  const auto target = split_target(head_.target(), head_.host());
  if (!target) return target.error();
  request_.raw_path = target->raw_path;
  raw_query_ = target->raw_query;
  if (console_ == nullptr) host_bucket_ = bucket_of_host(head_.host(), context_.options.domains);
  if (request_.relayed != nullptr) host_bucket_ = request_.relayed->host_bucket;
  if (console_ != nullptr) remove_console_path();
  is_console_api_ = console_ != nullptr && request_.raw_path.starts_with(kConsoleApi);
  if (is_console_api_) request_.raw_path.remove_prefix(kConsoleApi.size() - 1);
  auto query = parse_query(raw_query_);
  if (!query) return std::move(query).error();
  request_.query = std::move(*query);
  if (console_ != nullptr && !is_console_api_) return {};
  return decode_path(request_.raw_path, host_bucket_, request_.bucket, request_.key);
}

boost::asio::awaitable<Reply> Session::reply_to_request(const Result<>& begun) {
  const bool serving = context_.serving.load();
  note_arrival(serving);
  if (const Result<> allowed = serving ? check_client() : Unit{}; !allowed) co_return failure_reply(allowed.error());
  const Mount* const mount = context_.mounts.find(request_, !host_bucket_.empty(), serving);
  if (console_ != nullptr && begun) {
    if (!is_console_api_) co_return co_await reply_from_console();
    // Before `mount_` is set: a service's own error format may not have the status 401.
    const auto admitted = co_await admit_by_cookie(mount);
    if (!admitted) co_return failure_reply(admitted.error());
  }
  mount_ = mount;
  if (!begun) co_return failure_reply(begun.error());
  // A document that arrives before the request's barrier needs no second one.
  if (request_.method == Verb::post && request_.store != nullptr && request_.store->metadata().needs_barrier()) {
    co_await body_->buffer_if_small();
  }
  if (mount_ != nullptr) co_return co_await reply_from_mount();
  // Every request gets this reply during startup, so it is not logged.
  if (!serving) co_return co_await reply_while_starting();
  if (is_console_api_ && asks_for_archive(request_)) co_return co_await reply_with_archive();
  if (request_.bucket.empty() && console_ == nullptr) {
    if (auto redirect = redirect_to_console()) co_return *std::move(redirect);
  }
  try {
    const Operation& unverified = routed();
    const KnownBucket* known = nullptr;
    if (unverified.scope != Scope::service) {
      // This lookup is also the barrier after which the directory has every acknowledged revocation.
      metadata::ReadToken& token = access_.buckets().read_token();
      auto bucket = co_await request_.store->find_bucket(request_.bucket, &token);
      known = &access_.buckets().note(request_.bucket, std::move(bucket), token);
    }
    if (forwarding_.concerns(known)) {
      auto forwarded = co_await forwarding_.forward(known, &unverified);
      if (!forwarded || *forwarded) co_return forwarded ? **std::move(forwarded) : failure_reply(forwarded.error());
    }
    auto operation = admit(unverified);
    if (access_.credentials().missed()) {
      const auto loaded = co_await access_.credentials().load();
      operation = loaded ? admit(unverified) : Result<const Operation*>(loaded.error());
    }
    if (operation && !request_.identity.anonymous()) move_to_end_of(sessions_.busy);
    if (console_ == nullptr && is_cross_origin(request_)) {
      // If the rules cannot be read, the response has no CORS headers and a browser blocks it.
      auto headers = co_await cors_headers(request_);
      if (headers) cors_headers_ = *std::move(headers);
    }
    if (!operation) co_return failure_reply(operation.error());
    if (const Result<> admitted = throttle_.limits_caller() ? co_await throttle_.admit_caller() : Unit{}; !admitted) {
      co_return failure_reply(admitted.error());
    }
    auto reply = co_await run_operation(**operation, request_);
    if (reply.code() == Errc::read_only_replica) reply = co_await forwarding_.as_retryable(reply.error());
    co_return reply ? std::move(*reply) : failure_reply(reply.error());
  } catch (const std::exception& thrown) {
    co_return failure_reply(thrown_error(thrown));
  }
}

boost::asio::awaitable<Reply> Session::reply_from_mount() {
  try {
    const RequestToSign to_sign = signed_parts();
    MountedCall call({context_, *mount_, request_, to_sign, *body_}, peer_);
    if (!call.operation().empty()) operation_ = call.operation();
    if (mount_->follows_writer && !call.bucket().empty()) {
      auto forwarded = co_await forwarding_.forward(call.bucket());
      if (!forwarded || *forwarded) co_return forwarded ? **std::move(forwarded) : failure_reply(forwarded.error());
    }
    if (console_ == nullptr && mount_->authentication == Authentication::bearer_or_sigv4) {
      cors_headers_ = catalog_cors_headers(request_);
      if (request_.method == Verb::options && !cors_headers_.empty()) co_return Reply{.status = 204};
    }
    const auto known = co_await call.authenticate();
    if (!known) co_return failure_reply(known.error(), is_credential_failure(known.error().code));
    if (!request_.identity.anonymous()) move_to_end_of(sessions_.busy);
    if (const Result<> admitted = throttle_.limits_caller() ? co_await throttle_.admit_caller() : Unit{}; !admitted) {
      co_return failure_reply(admitted.error());
    }
    auto reply = co_await call.respond();
    if (!call.operation().empty()) operation_ = call.operation();
    error_code_ = call.error_code();
    if (mount_->follows_writer && !reply) reply = co_await forwarding_.as_retryable(reply.error());
    co_return reply ? std::move(*reply) : failure_reply(reply.error());
  } catch (const std::exception& thrown) {
    co_return failure_reply(thrown_error(thrown));
  }
}

Reply Session::failure_reply(const Error& failure, bool unauthenticated) {
  context_.metrics.count_rejection(failure.code);
  if (is_failed_sign_in(failure.code) &&
      context_.failed_sign_ins.is_flood(request_.source_address, context_.clock.steady_now())) {
    return failure_reply(error(Errc::too_many_attempts));
  }
  const bool own_format = mount_ != nullptr && mount_->error_format != nullptr;
  Reply reply = own_format ? mount_error_reply(*mount_, failure, unauthenticated, request_.request_id)
                           : context_.protocol.error_reply(failure, request_);
  error_code_ = s3_error(failure.code).code;
  if (reply.status >= kFirstServerError && reply.status != kStatusNotImplemented) log_refusal(failure);
  return reply;
}

/// Logs once a minute per operation and error. A full store rejects thousands of requests a second for one reason.
void Session::log_refusal(const Error& failure) {
  const std::string_view code = to_string(failure.code);
  const auto left_out = context_.refusals.due(fmt::format("{} {}", operation_, code), context_.clock.steady_now());
  if (!left_out) return;
  const std::string more = *left_out == 0 ? "" : fmt::format(" ({} more since the last such line)", *left_out);
  log::warn("{} {} {}: {} {}{}", request_.request_id, operation_, logged(request_.raw_path), code, failure.detail,
            more);
}

void Session::write_head(Reply& reply, std::optional<std::uint64_t> content_length) {
  Reply envelope;
  if (request_.relayed != nullptr) {
    envelope = forwarding_.wrap(reply, content_length, std::exchange(cors_headers_, {}));
  } else if (console_ != nullptr) {
    guard_console_reply(reply);
  } else if (context_.options.sandboxes_responses) {
    reply.add("Content-Security-Policy", "sandbox");
  }
  out_.clear();
  append_response_head(out_, request_.relayed != nullptr ? envelope : reply,
                       {.request_id = request_.request_id,
                        .host_id = context_.host_id,
                        .now = context_.clock.now_unix_ms(),
                        .keep_alive = keep_alive_,
                        .content_length = content_length,
                        .cors_headers = cors_headers_});
}

boost::asio::awaitable<bool> Session::send(Reply reply) {
  if (reply.status >= kFirstError && error_code_.empty()) error_code_ = error_code_of(reply);
  if (early_.begun()) {
    status_ = reply.status;  // Count and log the real outcome, although the client received 200.
    // Some clients recognise no other code in such a response. They retry, and then receive the real error.
    if (reply.status >= kFirstError) reply = context_.protocol.error_reply(error(Errc::internal), request_);
    sent_bytes_ = reply.content.size();
    co_return co_await early_.finish(connection_, reply.content);
  }
  if (reply.stream && reply.stream->length_bytes() == OpenEndedBody::kLength) co_return co_await send_open_ended(reply);
  ByteView first;
  if (reply.stream && request_.method != Verb::head && reply.stream->length_bytes() > 0) {
    // Until the first bytes are available, a failure can still get its own response.
    auto run = co_await reply.stream->next();
    if (run) {
      first = *run;
    } else {
      reply = failure_reply(run.error());
    }
  }
  std::uint64_t length = reply.stream ? reply.stream->length_bytes() : reply.content.size();
  if (request_.method == Verb::head) {
    length = reply.head_length.value_or(length);
  } else if (!reply.stream) {
    first = as_bytes(reply.content);
  }
  status_ = reply.status;
  const bool with_body = may_have_body(reply.status);
  if (!with_body) first = {};
  write_head(reply, with_body ? std::optional(length) : std::nullopt);
  const bool streams = reply.stream && with_body && request_.method != Verb::head;
  if (streams) connection_.expect_slow_reader();
  const bool more = streams && first.size() < length;
  if (!co_await connection_.write(as_bytes(out_), first, more)) co_return false;
  sent_bytes_ = first.size();
  if (!streams) co_return true;
  co_return co_await send_rest(*reply.stream);
}

boost::asio::awaitable<bool> Session::send_rest(ReplyBody& stream) {
  std::uint64_t since_pause_bytes = 0;
  while (sent_bytes_ < stream.length_bytes()) {
    const auto run = co_await stream.next();
    const bool fits = run && !run->empty() && run->size() <= stream.length_bytes() - sent_bytes_;
    if (!fits) {
      // The head is already sent. Only closing early shows the client that the body is incomplete.
      log::error("{} {} {}: cut after {} bytes: {}", request_.request_id, operation_, logged(request_.raw_path),
                 sent_bytes_, run ? "the body has not the length it said" : run.error().detail);
      connection_.cut();
      co_return false;
    }
    const bool more = sent_bytes_ + run->size() < stream.length_bytes();
    if (!co_await connection_.write(*run, {}, more)) co_return false;
    sent_bytes_ += run->size();
    since_pause_bytes += run->size();
    if (since_pause_bytes < limits::kTurnBytes) continue;
    since_pause_bytes = 0;
    co_await boost::asio::post(boost::asio::use_awaitable);
  }
  co_return true;
}

boost::asio::awaitable<bool> Session::send_open_ended(Reply& reply) {
  status_ = reply.status;
  keep_alive_ = false;
  write_head(reply, std::nullopt);
  bool connected = co_await connection_.write(as_bytes(out_), {});
  while (connected && !finishing_) {
    const auto run = co_await reply.stream->next();
    if (!run) break;
    if (!run->empty()) connected = co_await connection_.write(*run, {});
    sent_bytes_ += run->size();
  }
  co_return connected;
}

boost::asio::awaitable<void> Session::linger() {
  connection_.transport().end_sending();
  idle_ = true;  // The response is sent.
  const SteadyTime deadline = context_.clock.steady_now() + limits::kLingerDeadline;
  const MutableBytes room = discard_room();
  std::uint64_t discarded = 0;
  while (discarded < limits::kLingerBytesMax && !finishing_) {
    const IoResult result = co_await connection_.read({to_buffer(room), {}}, deadline);
    if (!result.moved()) co_return;
    discarded += result.bytes;
  }
}

}  // namespace firn::gateway
