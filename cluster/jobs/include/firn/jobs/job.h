#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "firn/base/clock.h"
#include "firn/base/runtime.h"
#include "firn/jobs/status.h"
#include "firn/metadata/entries.h"

namespace firn::objects {
class Store;
}
namespace firn::volume {
class Client;
}

namespace firn::jobs {

/// The services that a step may use. All outlive the runner.
struct Context {
  Runtime& runtime;
  metadata::Client& metadata;
  volume::Client& volumes;
  objects::Store& store;
  Clock& clock;
};

/// The result of a step that did not fail.
struct Outcome {
  enum class Kind : std::uint8_t {
    idle,    ///< There was nothing to do.
    worked,  ///< The work is done for now.
    more,    ///< Work is left: the next step starts at once.
  };
  Kind kind = Kind::idle;
  std::string reason = {};  ///< For operators: "released 1200 pins".
  /// For this long, only a change of the metadata can bring work. Until one arrives, the runner skips the scheduled
  /// steps, which saves their read barriers.
  std::chrono::milliseconds quiet{0};
};

/// The usual `Outcome::quiet`.
inline constexpr std::chrono::seconds kQuiet{30};

/// The runner as a step sees it. Valid until the step returns.
///
/// Threads: io thread 0.
class Run {
 public:
  virtual ~Run() = default;
  virtual const Context& context() const = 0;
  /// The metadata group to work on, for Scope::group_leader; else group 0.
  virtual metadata::GroupId group() const = 0;
  /// This is the first step since this node took the job over. Another node may have run it, so drop cached state.
  virtual bool first() const = 0;
  /// Pass it in every command that a deposed runner must not make, and return the Errc::stale_attempt that results. It
  /// guards the commands of `group()` only. Below feature level 2, and in a job that is not fenced, it is never valid.
  virtual const metadata::EntryFence& fence() const = 0;

  /// The node is stopping or has lost the leadership. Check it between batches, and return soon.
  /// Any thread may ask.
  virtual bool stopping() const = 0;
  /// Sleeps, for rate limits. Ends early only when `stopping` becomes true. One call at a time.
  virtual boost::asio::awaitable<void> pause(std::chrono::milliseconds duration) = 0;
  /// Progress is reset before each step, except after Outcome::Kind::more.
  virtual void set_progress(Progress progress) = 0;
};

/// A background job. The runner calls `step` on io thread 0: at once when this node takes the job over, then on the
/// schedule below, and whenever the job is woken. Steps of one job and group never overlap on a node. A step must be
/// safe to repeat, because it can be interrupted at any point. Use `run_blocking` for CPU-heavy work.
struct Job {
  std::string name;  ///< Unique, in lower case with hyphens. It appears in metrics, so it must not change.
  Scope scope = Scope::node;
  /// From the end of one step to the start of the next.
  std::chrono::milliseconds interval{60'000};
  /// Copied for each metadata group, for Scope::group_leader.
  std::function<Task<Outcome>(Run&)> step;

  /// If set, the pause after a step that did work. It doubles with each idle step, up to `interval`.
  std::optional<std::chrono::milliseconds> interval_min = {};
  /// The pause after a failure starts at one second and doubles up to this.
  std::chrono::milliseconds retry_max{std::chrono::minutes(5)};
  /// False for a leader's job that uses no fence. It then needs no metadata write to start, as on full drives.
  bool fenced = true;
};

}  // namespace firn::jobs
