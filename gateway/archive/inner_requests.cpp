#include "archive/inner_requests.h"

#include <fmt/format.h>

#include <boost/beast/http/status.hpp>
#include <exception>
#include <utility>
#include <vector>

#include "firn/gateway/request_feed.h"
#include "http/logged_text.h"
#include "http/request_id.h"
#include "s3/authorization.h"
#include "s3/header_value.h"
#include "s3/s3_errors.h"
#include "s3/yielding.h"

namespace firn::gateway {
namespace {

/// GetObject and HeadObject return some failures as replies.
Result<Reply> only_success(Result<Reply> reply) {
  const auto status = reply ? boost::beast::http::int_to_status(reply->status) : boost::beast::http::status::ok;
  if (status == boost::beast::http::status::ok) return reply;
  if (status != boost::beast::http::status::precondition_failed) return error(Errc::internal, "unexpected status");
  return client_error(Errc::precondition_failed, "The object has changed since it was listed. Try again.");
}

Error naming_subject(const Error& failure, std::string_view subject) {
  const std::string_view reason = failure.message.empty() ? s3_error(failure.code).message : failure.message;
  Error named = client_error(failure.code, fmt::format("Cannot read {}: {}", subject, reason));
  named.detail = fmt::format("{}: {} {}", logged(subject), to_string(failure.code), logged(failure.detail));
  return named;
}

}  // namespace

InnerRequests::InnerRequests(const OuterRequest& outer)
    : outer_(outer), request_(outer.request), access_(request_, outer.context.root, decisions_) {
  // Other headers, such as Range, are about the outer response.
  headers_.set("Cookie", header(*outer.request.access->arrival().head, "Cookie"));
  request_.headers = &headers_;
  request_.host = outer.host;
  request_.access = &access_;
}

Task<Reply> InnerRequests::list(std::string prefix, std::string token) {
  std::vector<Query::Parameter> parameters{
      {"list-type", "2", true}, {"encoding-type", "url", true}, {"prefix", prefix, true}};
  if (!token.empty()) parameters.push_back({"continuation-token", std::move(token), true});
  headers_.erase("If-Match");
  return run(Verb::get, {}, Query(std::move(parameters)), prefix.empty() ? request_.bucket : prefix);
}

Task<Reply> InnerRequests::read(Verb method, std::string key, std::string etag) {
  headers_.erase("If-Match");
  if (!etag.empty()) headers_.set("If-Match", etag);
  return run(method, key, {}, key);
}

Task<Reply> InnerRequests::authenticate_and_run(const Operation& operation) {
  co_await yield_thread();
  // This lookup is also the barrier after which the directory has every acknowledged revocation.
  co_await access_.buckets().load(request_.bucket);
  ConsoleCall call(outer_.context, outer_.port, request_);
  CO_TRY(co_await call.authenticate());
  co_return only_success(co_await run_operation(operation, request_));
}

Task<Reply> InnerRequests::run(Verb method, std::string key, Query query, std::string subject) {
  report();
  ServerContext& context = outer_.context;
  begun_ = context.clock.steady_now();
  request_.received_ms = context.clock.now_unix_ms();
  assign_request_id(request_.request_id);
  request_.method = method;
  request_.key = std::move(key);
  request_.query = std::move(query);
  access_.reset(context.security);
  access_.arrival() = outer_.request.access->arrival();
  access_.note_target("archive", outer_.request.request_id);
  const Operation& operation = context.protocol.route(method, scope_of(request_), request_.query, headers_);
  Result<Reply> reply;
  try {
    reply = co_await authenticate_and_run(operation);
  } catch (const std::exception& thrown) {
    reply = error(Errc::internal, std::string("exception: ") + thrown.what());
  }
  unreported_ = AuditRecord{.operation = operation.name,
                            .status = reply ? reply->status : s3_error(reply.error().code).status,
                            .error_code = reply ? "" : s3_error(reply.error().code).code};
  if (!reply) co_return naming_subject(reply.error(), subject);
  co_return reply;
}

void InnerRequests::report() {
  if (!unreported_) return;
  AuditRecord record = *std::exchange(unreported_, std::nullopt);
  record.time = request_.received_ms;
  record.request_id = request_.request_id;
  record.principal = request_.identity.principal.get();
  record.access_key = request_.identity.access_key;
  record.source_address = request_.source_address;
  record.peer = outer_.peer;
  record.user_agent = header(*access_.arrival().head, "User-Agent");
  record.method = boost::beast::http::to_string(request_.method);
  record.raw_path = request_.raw_path;
  record.bucket = request_.bucket;
  record.key = request_.key;
  record.targets = decisions_.targets();
  record.checks = decisions_.checks();
  record.checks_omitted = decisions_.checks_omitted();
  record.decisive = decisive_check(record.checks, record.status);
  record.duration = outer_.context.clock.steady_now() - begun_;
  if (AuditSink* const audit = access_.security().audit) audit->record(record);
  if (request_feed().is_watched()) request_feed().publish(record, {});
}

}  // namespace firn::gateway
