#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "context.h"
#include "firn/iceberg/remote_catalogs.h"
#include "firn/jobs/job.h"

namespace firn::iceberg {

/// Queues the tables of remote catalogs that have changed, appeared or disappeared.
///
/// Threads: one coroutine, on the leader. Memory: a key and a metadata location for each remote table.
class RemotePoller {
 public:
  explicit RemotePoller(SchedulerContext& context) : context_(context) {}

  /// One pass over all catalogs. A catalog that fails does not stop the others.
  Task<jobs::Outcome> pass(jobs::Run& run);

 private:
  using TimePoint = std::chrono::steady_clock::time_point;
  struct Polled {
    std::string metadata_location;
    TimePoint changed, next;
    bool is_failing = false;
  };
  using Tables = std::map<std::string, Polled>;  // By table key.
  struct Watched {
    Tables tables;
    std::vector<std::string> skipped;  ///< As last logged.
    bool loaded = false;
    std::uint32_t failures = 0;
    TimePoint retry;
    std::string logged;                 ///< The reason of the last failure.
    std::optional<std::string> stored;  ///< That in its CatalogFailure, once this leader has written or removed it.
  };

  /// `reason` is empty after a success.
  Task<> note_result(const RemoteCatalog& catalog, Watched& watched, std::string reason);
  Task<> load_known(const RemoteCatalog& catalog, Tables& tables);
  /// Returns the number of tables queued.
  Task<std::size_t> poll_catalog(jobs::Run& run, const RemoteCatalog& catalog, Watched& watched);
  /// Whether the table has changed.
  Task<bool> poll_table(const RemoteCatalog& catalog, const metadata::TableName& name, Polled& polled);

  SchedulerContext& context_;
  std::map<std::string, Watched> catalogs_;  // By catalog id.
};

}  // namespace firn::iceberg
