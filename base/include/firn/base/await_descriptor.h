#pragma once

#include <chrono>
#include <thread>

namespace firn {

/// Retries an open while the process or machine is out of file descriptors, which is transient and not a drive fault.
/// `lacks` attempts the open and returns whether it failed for that reason. For callers that treat any error as fatal.
/// Blocks for at most a minute.
template <class Open>
void await_descriptor(Open lacks) {
  constexpr std::chrono::milliseconds kPause{10};
  constexpr std::chrono::minutes kPatience{1};
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (lacks() && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(kPause);
}

}  // namespace firn
