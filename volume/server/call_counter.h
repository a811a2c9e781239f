#pragma once

#include <atomic>
#include <cstdint>

#include "firn/volume/drive.h"

namespace firn::volume {

/// Counts the calls that begin and end.
///
/// Threads: any.
class CallCounter {
 public:
  /// One call, for as long as it lives.
  class Call {
   public:
    explicit Call(CallCounter& counter) : counter_(counter) { ++counter_.begun_; }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    ~Call() { ++counter_.ended_; }

   private:
    CallCounter& counter_;
  };

  CallCount read() const { return {.begun = begun_, .ended = ended_}; }

 private:
  std::atomic<std::uint64_t> begun_{0}, ended_{0};
};

}  // namespace firn::volume
