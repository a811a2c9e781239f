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

/// The timeout of one drive call: longer than a healthy drive takes, and shorter than clients wait. It is counted in
/// steps, so that a process that was suspended does not blame its drives.
inline constexpr std::chrono::milliseconds kDrivePatience{20'000};
inline constexpr unsigned kPatienceSteps = 20;

/// Makes a call that may never return, on a thread that is kept for such calls. There is always one more,
/// but where the machine makes none: then it waits for one of them.
void run_on_spare_thread(std::function<void()> call);
/// Tries again to start a thread for calls that wait because the process had reached its task limit.
void retry_spare_thread();
/// Whether the caller is on a spare thread, where a call may safely hang.
bool on_spare_thread();
/// Records that a call on a spare thread was abandoned. It may still be running when the process exits.
void give_up_on_call();

/// All drives may stall together. The per-drive timeout starts when the stall ends or has lasted `patience`.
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
