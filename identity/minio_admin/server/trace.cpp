#include "server/trace.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/printable_ascii.h"
#include "firn/base/sleep.h"
#include "firn/base/time_formats.h"
#include "firn/config/quantities.h"
#include "firn/gateway/request_feed.h"
#include "firn/objects/store.h"

namespace firn::minio_admin {
namespace {

using gateway::LiveRequest;
using gateway::RequestFeed;

/// Bits of madmin's TraceType.
constexpr int kTraceS3 = 4, kTraceInternal = 8;
constexpr std::chrono::milliseconds kTracePollInterval{250};

/// madmin's TraceInfo.
json::object trace_info(const LiveRequest& request, const std::string& node) {
  const std::int64_t nanoseconds = request.duration.count();
  json::object sent{{"time", rfc3339(request.time)},
                    {"proto", "HTTP/1.1"},
                    {"method", request.method},
                    {"path", request.path},
                    {"client", request.source_address}};
  json::object& headers = sent["headers"].emplace_object();
  headers["Host"].emplace_array().emplace_back(node);
  headers["User-Agent"].emplace_array().emplace_back(request.user_agent);
  json::object response{{"time", rfc3339(request.time + nanoseconds / 1'000'000)}, {"statuscode", request.status}};
  response["headers"].emplace_object()["X-Amz-Request-Id"].emplace_array().emplace_back(request.request_id);

  json::object info{{"type", request.is_internal ? kTraceInternal : kTraceS3},
                    {"nodename", node},
                    {"funcname", (request.is_internal ? "admin." : "s3.") + request.operation},
                    {"time", rfc3339(request.time)},
                    {"path", request.path},
                    {"dur", nanoseconds},
                    {"bytes", request.received_bytes + request.sent_bytes}};
  json::object& http = info["http"].emplace_object();
  http["request"] = std::move(sent);
  http["response"] = std::move(response);
  http["stats"] = json::object{
      {"inputbytes", request.received_bytes}, {"outputbytes", request.sent_bytes}, {"latency", nanoseconds}};
  return info;
}

class TraceStream final : public objects::ObjectReader {
 public:
  TraceStream(std::string watch, RequestFeed::Filter filter, std::string node, std::string notice)
      : watch_(std::move(watch)), filter_(filter), node_(std::move(node)), notice_(std::move(notice)) {}

  std::uint64_t length_bytes() const override { return gateway::kOpenEndedBytes; }
  Task<> prepare() override { co_return Unit{}; }

  /// Never empty: a write is what finds a client that has left.
  Task<ByteView> next() override {
    co_await async_sleep(kTracePollInterval);
    CO_TRY_LET(const RequestFeed::Page page, gateway::request_feed().poll(watch_, filter_));
    lines_ = " ";
    if (!notice_.empty()) append_notice(std::exchange(notice_, {}));
    if (page.is_first) append_notice("Requests were missed, because the client stopped reading.");
    for (const LiveRequest& request : page.requests) lines_ += json::serialize(trace_info(request, node_)) + '\n';
    if (page.missed > 0) append_notice(fmt::format("{} requests were missed.", page.missed));
    co_return as_bytes(lines_);
  }

 private:
  /// mc shows only requests, so a notice has their form.
  void append_notice(std::string text) {
    LiveRequest notice;
    notice.time = system_clock_source().now_unix_ms();
    notice.operation = "Notice";
    notice.path = ' ' + std::move(text);
    notice.status = 200;
    lines_ += json::serialize(trace_info(notice, node_)) + '\n';
  }

  const std::string watch_;
  const RequestFeed::Filter filter_;
  const std::string node_;
  std::string notice_, lines_;
};

}  // namespace

Task<gateway::ServiceResponse> stream_trace(const Call& call, const Backend& backend) {
  const std::string threshold = call.parameter("threshold");
  const auto duration_min = config::parse_go_duration(threshold.empty() ? "0" : threshold);
  if (!duration_min) co_return invalid("The threshold must be a duration such as 250ms.");
  const bool all = call.parameter("all") == "true";
  const RequestFeed::Filter filter{.clients = all || call.parameter("s3") == "true",
                                   .internal = all || call.parameter("internal") == "true",
                                   .only_errors = call.parameter("err") == "true",
                                   .duration_min = *duration_min};
  if (!filter.clients && !filter.internal) {
    co_return client_error(Errc::not_implemented, "Firn traces only HTTP requests. Use 'firn jobs' for other work.");
  }
  CO_TRY(gateway::request_feed().poll(call.http.request_id, filter));
  const std::string* const host = call.http.header("host");
  const bool is_cluster = backend.store.metadata().needs_barrier();
  gateway::ServiceResponse response;
  response.headers.emplace_back("Content-Type", "text/event-stream");
  response.headers.emplace_back("Cache-Control", "no-cache");
  response.headers.emplace_back("X-Accel-Buffering", "no");
  response.stream =
      std::make_shared<TraceStream>(call.http.request_id, filter, host != nullptr ? printable_ascii(*host) : "",
                                    is_cluster ? "This is one node of a cluster. 'firn trace' shows all nodes." : "");
  co_return response;
}

}  // namespace firn::minio_admin
