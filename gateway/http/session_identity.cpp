// The part of Session that establishes who sent a request, and reports it.
#include <utility>

#include "auth/claim.h"
#include "auth/hoisted_headers.h"
#include "firn/base/try.h"
#include "http/admin_endpoint.h"
#include "http/header_lines.h"
#include "http/mounted_call.h"
#include "http/request_span.h"
#include "http/session.h"
#include "s3/header_value.h"

namespace firn::gateway {

Task<> Session::unwrap_request() {
  if (console_ != nullptr || !context_.serving.load() || context_.relay == nullptr) co_return Unit{};
  CO_TRY_LET(const bool is_relayed, co_await forwarding_.unwrap(*context_.relay));
  if (!is_relayed) co_return Unit{};
  CO_TRY(read_target());
  co_return forwarding_.check_sender();
}

void Session::note_arrival(bool serving) {
  if (serving) {
    // The server may have begun to serve since the request was named.
    if (access_.security().directory != context_.security.directory) access_.reset(context_.security);
    request_.store = context_.store;
    if (console_ == nullptr) request_.relay = context_.relay;
    request_.has_well_known_root = context_.allowed_clients.has_value();
  }
  request_.directory = access_.security().directory;
  Arrival& arrival = access_.arrival();
  arrival.head = request_.headers;
  arrival.secure = request_.tls = !context_.options.tls_certificate_path.empty();
  if (const RelayedRequest* const relayed = request_.relayed) {
    access_.credentials().block(relayed->blocked_keys);
    request_.source_address = relayed->source_address;
    request_.tls = relayed->tls;
    arrival.secure = relayed->secure;
    arrival.tls_version = relayed->tls_version;
  } else if (peer_is_proxy_) {
    forwarded_for_ = context_.proxies.client_of(*request_.headers, request_.source_address);
    request_.source_address = forwarded_for_;
    arrival.secure = was_forwarded_securely(*request_.headers, request_.tls);
  } else if (request_.tls) {
    arrival.tls_version = connection_.transport().tls_version();
  }
  request_.may_send_keys = arrival.secure || context_.options.sse_c_over_http;
}

/// A private address may be a proxy's, so the addresses that it forwards count too.
Result<> Session::check_client() const {
  const std::optional<TrustedProxies>& allowed = context_.allowed_clients;
  if (!allowed) return Unit{};
  const std::string_view real_ip = header(*request_.headers, "X-Real-IP");
  const bool is_private = allowed->contains(allowed->client_of(*request_.headers, request_.source_address)) &&
                          allowed->contains_forwarded(*request_.headers);
  if (is_private && (real_ip.empty() || allowed->contains(real_ip))) return Unit{};
  return client_error(Errc::access_denied, "This server serves only loopback and private addresses. Its log says why.");
}

const Operation& Session::routed() {
  const Operation& operation =
      context_.protocol.route(request_.method, scope_of(request_), request_.query, *request_.headers);
  operation_ = operation.name;  // A request that is rejected later counts as this operation.
  return operation;
}

Result<const Operation*> Session::admit(const Operation& operation) {
  if (operation.unauthenticated || is_console_api_) return &operation;  // See admit_by_cookie.
  TRY(authenticate());
  return hoisted_ ? &routed() : &operation;  // A header from the query may have made it another.
}

RequestToSign Session::signed_parts() const {
  return {.method = head_.method_text(),
          .raw_path = request_.raw_path,
          .raw_query = raw_query_,
          .query = request_.query,
          .headers = *request_.headers,
          .host_bucket = host_bucket_.empty() ? host_bucket_ : request_.bucket};
}

Result<> Session::authenticate() {
  auto known = SignatureAuthenticator(access_.credentials()).authenticate(signed_parts(), request_.received_ms);
  if (!known && is_unsigned(known.error())) known = anonymous_payload(signed_parts());
  if (!known) return std::move(known).error();
  if (known->credential) {
    assign_identity(request_.identity, known->credential->access_key, known->credential->principal);
    Arrival& arrival = access_.arrival();
    arrival.signature = is_presigned(known->mechanism) ? Arrival::Signed::in_query : Arrival::Signed::in_header;
    arrival.is_version_2 = is_version_2(known->mechanism);
    arrival.signed_ms = known->signed_ms;
  }
  const bool query_is_signed = known->credential && known->mechanism != Mechanism::header_version_2;
  TRY_LET(hoisted_,
          with_hoisted_headers(request_.query, head_.fields(), query_is_signed ? Hoisting::all : Hoisting::safeguards));
  if (auto combined = with_combined_lines(hoisted_ ? *hoisted_ : head_.fields())) hoisted_ = std::move(combined);
  if (hoisted_) request_.headers = &*hoisted_;
  return body_->begin_payload(*known, *request_.headers);
}

/// A plain 503, so that the client tries again: its credentials may not be known yet. Only the root learns the reason.
boost::asio::awaitable<Reply> Session::reply_while_starting() {
  Error refusal = error(Errc::cancelled, "not serving yet");
  const auto refuse = [&] { return context_.protocol.error_reply(refusal, request_); };
  if (!context_.root_known || !names_administration(request_)) co_return refuse();
  const auto caller = authenticate_by_header(context_.root, signed_parts(), request_.received_ms);
  if (!caller) co_return refuse();
  assign_identity(request_.identity, caller->credential->access_key, caller->credential->principal);
  if (context_.startup != nullptr) {
    auto handled = co_await context_.startup->handle(startup_request(head_.method_text(), request_));
    if (handled) {
      Reply reply{.status = handled->status, .content = std::move(handled->json)};
      reply.add("Content-Type", "application/json");
      co_return reply;
    }
    if (handled.code() != Errc::not_implemented) co_return context_.protocol.error_reply(handled.error(), request_);
  }
  const std::string why = context_.health.waits_for();
  refusal.message = "The server is starting" + (why.empty() ? "." : ", and waits: " + why + ".");
  co_return refuse();
}

void Session::record() {
  const auto duration = context_.clock.steady_now() - begun_;
  const std::uint64_t received_bytes = body_ ? body_->received_bytes() : 0;
  context_.metrics.count({.operation = operation_,
                          .status = status_,
                          .received_bytes = received_bytes,
                          .sent_bytes = sent_bytes_,
                          .duration = duration});
  tally(true);
  if (operation_ == kMalformed) context_.metrics.malformed_requests().add();
  if (access_.security().audit != nullptr || span_ || feed_.is_watched()) report(received_bytes, duration);
  if (context_.access_log == nullptr) return;
  context_.access_log->write({.time = request_.received_ms,
                              .request_id = request_.request_id,
                              .peer = peer_,
                              .operation = operation_,
                              .method = body_ ? head_.method_text() : std::string_view{},
                              .raw_path = request_.raw_path,
                              .access_key = request_.identity.access_key,
                              .status = status_,
                              .received_bytes = received_bytes,
                              .sent_bytes = sent_bytes_,
                              .duration = duration});
}

void Session::tally(bool has_ended) {
  tally_.update(request_, operation_,
                {.requests = has_ended ? 1U : 0U,
                 .delayed = has_ended && throttle_.has_waited() ? 1U : 0U,
                 .rejected = has_ended && throttle_.was_rejected() ? 1U : 0U,
                 .received_bytes = body_ ? body_->received_bytes() : 0,
                 .sent_bytes = sent_bytes_});
}

void Session::report(std::uint64_t received_bytes, std::chrono::nanoseconds duration) {
  const Identity& caller = request_.identity;
  const bool names_bucket = mount_ == nullptr && (console_ == nullptr || is_console_api_);
  const AuditRecord record{
      .time = request_.received_ms,
      .request_id = request_.request_id,
      .principal = caller.principal.get(),
      .access_key = caller.anonymous() ? access_.credentials().existing_key() : std::string_view(caller.access_key),
      .source_address = request_.source_address,
      .peer = peer_,
      .user_agent = body_ ? header(head_.fields(), "User-Agent") : std::string_view(),
      .operation = operation_,
      .method = body_ ? head_.method_text() : std::string_view(),
      .raw_path = request_.raw_path,
      .bucket = names_bucket ? std::string_view(request_.bucket) : std::string_view(),
      .key = names_bucket ? std::string_view(request_.key) : std::string_view(),
      .targets = decisions_.targets(),
      .decisive = decisive_check(decisions_.checks(), status_),
      .checks = decisions_.checks(),
      .checks_omitted = decisions_.checks_omitted(),
      .status = status_,
      .error_code = error_code_,
      .received_bytes = received_bytes,
      .sent_bytes = sent_bytes_,
      .duration = duration};
  AuditSink* const audit = access_.security().audit;
  if (audit != nullptr && !forwarding_.was_forwarded()) audit->record(record);
  if (feed_.is_watched()) {
    const std::optional<trace::Parent> traced = span_.context().as_parent();
    feed_.publish(record, traced ? trace::to_string(traced->trace) : std::string());
  }
  if (span_) end_request_span(span_, record);
}

}  // namespace firn::gateway
