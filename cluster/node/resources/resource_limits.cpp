#include "firn/node/resources/resource_limits.h"

#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <string_view>
#include <thread>

#include "firn/node/resources/open_files.h"

namespace firn::server {
namespace {

namespace fs = std::filesystem;

/// glibc reserves address space for a malloc arena in steps of 64 MiB, and twice that while it aligns one.
constexpr std::uint64_t kMallocReserveBytes = 128ULL << 20;

/// The first number after `name` in a /proc/PID/status.
std::uint64_t status_field(const fs::path& process, std::string_view name, std::uint64_t fallback = 0) {
  std::ifstream file(process / "status");
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with(name)) return std::strtoull(line.c_str() + name.size(), nullptr, 10);
  }
  return fallback;
}

std::uint64_t soft_limit(int resource) {
  rlimit limit{};
  return ::getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY ? kUnlimited : limit.rlim_cur;
}

std::uint64_t left_of(std::uint64_t limit, std::uint64_t used) {
  return limit == kUnlimited ? kUnlimited : limit - std::min(limit, used);
}

/// RLIMIT_NPROC counts the threads of all processes of the user. Those in other PID namespaces are not visible.
std::uint64_t free_tasks_of_user() {
  const std::uint64_t limit = soft_limit(RLIMIT_NPROC);
  if (limit == kUnlimited) return kUnlimited;
  // Root is exempt, except in a user namespace, and its kernel threads must not count.
  if (::getuid() == 0) return left_of(limit, status_field("/proc/self", "Threads:"));
  std::uint64_t used = 0;
  std::error_code failed;
  for (fs::directory_iterator entry("/proc", failed), end; !failed && entry != end; entry.increment(failed)) {
    const bool is_process = entry->path().filename().string().find_first_not_of("0123456789") == std::string::npos;
    if (is_process && status_field(entry->path(), "Uid:", kUnlimited) == ::getuid()) {
      used += status_field(entry->path(), "Threads:");
    }
  }
  return left_of(limit, used);
}

std::uint64_t usable_cpus() {
  cpu_set_t usable;
  CPU_ZERO(&usable);
  if (::sched_getaffinity(0, sizeof usable, &usable) != 0) return std::max(1U, std::thread::hardware_concurrency());
  return static_cast<std::uint64_t>(std::max(1, CPU_COUNT(&usable)));
}

std::uint64_t machine_memory_bytes() {
  const long pages = ::sysconf(_SC_PHYS_PAGES);
  return pages > 0 ? static_cast<std::uint64_t>(pages) * static_cast<std::uint64_t>(::getpagesize()) : kUnlimited;
}

}  // namespace

ResourceLimits read_resource_limits() {
  const CgroupLimits cgroup = read_cgroup_limits();
  const std::uint64_t data = left_of(soft_limit(RLIMIT_DATA), status_field("/proc/self", "VmData:") << 10);
  const std::uint64_t addresses =
      left_of(soft_limit(RLIMIT_AS), (status_field("/proc/self", "VmSize:") << 10) + kMallocReserveBytes);
  return {.memory_bytes = std::min(cgroup.memory_bytes, machine_memory_bytes()),
          .mappable_bytes = std::min(data, addresses),
          .cpus = std::min(cgroup.cpus, usable_cpus()),
          .free_tasks = std::min(cgroup.free_tasks, free_tasks_of_user()),
          .open_files = open_files_limit()};
}

void set_thread_stack_bytes(std::uint64_t bytes) {
  pthread_attr_t attributes;
  if (::pthread_getattr_default_np(&attributes) != 0) return;
  if (::pthread_attr_setstacksize(&attributes, bytes) == 0) ::pthread_setattr_default_np(&attributes);
  ::pthread_attr_destroy(&attributes);
}

}  // namespace firn::server
