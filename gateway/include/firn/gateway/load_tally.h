#pragma once

#include <atomic>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

namespace firn::gateway {

/// Counts this node's recent requests by key, bucket and operation, for `firn top`. It counts only while somebody reads
/// it, so that requests pay nothing otherwise.
///
/// Threads: any. Memory: two windows of kSourcesMax rows.
class LoadTally {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds kWindow{5};
  static constexpr std::chrono::seconds kWatchTimeout{30};
  /// Further sources of a window are counted together as `Source{}`. A heavy one is almost certainly among the first.
  static constexpr std::size_t kSourcesMax = 1'000;

  struct Source {
    std::string user, access_key, bucket, operation;
    friend auto operator<=>(const Source&, const Source&) = default;
  };
  struct Counts {
    std::uint64_t requests = 0;
    std::uint64_t delayed = 0, rejected = 0;  ///< By a limit. A rejected request was delayed first.
    std::uint64_t received_bytes = 0, sent_bytes = 0;
    Counts& operator+=(const Counts& other);
  };
  using Rows = std::map<Source, Counts>;
  struct Reading {
    Time::duration duration{};  ///< Zero for the reading that starts the count. Later between one and two windows.
    Rows rows;
  };

  bool is_watched() const { return watched_.load(std::memory_order_relaxed); }
  void add(Source source, const Counts& counts, Time now);
  Reading read(Time now);

 private:
  void advance(Time now);

  std::atomic<bool> watched_ = false;
  std::mutex mutex_;  // Guards all that follow.
  Time read_, previous_start_, current_start_;
  Rows previous_, current_;
};

/// The process's instance.
LoadTally& load_tally();

}  // namespace firn::gateway
