#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <span>

/// Predicts the duration of the run with --final from the times that an earlier run has measured.
namespace firn::importing {

using Elapsed = std::chrono::steady_clock::duration;

/// The time that one bucket needs in a run that copies nothing.
struct BucketCost {
  Elapsed listings{};  ///< With the settings.
  Elapsed refresh{};   ///< If its versions were refreshed one at a time.
  bool refresh_measured = true;
};

/// Threads: `note_refresh` from any, all else from the bucket's.
class BucketTiming {
 public:
  void note_refresh(Elapsed elapsed) {
    refresh_ticks_ += elapsed.count();
    ++refreshes_;
  }
  BucketCost cost(std::uint64_t versions, bool object_lock) const;

  Elapsed request{};  ///< One small request.
  Elapsed settings{}, comparison{};

 private:
  std::atomic<Elapsed::rep> refresh_ticks_ = 0, refreshes_ = 0;
};

struct Concurrency {
  std::int64_t buckets = 1, keys = 1;
};

struct FinalRunEstimate {
  Elapsed plain{}, with_refresh{};
  bool refresh_measured = true;  ///< Otherwise `with_refresh` assumes a source that does not slow down under load.
};

FinalRunEstimate estimate_final_run(Elapsed planning, std::span<const BucketCost> buckets, Concurrency concurrency);

}  // namespace firn::importing
