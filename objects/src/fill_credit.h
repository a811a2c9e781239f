#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace firn::objects {

/// The bytes that the body cache may fill without costing more CPU time than it has saved, plus a twentieth of the
/// cost of its misses. docs/internals/decisions/0067 has the measurements.
///
/// Threads: any. Readers that decide at the same time may overdraw it, and later ones repay that.
class FillCredit {
 public:
  /// The bytes whose fill costs as much as one hit saves.
  static constexpr std::int64_t kOfHit = 48 << 10;
  static constexpr std::int64_t kOfMiss = 4 << 10;
  static constexpr std::int64_t kAtStart = 1 << 20;

  explicit FillCredit(std::uint64_t cache_bytes) : most_(std::max(kAtStart, static_cast<std::int64_t>(cache_bytes))) {}

  std::uint64_t bytes() const { return static_cast<std::uint64_t>(std::max<std::int64_t>(load(), 0)); }
  /// At the limit it writes nothing, so a warm cache's threads share no cache line here.
  void earn(std::int64_t bytes) {
    if (load() < most_) credit_.fetch_add(bytes, std::memory_order_relaxed);
  }
  void spend(std::uint64_t bytes) { credit_.fetch_sub(static_cast<std::int64_t>(bytes), std::memory_order_relaxed); }

  /// Whether the repeated reads of a block would already have paid for it. It then needs no credit.
  static bool has_paid(std::uint64_t earlier_reads, std::uint64_t block_bytes) {
    return earlier_reads > 0 && (earlier_reads - 1) * kOfHit >= block_bytes;
  }

 private:
  std::int64_t load() const { return credit_.load(std::memory_order_relaxed); }

  const std::int64_t most_;
  std::atomic<std::int64_t> credit_ = kAtStart;
};

}  // namespace firn::objects
