#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <thread>

#include "terminal.h"

#include "firn/base/steady_condition.h"

namespace firn::cli {

/// The state of long work. The texts may come from a server.
struct Activity {
  std::string title;  ///< "Scrubbing". A new title restarts the rate.
  std::uint64_t done = 0;
  std::uint64_t total = 0;  ///< 0 if unknown.
  std::string unit = {};    ///< "bytes" or another plural. Without one, no count is shown.
  std::string detail = {};
  bool steady = true;  ///< False if `done` grows in steps that are too rare for a rate.
};

/// The values that Progress measures itself.
struct Timing {
  std::chrono::milliseconds elapsed{0};
  double rate = 0;  ///< Units per second. 0 if unknown.
};

/// A bar if the total is known, and otherwise a spinner with the count. It is narrower than `columns`.
std::string format_activity(const Activity& activity, const Timing& timing, const Terminal& terminal,
                            std::size_t columns);

/// Shows long work on standard error, if that is a terminal, and erases its line at the end. On SIGINT it erases the
/// line, prints `on_interrupt`, and lets the signal end the process.
///
/// Only the first of several that exist at once has any effect, so a command's progress replaces that of its requests.
///
/// Threads: any. It draws from a thread of its own, so the work may block.
class Progress {
 public:
  Progress(Terminal terminal, std::string title, std::string on_interrupt);
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;
  ~Progress();

  void update(Activity activity);
  /// Prints a line for a log file: only if standard error is not a terminal.
  void log(const std::string& line) const;

 private:
  using Clock = std::chrono::steady_clock;
  struct Sample {
    Clock::time_point time;
    std::uint64_t done = 0;
  };

  void run();
  void draw(Clock::time_point now);
  void erase();
  void end_if_interrupted();

  const Terminal terminal_;
  const std::string on_interrupt_;
  const Clock::time_point started_ = Clock::now();
  bool handles_interrupt_ = false;
  std::mutex mutex_;  // Guards the members below.
  SteadyCondition wake_;
  Activity activity_;
  std::deque<Sample> samples_;
  Clock::time_point next_draw_;
  bool drawn_ = false;
  bool ended_ = false;
  std::thread painter_;
};

}  // namespace firn::cli
