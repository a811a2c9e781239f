#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/result.h"

namespace firn {

/// How long a drive may take over one call: longer than any that is well does, shorter than clients wait. Counted in so
/// many steps, so that a process that was stopped for a while does not blame its drives.
inline constexpr std::chrono::milliseconds kDrivePatience{20'000};
inline constexpr unsigned kPatienceSteps = 20;

/// Makes a call that may never return, on a thread that is kept for such calls. There is always one more,
/// but where the machine makes none: then it waits for one of them.
void run_on_spare_thread(std::function<void()> call);
/// Tries again to start a thread for calls that wait because the process had reached its task limit.
void retry_spare_thread();
/// Whether this thread is one of them. Nobody need fear for it.
bool on_spare_thread();
/// Nobody waits any more for a call on such a thread: it may still be under way when the process ends.
void give_up_on_call();

/// All drives may hang for a while. Patience with single ones begins when that is over, or has taken too long.
struct Stall {
  std::chrono::seconds patience{0};
  std::function<bool(const std::vector<bool>& returned)> is_over;  ///< Looked at once a second.
};

/// Makes calls to drives at once, and waits for them. Which have returned: the others go on alone for as long as their
/// drives let them, so a call must own all that it touches.
std::vector<bool> call_drives(std::vector<std::function<void()>> calls,
                              std::chrono::milliseconds patience = kDrivePatience, const Stall& stall = {});

/// Makes one call to a drive, and waits for it. Errc::io_error when it does not return.
template <class T>
Result<T> call_drive(const std::string& name, std::function<Result<T>()> call) {
  if (on_spare_thread()) return call();
  const auto result = std::make_shared<std::optional<Result<T>>>();
  const auto returned = call_drives({[result, call = std::move(call)] { result->emplace(call()); }});
  if (!returned.front()) return error(Errc::io_error, name + ": the drive does not answer");
  return std::move(**result);
}

}  // namespace firn
