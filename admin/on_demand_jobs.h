#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/base/gate.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"

namespace firn::server {

/// Jobs that one admin request starts and later requests poll, such as a scrub. Periodic work is in jobs::Runner.
///
/// Threads: io thread 0. Memory: the results of the last `kKept` runs of each name.
class OnDemandJobs {
 public:
  using Work = Task<boost::json::object>;
  struct Progress {
    std::string_view phase;  ///< This and `unit` have static storage.
    std::uint64_t done = 0;
    std::uint64_t total = 0;  ///< 0 if unknown.
    std::string_view unit = {};
  };

  explicit OnDemandJobs(Runtime& runtime);
  /// Returns the `state` of the new run. Errc::conditional_request_conflict if a job of that name is running; `work` is
  /// then never started.
  Result<boost::json::object> start(const std::string& name, Work work);
  /// Called by the running job of that name. `state` calls `progress` until the job has ended, so `progress` must not
  /// refer to the job's local variables.
  void report(const std::string& name, std::function<Progress()> progress);
  /// {"state": "never" | "running" | "done" | "failed", "run": …, "progress": …, "result": …, "error": …} of that run,
  /// else of the last. "never" when there is none, or it is too long ago.
  boost::json::object state(const std::string& name, std::optional<std::uint64_t> run) const;
  /// Waits for all jobs, which must have been cancelled.
  boost::asio::awaitable<void> close() { return gate_.close(); }

 private:
  /// More jobs may start before a job's caller fetches its result.
  static constexpr std::size_t kKept = 8;
  struct Job {
    std::uint64_t run = 0;
    UnixMs started_unix_ms = 0;
    std::string state = "running";
    std::string error;
    bool unavailable = false;  ///< It failed for lack of a leader or a quorum.
    boost::json::object result;
    std::function<Progress()> progress;
  };
  boost::asio::awaitable<void> carry_out(std::string name, Work work);

  Runtime& runtime_;
  Gate gate_;
  std::uint64_t runs_ = 0;
  std::map<std::string, std::deque<Job>> jobs_;  // The last is the newest; only that one may be running.
};

}  // namespace firn::server
