#pragma once

#include <cstdint>
#include <filesystem>
#include <limits>

namespace firn::server {

inline constexpr std::uint64_t kUnlimited = std::numeric_limits<std::uint64_t>::max();

/// The tightest limits of this process's control groups and their ancestors.
struct CgroupLimits {
  std::uint64_t memory_bytes = kUnlimited;
  std::uint64_t cpus = kUnlimited;        ///< The CPU quota, rounded up.
  std::uint64_t free_tasks = kUnlimited;  ///< pids.max less the tasks that the group has already.
};

/// Reads cgroup v1 and v2, also side by side. A file that is missing or unreadable sets no limit. Tests pass a `root`
/// that holds their own proc/ and sys/.
CgroupLimits read_cgroup_limits(const std::filesystem::path& root = "/");

}  // namespace firn::server
