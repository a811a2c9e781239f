#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/metadata/groups.h"

namespace firn::jobs {

/// Where a job runs. A single machine is the leader of everything.
enum class Scope : std::uint8_t {
  node,            ///< On every node.
  cluster_leader,  ///< On the leader of metadata group 0.
  group_leader,    ///< Once for each metadata group, on that group's leader.
};

enum class State : std::uint8_t {
  standby,  ///< Not this node's job at present.
  waiting,  ///< Between two steps.
  running,
  backoff,  ///< Between two steps, after a failure.
  stopped,
};

/// How a step ended. `cancelled`: by a shutdown or the loss of leadership, which is not a failure.
enum class StepResult : std::uint8_t { idle, worked, failed, cancelled };

/// In a unit of the job's choice.
struct Progress {
  std::uint64_t done = 0;
  std::uint64_t total = 0;  ///< 0: unknown.
};

struct LastStep {
  StepResult result = StepResult::idle;
  std::string reason;
  UnixMs finished_ms = 0;
  std::chrono::milliseconds duration{0};
};

/// A job as this node knows it. Counts and times cover the life of this process.
struct Status {
  std::string name;
  Scope scope = Scope::node;
  std::optional<metadata::GroupId> group;  ///< For Scope::group_leader.
  State state = State::standby;
  std::uint64_t attempt = 0;  ///< The attempt that this node holds; 0 if it holds none.
  Progress progress;
  std::uint64_t runs = 0;
  std::uint64_t failures = 0;
  std::optional<LastStep> last;
  std::optional<UnixMs> last_success_ms;
  std::optional<UnixMs> next_run_ms;  ///< In the states `waiting` and `backoff`.
};

// The enumerators' names, for JSON and the command line.
std::string_view to_string(Scope scope);
std::string_view to_string(State state);
std::string_view to_string(StepResult result);

}  // namespace firn::jobs
