#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "disk/thread_loop.h"
#include "disk/uring_loop.h"
#include "firn/volume/disk.h"

namespace firn::volume {

/// Each io thread's path to the drives: always the thread pool, and a ring where the kernel provided one.
class IoLoops {
 public:
  /// Sets up all rings now, so that no request finds out that the kernel has none to give. See make_disk.
  static Result<std::unique_ptr<IoLoops>> make(Runtime& runtime, const DiskOptions& options);

  /// The calling io thread's; null if it has none.
  UringLoop* ring() const { return here().ring.get(); }
  ThreadLoop& threads() const { return *here().threads; }
  /// See Disk::backend.
  std::string_view backend() const;

 private:
  struct Loops {
    std::unique_ptr<UringLoop> ring;
    std::unique_ptr<ThreadLoop> threads;
  };
  const Loops& here() const {
    const std::size_t thread = Runtime::current();
    FIRN_ASSERT(thread < loops_.size());
    return loops_[thread];
  }
  /// Stops at the first failure.
  Result<> open_rings(Runtime& runtime, std::chrono::milliseconds timeout);

  std::vector<Loops> loops_;
  std::size_t rings_ = 0;
};

}  // namespace firn::volume
