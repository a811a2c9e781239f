#include "firn/admin/traffic_history.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

namespace firn::server {
namespace {

using Totals = gateway::S3Traffic::Totals;
using OperationTotals = gateway::S3Traffic::OperationTotals;

std::uint64_t sum(const Totals& totals, std::uint64_t OperationTotals::* count) {
  std::uint64_t total = 0;
  for (const auto& operation : totals.operations) total += operation.*count;
  return total;
}

/// Interpolates within the bucket that holds the request of that rank, as Prometheus does.
double value_at(double rank, const std::vector<std::uint64_t>& counts, const std::vector<double>& bounds) {
  for (std::size_t i = 0; i < bounds.size(); ++i) {
    const auto count = static_cast<double>(counts[i]);
    const double lower = i == 0 ? 0 : bounds[i - 1];
    if (rank <= count) return lower + (bounds[i] - lower) * rank / count;
    rank -= count;
  }
  return bounds.back();
}

std::optional<TrafficHistory::Latency> latency_between(const Totals& before, const Totals& after,
                                                       const std::vector<double>& bounds) {
  std::vector<std::uint64_t> counts(after.latency_counts.size());
  std::ranges::transform(after.latency_counts, before.latency_counts, counts.begin(), std::minus<>());
  const std::uint64_t total = std::reduce(counts.begin(), counts.end());
  if (total == 0) return std::nullopt;
  const auto quantile = [&](double share) { return value_at(share * static_cast<double>(total), counts, bounds); };
  return TrafficHistory::Latency{quantile(0.5), quantile(0.9), quantile(0.99)};
}

}  // namespace

void TrafficHistory::sample(UnixMs now_ms, std::chrono::steady_clock::time_point now) {
  const auto begun = std::exchange(begun_, now);
  if (!begun) return;
  Totals current = traffic_.read();
  const auto increase = [&](auto count) { return sum(current, count) - sum(previous_, count); };
  if (samples_.size() == kSamplesMax) samples_.pop_front();
  samples_.push_back({.end_ms = now_ms,
                      .duration = std::chrono::ceil<std::chrono::milliseconds>(now - *begun),
                      .requests = increase(&OperationTotals::requests),
                      .client_errors = increase(&OperationTotals::client_errors),
                      .server_errors = increase(&OperationTotals::server_errors),
                      .received_bytes = current.received_bytes - previous_.received_bytes,
                      .sent_bytes = current.sent_bytes - previous_.sent_bytes,
                      .latency = latency_between(previous_, current, traffic_.latency_bounds())});
  previous_ = std::move(current);
}

}  // namespace firn::server
