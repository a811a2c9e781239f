#include "idle_cores.h"

#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <fstream>
#include <limits>
#include <string>

#include "firn/base/numbers.h"

namespace firn::iceberg {

std::chrono::milliseconds sum_available_time(std::istream& stat, const cpu_set_t& cores) {
  std::int64_t ticks = 0, user = 0, nice = 0, system = 0, idle = 0;
  // Time in iowait does not count: more jobs would compete for the drives.
  for (std::string name; stat >> name >> user >> nice >> system >> idle && name.starts_with("cpu");) {
    const auto core = parse_number(std::string_view(name).substr(3));
    if (core && *core < CPU_SETSIZE && CPU_ISSET(*core, &cores)) ticks += nice + idle;
    stat.ignore(std::numeric_limits<std::streamsize>::max(), '\n');
  }
  return std::chrono::milliseconds(ticks * 1000 / ::sysconf(_SC_CLK_TCK));
}

CpuSample read_cpu_sample(std::chrono::steady_clock::time_point now) {
  cpu_set_t cores;
  if (::sched_getaffinity(::getpid(), sizeof cores, &cores) != 0) CPU_ZERO(&cores);
  std::ifstream stat("/proc/stat");
  timespec own{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &own);
  return {now, sum_available_time(stat, cores),
          std::chrono::seconds(own.tv_sec) + std::chrono::nanoseconds(own.tv_nsec)};
}

std::uint32_t idle_percent(const CpuSample& before, const CpuSample& after, std::uint32_t cores) {
  const std::chrono::duration<double> period = after.time - before.time;
  // Under a CPU quota, the machine has idle cores that this process cannot use.
  const double idle =
      std::min((after.available - before.available) / period, cores - (after.server - before.server) / period);
  return static_cast<std::uint32_t>(100 * std::max(idle - cores / 4.0, 0.0));
}

}  // namespace firn::iceberg
