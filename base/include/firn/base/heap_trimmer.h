#pragma once

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>

namespace firn {

/// Returns the free pages inside glibc's heaps to the system. By itself glibc returns only the end of a heap. Cache
/// entries that stay between short-lived large blocks would otherwise make the process grow for months.
///
/// Threads: one, which may block. A trim locks each arena in turn, so it waits for some growth.
class HeapTrimmer {
 public:
  /// Returns whether it trimmed.
  bool trim_if_grown() {
    constexpr std::uint64_t kGrowthBytesMin = 32 << 20;
    const std::uint64_t bytes = anonymous_bytes();
    if (bytes < trimmed_bytes_ + std::max(kGrowthBytesMin, trimmed_bytes_ / 16)) {
      trimmed_bytes_ = std::min(trimmed_bytes_, bytes);
      return false;
    }
    malloc_trim(0);
    trimmed_bytes_ = anonymous_bytes();
    return true;
  }

  /// The resident memory without files and shared memory. 0 if it is unknown.
  static std::uint64_t anonymous_bytes() {
    std::uint64_t virtual_pages = 0, resident_pages = 0, shared_pages = 0;
    if (!(std::ifstream("/proc/self/statm") >> virtual_pages >> resident_pages >> shared_pages)) return 0;
    return (resident_pages - shared_pages) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  }

 private:
  std::uint64_t trimmed_bytes_ = anonymous_bytes();  // The lowest since the last trim.
};

}  // namespace firn
