#include "disk/io_loops.h"

#include <sys/resource.h>

#include <fstream>
#include <string>

#include "firn/base/log.h"
#include "firn/base/wait_on.h"

namespace firn::volume {
namespace {

/// A ring belongs to the thread that makes it.
Task<> open_ring(boost::asio::io_context& context, std::chrono::milliseconds timeout, unsigned entries,
                 std::unique_ptr<UringLoop>& ring) {
  CO_TRY_LET(ring, UringLoop::make(context, timeout, entries));
  co_return Unit{};
}

std::uint64_t locked_memory_limit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_MEMLOCK, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

/// Adds the kernel's switch if it is set: 1 limits io_uring to a group, 2 disables it. Older kernels have none.
std::string explain(const Error& failure) {
  std::string disabled;
  std::ifstream("/proc/sys/kernel/io_uring_disabled") >> disabled;
  if (disabled.empty() || disabled == "0") return failure.detail;
  return failure.detail + "; kernel.io_uring_disabled is " + disabled;
}

}  // namespace

Result<std::unique_ptr<IoLoops>> IoLoops::make(Runtime& runtime, const DiskOptions& options) {
  auto made = std::make_unique<IoLoops>();
  made->loops_.resize(runtime.io_threads());
  for (std::size_t i = 0; i < runtime.io_threads(); ++i) {
    made->loops_[i].threads = std::make_unique<ThreadLoop>(runtime.io(i), options.timeout, options.drive_threads_max);
  }
  if (options.backend == IoBackend::threads) return made;
  const auto opened = made->open_rings(runtime, options.timeout);
  if (opened) return made;
  const std::string why = explain(opened.error());
  if (made->rings_ > 0) {
    log::warn(
        "{} of {} io threads use a thread pool for disk I/O instead of io_uring ({}): raise the limit of locked "
        "memory (ulimit -l) or lower --io-threads",
        runtime.io_threads() - made->rings_, runtime.io_threads(), why);
  } else if (options.backend == IoBackend::io_uring) {
    return error(Errc::io_error, "io_uring is unavailable (" + why +
                                     "): allow it in the seccomp profile (deploy/seccomp/firn.json does) and set "
                                     "kernel.io_uring_disabled to 0, or start with --io-backend auto");
  } else {
    log::info("io_uring is unavailable ({}): using a thread pool for disk I/O", why);
  }
  return made;
}

Result<> IoLoops::open_rings(Runtime& runtime, std::chrono::milliseconds timeout) {
  const unsigned entries = UringLoop::entries_within(locked_memory_limit(), loops_.size());
  for (; rings_ < loops_.size(); ++rings_) {
    boost::asio::io_context& context = runtime.io(rings_);
    if (auto opened = wait_on(context, open_ring(context, timeout, entries, loops_[rings_].ring)); !opened)
      return opened;
  }
  return {};
}

std::string_view IoLoops::backend() const {
  if (rings_ == 0) return "threads";
  return rings_ == loops_.size() ? "io_uring" : "mixed";
}

}  // namespace firn::volume
