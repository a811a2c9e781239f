#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <list>
#include <map>
#include <memory>
#include <optional>

#include "firn/base/gate.h"
#include "warehouse_files.h"

namespace firn::iceberg {

/// Runs the releases of one node: one per table, a few at a time. A release continues when its callers stop waiting.
///
/// Threads: callable from any io thread; its state lives on the first.
class ReleaseQueue {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;
  /// The value is the number of running releases at which a new one must wait. The largest bounds the memory of
  /// releases, and leaves most Avro slots to commits.
  enum class Priority : std::uint8_t { background = 2, registration = 3, write = 4 };

  explicit ReleaseQueue(PinContext& context);

  /// Joins the table's running release or starts one, and waits for it. Returns when that release began, or its error.
  /// Errc::slow_down at the deadline.
  Task<TimePoint> await(BucketId bucket, metadata::TableId id, Priority priority, TimePoint deadline);
  /// Waits for the running releases, which end early once the context is stopping.
  Task<> stop();

 private:
  struct Release {
    TimePoint began;
    std::optional<Result<>> result;
    std::list<boost::asio::steady_timer> waiters;
  };

  Task<TimePoint> await_at_home(BucketId bucket, metadata::TableId id, Priority priority, TimePoint deadline);
  boost::asio::awaitable<void> run(BucketId bucket, metadata::TableId id, Gate::Pass pass);
  Task<> close();

  PinContext& context_;
  boost::asio::any_io_executor home_;
  Gate gate_;
  std::map<metadata::TableId, std::shared_ptr<Release>> running_;  // Shared with waiters, which wake after the removal.
};

}  // namespace firn::iceberg
