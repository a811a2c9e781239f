// The part of Session that serves the console's port.
#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <exception>
#include <utility>

#include "archive/download.h"
#include "auth/hoisted_headers.h"
#include "auth/uri_encoding.h"
#include "firn/base/try.h"
#include "http/console_call.h"
#include "http/header_lines.h"
#include "http/session.h"

namespace firn::gateway {
namespace {

using boost::beast::iequals;

constexpr std::string_view kNothingRuns = "sandbox; default-src 'none'; frame-ancestors 'none'";

ServiceResponse json_error(const ServiceError& failure) {
  boost::json::object body;
  body["code"] = failure.s3_code;
  body["message"] = failure.message;
  return {.status = failure.status,
          .headers = {{"Content-Type", "application/json"}},
          .body = boost::json::serialize(body)};
}

void add_unless_present(Reply& reply, std::string_view name, std::string_view value) {
  const auto has_name = [name](const auto& each) { return iequals(each.first, name); };
  if (std::ranges::none_of(reply.headers, has_name)) reply.add(std::string(name), std::string(value));
}

/// Whether the console's own policy would let a page load it, or a browser would split it into documents.
bool is_active_type(const std::string& type) {
  constexpr auto kParts = std::to_array<std::string_view>({"script", "css", "wasm", "multipart"});
  return std::ranges::any_of(kParts, [&type](std::string_view part) { return boost::icontains(type, part); });
}

std::string disposition_of(const Request& request) {
  const std::string* const asked = request.query.find("response-content-disposition");
  if (asked != nullptr && asked->starts_with("attachment;")) return *asked;
  const std::string_view name = std::string_view(request.key).substr(request.key.rfind('/') + 1);
  std::string value = "attachment";
  if (!name.empty()) append_percent_encoded(value.append("; filename*=UTF-8''"), name);
  return value;
}

/// Objects choose some of their headers, and so do the response-* parameters.
void defuse_api_reply(Reply& reply, const Request& request) {
  std::erase_if(reply.headers, [](const auto& each) {
    return boost::istarts_with(each.first, "Access-Control-") || iequals(each.first, "WWW-Authenticate");
  });
  for (auto& [name, value] : reply.headers) {
    if (iequals(name, "Content-Disposition") || iequals(name, "Cache-Control")) name.insert(0, "X-Firn-Object-");
    if (iequals(name, "Content-Type") && request.method != Verb::head && is_active_type(value)) {
      value = "application/octet-stream";
    }
  }
  reply.add("Content-Disposition", disposition_of(request));
}

}  // namespace

void Session::remove_console_path() {
  std::string_view& path = request_.raw_path;
  const std::string& base = console_->options.path;
  // Below "/console", a proxy that removes the path sends the console's own routes as "/console/v1/…".
  if (base.empty() || !path.starts_with(base) || path.starts_with("/console/v1/")) return;
  const std::string_view rest = path.substr(base.size());
  if (rest.empty() || rest.starts_with('/')) path = rest.empty() ? "/" : rest;
}

void Session::guard_console_reply(Reply& reply) const {
  if (is_console_api_) defuse_api_reply(reply, request_);
  add_unless_present(reply, "Content-Security-Policy", kNothingRuns);
  add_unless_present(reply, "Cache-Control", "no-store");
  reply.add("Cross-Origin-Resource-Policy", "same-origin");
  reply.add("Referrer-Policy", "same-origin");
}

boost::asio::awaitable<Reply> Session::reply_from_console() {
  static const Mount kJsonErrors{.error_format = json_error};
  if (request_.header("Authorization").starts_with("AWS")) {
    co_return failure_reply(client_error(Errc::invalid_argument, "This is the web console's port. Use the S3 port."));
  }
  mount_ = &kJsonErrors;
  ConsoleCall call(context_, *console_, request_);
  Result<ServiceResponse> response;
  try {
    response = co_await console_->handler.handle(call);
  } catch (const std::exception& thrown) {
    response = error(Errc::internal, std::string("exception: ") + thrown.what());
  }
  if (!call.operation().empty()) operation_ = call.operation();
  if (!response) co_return failure_reply(response.error());
  error_code_ = response->error_code;
  Reply reply{
      .status = response->status, .headers = std::move(response->headers), .content = std::move(response->body)};
  reply.headers.insert(reply.headers.end(), call.cookies().begin(), call.cookies().end());
  co_return reply;
}

boost::asio::awaitable<Reply> Session::reply_with_archive() {
  operation_ = "ConsoleArchive";
  move_to_end_of(sessions_.busy);
  Result<Reply> reply;
  try {
    const Result<> admitted = throttle_.limits_caller() ? co_await throttle_.admit_caller() : Unit{};
    if (!admitted) co_return failure_reply(admitted.error());
    reply = co_await download_archive({context_, *console_, request_, head_.host(), peer_});
  } catch (const std::exception& thrown) {
    reply = error(Errc::internal, std::string("exception: ") + thrown.what());
  }
  co_return reply ? std::move(*reply) : failure_reply(reply.error());
}

Task<> Session::admit_by_cookie(const Mount* mount) {
  operation_ = "ConsoleApi";
  // A path that ends in the key "." or ".." would be shortened by the browser, so it sends BUCKET%2FKEY.
  if (const std::size_t slash = request_.bucket.find('/'); slash != std::string::npos && request_.key.empty()) {
    request_.key = request_.bucket.substr(slash + 1);
    request_.bucket.resize(slash);
  }
  ConsoleCall call(context_, *console_, request_);
  const bool get_may_write = mount != nullptr && mount->authentication == Authentication::query_api;
  CO_TRY(co_await call.authenticate(get_may_write));
  // A watch could outlive the cookie.
  if (mount == nullptr && request_.query.has("events")) {
    co_return client_error(Errc::not_implemented, "Watch a bucket on the S3 port.");
  }
  CO_TRY_LET(const Authenticated payload, anonymous_payload(signed_parts()));
  if (mount == nullptr) {
    CO_TRY_LET(hoisted_, with_hoisted_headers(request_.query, head_.fields()));
  }
  if (auto combined = with_combined_lines(hoisted_ ? *hoisted_ : head_.fields())) hoisted_ = std::move(combined);
  if (!hoisted_) hoisted_ = head_.fields();
  // Responses that name the endpoint must name the S3 port.
  const std::string s3_url = call.s3_url();
  request_.host = s3_url.substr(s3_url.find("//") + 2);
  hoisted_->set("Host", request_.host);
  hoisted_->set("X-Forwarded-Proto", s3_url.substr(0, s3_url.find(':')));
  request_.headers = &*hoisted_;
  co_return body_->begin_payload(payload, *request_.headers);
}

std::optional<Reply> Session::redirect_to_console() {
  const ConsolePort* const console = context_.console.load();
  const bool is_visit = console != nullptr && request_.method == Verb::get && raw_query_.empty() &&
                        !request_.has_header("Authorization") && request_.header("Accept").starts_with("text/html") &&
                        request_.header("User-Agent").starts_with("Mozilla/");
  if (!is_visit) return std::nullopt;
  constexpr unsigned kTemporaryRedirect = 307;
  operation_ = "ConsoleRedirect";
  const std::string& url = console->options.url;
  Reply reply{.status = kTemporaryRedirect};
  reply.add("Location",
            (url.empty() ? url_of_port(request_, console->options.port) : url) + console->options.path + '/');
  return reply;
}

}  // namespace firn::gateway
