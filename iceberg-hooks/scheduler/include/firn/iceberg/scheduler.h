#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/iceberg/table_commands.h"
#include "firn/iceberg/worker_options.h"

namespace firn {
class Runtime;
namespace jobs {
class Brake;
class Runner;
}  // namespace jobs
namespace objects {
class Store;
}
namespace tiers {
class Mover;
}
}  // namespace firn

namespace firn::iceberg {

class Catalog;
class RemoteCatalogs;

/// A measurement of the space for objects, without parity.
struct DriveRoom {
  std::uint64_t usable_bytes = 0;  ///< 0 if unknown.
  std::uint64_t free_bytes = 0;
  std::chrono::seconds delay{0};  ///< It may not show the writes of this period.
  std::uint64_t nodes = 1;        ///< The nodes whose jobs may write meanwhile.
};

struct SchedulerOptions {
  NodeId node;            ///< Zero on a standalone server.
  bool automatic = true;  ///< False: this node runs only requested jobs.
  bool managed = false;   ///< The default of that setting of the policy, for tables of the built-in catalog.
  /// From a commit to the check of its table. The scheduler's other periods are derived from it.
  std::chrono::milliseconds delay{20'000};
  std::uint32_t jobs_max = 1;
  std::uint32_t cpu_percent = 50;  ///< A percentage of one core, for all jobs of this node.
  /// The cores of this process, if jobs may exceed `cpu_percent` while they are idle. Otherwise 0.
  std::uint32_t borrowable_cores = 0;
  WorkerOptions worker;
  const jobs::Brake& brake;
  tiers::Mover* mover = nullptr;
  std::chrono::milliseconds lifecycle_day = std::chrono::hours(24);
  std::size_t manifest_cache_bytes = 48 << 20;
  std::function<DriveRoom()> drive_room = {};  ///< Called on io thread 0.
};

/// Runs this node's share of the table maintenance jobs, requested and automatic. See docs/internals/decisions/0046.
///
/// Threads: io thread 0.
/// Durability: all state is in the metadata tier, so any node continues a job that another has left.
/// Memory: `jobs_max` jobs and one dry run. The leader's hourly sweep keeps a key and a uuid for each table.
class Scheduler {
 public:
  /// The arguments must outlive the scheduler.
  Scheduler(Runtime& runtime, objects::Store& store, Catalog& catalog, RemoteCatalogs& remotes,
            SchedulerOptions options);
  ~Scheduler();

  /// Adds the scheduler's background jobs. This object must outlive the runner's last step.
  void start(jobs::Runner& runner);
  /// Starts no more jobs, and asks the running ones to return. From any thread.
  void begin_stop();
  /// Waits for the running jobs. They hand their tables back, so that other nodes continue at once.
  boost::asio::awaitable<void> stop();

  TableCommands& commands();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::iceberg
