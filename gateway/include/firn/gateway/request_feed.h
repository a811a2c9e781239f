#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"

namespace firn::gateway {

struct AuditRecord;

/// A finished request. Its texts are printable ASCII. It has no query, and no header but User-Agent.
struct LiveRequest {
  UnixMs time = 0;
  std::string request_id, trace_id;
  std::string operation, method, path;
  std::string access_key, source_address, user_agent;
  unsigned status = 0;
  std::string error_code;
  std::uint64_t received_bytes = 0, sent_bytes = 0;
  std::chrono::nanoseconds duration{0};
  bool is_internal = false;  ///< Administration, probes, metrics, and calls between sites.
};

/// Buffers this process's requests for watchers. A watch starts with its first poll, and ends when the polls stop.
///
/// Threads: any. Memory: kWatchesMax queues of kQueuedMax requests. A full queue counts the requests that it misses.
class RequestFeed {
 public:
  static constexpr std::size_t kWatchesMax = 8, kQueuedMax = 5'000;
  static constexpr std::chrono::seconds kWatchTimeout{10};

  struct Filter {
    bool clients = true, internal = false;
    bool only_errors = false;
    std::chrono::nanoseconds duration_min{0};
  };
  struct Page {
    std::vector<LiveRequest> requests;
    std::uint64_t missed = 0;
    bool is_first = false;  ///< The watch has just begun.
  };

  explicit RequestFeed(const Clock& clock) : clock_(clock) {}

  bool is_watched() const { return watched_.load(std::memory_order_relaxed); }
  void publish(const AuditRecord& record, std::string_view trace_id);
  /// The requests since the last poll of the watch `name`. Errc::slow_down if there are too many watches.
  Result<Page> poll(const std::string& name, const Filter& filter);

 private:
  struct Watch {
    Filter filter;
    Page page;
    std::chrono::steady_clock::time_point polled;
  };
  void end_idle_watches();

  const Clock& clock_;
  std::atomic<bool> watched_ = false;
  std::mutex mutex_;
  std::map<std::string, Watch> watches_;
};

RequestFeed& request_feed();

}  // namespace firn::gateway
