#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>

#include "firn/base/errc.h"

namespace firn::gateway {

/// Whether a failure may be a guess at a key, a secret or a token.
inline bool is_failed_sign_in(Errc code) {
  return code == Errc::invalid_access_key_id || code == Errc::signature_does_not_match || code == Errc::invalid_token ||
         code == Errc::unauthenticated || code == Errc::invalid_identity_token;
}

/// A token bucket of failed sign-ins for each source address. It is consulted only after a sign-in has failed, so it
/// cannot lock anybody out. Addresses that share a slot share its budget.
///
/// Threads: any io thread. Memory: 32 KiB.
class FailedSignIns {
 public:
  /// Large enough that a misconfigured engine sees the real error in its first tasks.
  static constexpr std::int64_t kBurst = 1000;
  static constexpr std::chrono::milliseconds kRefill{20};

  /// Counts one failure. True if the address has used up its budget.
  bool is_flood(std::string_view address, std::chrono::steady_clock::time_point now) {
    std::atomic<std::int64_t>& full_at_ms = slots_[std::hash<std::string_view>{}(address) % slots_.size()];
    const std::int64_t now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count();
    std::int64_t seen = full_at_ms.load(std::memory_order_relaxed);
    for (;;) {
      const std::int64_t next = std::max(seen, now_ms) + kRefill.count();
      if (next - now_ms > kBurst * kRefill.count()) return true;
      if (full_at_ms.compare_exchange_weak(seen, next, std::memory_order_relaxed)) return false;
    }
  }

 private:
  std::array<std::atomic<std::int64_t>, 4096> slots_{};
};

}  // namespace firn::gateway
