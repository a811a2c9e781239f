#pragma once

#include <sched.h>

#include <chrono>
#include <cstdint>
#include <istream>

namespace firn::iceberg {

/// Cumulative CPU times at one moment.
struct CpuSample {
  std::chrono::steady_clock::time_point time;
  /// The time that the cores of this process were idle, or ran at a low priority as the workers do.
  std::chrono::milliseconds available{0};
  std::chrono::nanoseconds server{0};  ///< Used by this process, without its workers.
};

/// `available` is zero if /proc/stat cannot be read.
CpuSample read_cpu_sample(std::chrono::steady_clock::time_point now);
/// CpuSample::available from the text of /proc/stat.
std::chrono::milliseconds sum_available_time(std::istream& stat, const cpu_set_t& cores);

/// The CPU that table jobs could have used between two samples, in percent of one core. `cores` is the process's limit.
/// A quarter of them stays free, so that new requests find a core before the next sample.
std::uint32_t idle_percent(const CpuSample& before, const CpuSample& after, std::uint32_t cores);

}  // namespace firn::iceberg
