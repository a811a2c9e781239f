#include "firn/gateway/request_feed.h"

#include <algorithm>
#include <utility>

#include "firn/base/printable_ascii.h"
#include "firn/gateway/audit.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kLiveAgentBytesMax = 256;

bool is_internal_request(const AuditRecord& record) {
  return record.bucket.empty() && (record.raw_path.starts_with("/firn/") || record.raw_path.starts_with("/minio/"));
}

bool passes_filter(const AuditRecord& record, const RequestFeed::Filter& filter) {
  constexpr unsigned kErrorStatusMin = 400;
  return (is_internal_request(record) ? filter.internal : filter.clients) && record.duration >= filter.duration_min &&
         (!filter.only_errors || record.status >= kErrorStatusMin);
}

LiveRequest live_request(const AuditRecord& record, std::string_view trace_id) {
  return {.time = record.time,
          .request_id = std::string(record.request_id),
          .trace_id = std::string(trace_id),
          .operation = std::string(record.operation),
          .method = printable_ascii(record.method),
          .path = printable_ascii(record.raw_path),
          .access_key = printable_ascii(record.access_key),
          .source_address = printable_ascii(record.source_address),
          .user_agent = printable_ascii(record.user_agent.substr(0, kLiveAgentBytesMax)),
          .status = record.status,
          .error_code = std::string(record.error_code),
          .received_bytes = record.received_bytes,
          .sent_bytes = record.sent_bytes,
          .duration = record.duration,
          .is_internal = is_internal_request(record)};
}

}  // namespace

void RequestFeed::end_idle_watches() {
  const auto oldest = clock_.steady_now() - kWatchTimeout;
  std::erase_if(watches_, [oldest](const auto& named) { return named.second.polled < oldest; });
  watched_ = !watches_.empty();
}

void RequestFeed::publish(const AuditRecord& record, std::string_view trace_id) {
  if (record.raw_path == "/firn/admin/v1/trace" && record.status == 200) return;  // A watch's own poll.
  const std::lock_guard lock(mutex_);
  end_idle_watches();
  for (auto& [name, watch] : watches_) {
    if (!passes_filter(record, watch.filter)) continue;
    if (watch.page.requests.size() < kQueuedMax) {
      watch.page.requests.push_back(live_request(record, trace_id));
    } else {
      ++watch.page.missed;
    }
  }
}

Result<RequestFeed::Page> RequestFeed::poll(const std::string& name, const Filter& filter) {
  const std::lock_guard lock(mutex_);
  end_idle_watches();
  if (!watches_.contains(name) && watches_.size() == kWatchesMax) {
    return client_error(Errc::slow_down, "Too many clients trace this node's requests.");
  }
  const auto [place, is_new] = watches_.try_emplace(name);
  Watch& watch = place->second;
  watch.filter = filter;
  watch.polled = clock_.steady_now();
  watch.page.is_first = is_new;
  watched_ = true;
  return std::exchange(watch.page, {});
}

RequestFeed& request_feed() {
  static RequestFeed feed(system_clock_source());
  return feed;
}

}  // namespace firn::gateway
