#include "firn/gateway/s3_traffic.h"

#include <cmath>

namespace firn::gateway {
namespace {

/// 20 µs to 100 s in steps of 25%, which is therefore the largest error of a quantile.
std::vector<double> fine_latency_bounds() {
  constexpr int kBounds = 70;
  std::vector<double> bounds(kBounds);
  for (int i = 0; i < kBounds; ++i) bounds[static_cast<std::size_t>(i)] = 20e-6 * std::pow(1.25, i);
  return bounds;
}

}  // namespace

S3Traffic::S3Traffic() : latency_(fine_latency_bounds()) {}

S3Traffic::OperationCounters& S3Traffic::counters(std::string_view operation) {
  const std::lock_guard lock(mutex_);
  return operations_[operation];
}

void S3Traffic::count(OperationCounters& operation, const Request& request) {
  operation.requests.add();
  if (request.status / 100 == 4) operation.client_errors.add();
  if (request.status / 100 == 5) operation.server_errors.add();
  if (request.received_bytes > 0) received_bytes_.add(request.received_bytes);
  if (request.sent_bytes > 0) sent_bytes_.add(request.sent_bytes);
  latency_.observe(request.seconds);
}

S3Traffic::Totals S3Traffic::read() const {
  Totals totals{.operations = {},
                .received_bytes = received_bytes_.value(),
                .sent_bytes = sent_bytes_.value(),
                .latency_counts = latency_.read().counts};
  const std::lock_guard lock(mutex_);
  for (const auto& [name, counted] : operations_) {
    totals.operations.push_back({.operation = name,
                                 .requests = counted.requests.value(),
                                 .client_errors = counted.client_errors.value(),
                                 .server_errors = counted.server_errors.value()});
  }
  return totals;
}

S3Traffic& s3_traffic() {
  static S3Traffic& traffic = *new S3Traffic;
  return traffic;
}

}  // namespace firn::gateway
