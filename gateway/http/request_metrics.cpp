#include "http/request_metrics.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <unordered_map>

#include "auth/failed_sign_ins.h"
#include "firn/gateway/s3_traffic.h"
#include "s3/operations.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kStatusClasses = 5;  // 1xx to 5xx

std::uint64_t next_id() {
  static std::atomic<std::uint64_t> next{0};
  return next.fetch_add(1, std::memory_order_relaxed);
}

Counter& rejections(MetricRegistry& registry, const std::string& reason) {
  return registry.counter("firn_auth_rejections_total", "Requests rejected for their credentials or rights",
                          MetricLabels(1, {"reason", reason}));
}

}  // namespace

struct RequestMetrics::Row {
  Row(MetricRegistry& registry, std::string_view operation)
      : duration(registry.histogram("firn_s3_request_seconds",
                                    "Time from the end of the request headers to the last byte of the response",
                                    {{"operation", std::string(operation)}}, latency_bounds_seconds())) {
    for (std::size_t i = 0; i < kStatusClasses; ++i) {
      requests[i] =
          &registry.counter("firn_s3_requests_total", "Completed requests",
                            {{"operation", std::string(operation)}, {"status", std::to_string(i + 1) + "xx"}});
    }
    if (std::ranges::count(operations(), operation, &Operation::name) > 0) s3 = &s3_traffic().counters(operation);
  }
  std::array<Counter*, kStatusClasses> requests{};
  Histogram& duration;
  S3Traffic::OperationCounters* s3 = nullptr;  // Null for the operations of mounted services.
};

RequestMetrics::RequestMetrics(MetricRegistry& registry)
    : id_(next_id()),
      registry_(registry),
      received_bytes_(
          registry.counter("firn_s3_received_bytes_total", "Request body bytes received, including chunk framing")),
      sent_bytes_(registry.counter("firn_s3_sent_bytes_total", "Response body bytes sent")),
      connections_(registry.gauge("firn_http_connections", "Open client connections")),
      refused_connections_(
          registry.counter("firn_http_connections_refused_total", "Connections rejected at --connections-max")),
      displaced_connections_(
          registry.counter("firn_http_connections_displaced_total", "Idle connections evicted at --connections-max")),
      malformed_requests_(
          registry.counter("firn_http_malformed_requests_total", "Requests that could not be parsed as HTTP")),
      wrong_credentials_(rejections(registry, "credentials")),
      expired_credentials_(rejections(registry, "expired")),
      denials_(rejections(registry, "denied")),
      authorizer_failures_(rejections(registry, "authorizer_unavailable")),
      delta_overwrites_(registry.counter("firn_delta_overwrites_rejected_total",
                                         "Writes that would have replaced a protected Delta log entry")) {}

void RequestMetrics::count_rejection(Errc code) {
  if (is_failed_sign_in(code)) wrong_credentials_.add();
  if (code == Errc::expired_token) expired_credentials_.add();
  if (code == Errc::access_denied) denials_.add();
  if (code == Errc::authorizer_unavailable) authorizer_failures_.add();
  if (code == Errc::delta_log_entry_exists) delta_overwrites_.add();
}

RequestMetrics::Row& RequestMetrics::row(std::string_view operation) {
  // Per thread, so that the look-up takes no lock; the metrics behind the rows are the registry's, the same for all.
  struct Key {
    std::uint64_t owner;
    const char* operation;
    bool operator==(const Key&) const = default;
  };
  struct Hash {
    std::size_t operator()(const Key& key) const {
      return std::hash<const void*>{}(key.operation) ^ key.owner * 0x9E3779B97F4A7C15ULL;
    }
  };
  thread_local std::unordered_map<Key, std::unique_ptr<Row>, Hash> rows;
  std::unique_ptr<Row>& found = rows[Key{id_, operation.data()}];
  if (!found) found = std::make_unique<Row>(registry_, operation);
  return *found;
}

void RequestMetrics::count(const Outcome& outcome) {
  Row& counted = row(outcome.operation);
  const std::size_t status_class = outcome.status / 100;
  if (status_class >= 1 && status_class <= kStatusClasses) counted.requests[status_class - 1]->add();
  const double seconds = std::chrono::duration<double>(outcome.duration).count();
  counted.duration.observe(seconds);
  if (outcome.received_bytes > 0) received_bytes_.add(outcome.received_bytes);
  if (outcome.sent_bytes > 0) sent_bytes_.add(outcome.sent_bytes);
  if (counted.s3 != nullptr) {
    s3_traffic().count(*counted.s3, {outcome.status, outcome.received_bytes, outcome.sent_bytes, seconds});
  }
}

}  // namespace firn::gateway
