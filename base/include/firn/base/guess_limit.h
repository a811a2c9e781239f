#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "firn/base/aead.h"
#include "firn/base/digest.h"

namespace firn {

/// A token bucket of failed attempts for each name. It is checked before the secret is compared, so it slows down
/// guessing. Names that share a slot share its budget, but a client cannot choose the slot.
///
/// Threads: one. Memory: 32 KiB.
class GuessLimit {
 public:
  using Time = std::chrono::steady_clock::time_point;

  GuessLimit(int burst, std::chrono::milliseconds refill) : burst_(burst), refill_(refill) {}

  bool allows(std::string_view name, Time now) { return full_at(name) <= now + refill_ * (burst_ - 1); }
  void count_failure(std::string_view name, Time now) {
    Time& slot = full_at(name);
    slot = std::max(slot, now) + refill_;
  }

 private:
  Time& full_at(std::string_view name) {
    std::uint32_t hash = 0;
    std::memcpy(&hash, hmac_sha256(salt_, name).data(), sizeof hash);
    return slots_[hash % slots_.size()];
  }

  const int burst_;
  const std::chrono::milliseconds refill_;
  const std::string salt_ = aead_key();
  std::array<Time, 4096> slots_{};
};

}  // namespace firn
