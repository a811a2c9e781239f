#include "firn/node/resources/cgroup_limits.h"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "firn/base/numbers.h"

namespace firn::server {
namespace {

namespace fs = std::filesystem;

/// A line of /proc/self/cgroup. `controllers` is empty for v2.
struct Membership {
  std::string controllers;
  fs::path group;
};

/// A cgroup file system in /proc/self/mountinfo.
struct Mount {
  fs::path group;  ///< The group that appears at the mount point. In a container it is not the top one.
  fs::path point;
  bool v2 = false;
  std::string options;
};

/// mountinfo writes a space as \040.
std::string unescape(const std::string& text) {
  constexpr std::size_t kDigits = 3;
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned code = 0;
    const char* const digits = text.data() + i + 1;
    const bool escaped = text[i] == '\\' && i + kDigits < text.size() &&
                         std::from_chars(digits, digits + kDigits, code, 8).ptr == digits + kDigits;
    plain += escaped ? static_cast<char>(code) : text[i];
    if (escaped) i += kDigits;
  }
  return plain;
}

std::vector<Membership> read_memberships(const fs::path& path) {
  std::vector<Membership> all;
  std::ifstream file(path);
  for (std::string id, controllers, group;
       std::getline(file, id, ':') && std::getline(file, controllers, ':') && std::getline(file, group);) {
    all.push_back({controllers, group});
  }
  return all;
}

std::vector<Mount> read_mounts(const fs::path& path) {
  std::vector<Mount> all;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields(line);
    std::string skipped, group, point, type, options;
    fields >> skipped >> skipped >> skipped >> group >> point;
    while (fields >> skipped && skipped != "-") {
    }
    fields >> type >> skipped >> options;
    if (type == "cgroup" || type == "cgroup2")
      all.push_back({unescape(group), unescape(point), type == "cgroup2", options});
  }
  return all;
}

bool shows(const Mount& mount, const Membership& member) {
  if (mount.v2 || member.controllers.empty()) return mount.v2 && member.controllers.empty();
  const std::string controller = member.controllers.substr(0, member.controllers.find(','));
  return ("," + mount.options + ",").find("," + controller + ",") != std::string::npos;
}

/// Nothing for "max" and "-1", which mean no limit.
std::optional<std::uint64_t> next_number(std::istream& in) {
  std::string word;
  in >> word;
  return parse_number(word);
}

std::optional<std::uint64_t> number_in_file(const fs::path& path) {
  std::ifstream file(path);
  return next_number(file);
}

void lower(std::uint64_t& limit, std::optional<std::uint64_t> to) { limit = std::min(limit, to.value_or(kUnlimited)); }

std::optional<std::uint64_t> cpus_of(std::optional<std::uint64_t> quota, std::optional<std::uint64_t> period) {
  if (!quota || !period || *period == 0) return std::nullopt;
  return std::max<std::uint64_t>(1, *quota / *period + (*quota % *period != 0 ? 1 : 0));
}

void read_group(const fs::path& group, CgroupLimits& limits) {
  for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    lower(limits.memory_bytes, number_in_file(group / name));
  }
  // v1 also reports the limit of ancestors that a container cannot see.
  std::ifstream statistics(group / "memory.stat");
  for (std::string name; statistics >> name;) {
    const auto value = next_number(statistics);
    if (name == "hierarchical_memory_limit") lower(limits.memory_bytes, value);
  }

  std::ifstream cpu_max(group / "cpu.max");
  const auto quota = next_number(cpu_max);
  lower(limits.cpus, cpus_of(quota, next_number(cpu_max)));
  lower(limits.cpus, cpus_of(number_in_file(group / "cpu.cfs_quota_us"), number_in_file(group / "cpu.cfs_period_us")));

  if (const auto tasks = number_in_file(group / "pids.max")) {
    lower(limits.free_tasks, *tasks - std::min(*tasks, number_in_file(group / "pids.current").value_or(0)));
  }
}

}  // namespace

CgroupLimits read_cgroup_limits(const fs::path& root) {
  CgroupLimits limits;
  const auto mounts = read_mounts(root / "proc/self/mountinfo");
  for (const Membership& member : read_memberships(root / "proc/self/cgroup")) {
    for (const Mount& mount : mounts) {
      const fs::path below = member.group.lexically_relative(mount.group);
      if (!shows(mount, member) || below.empty() || *below.begin() == "..") continue;
      fs::path group = root / mount.point.relative_path();
      read_group(group, limits);
      for (const fs::path& name : below) read_group(group /= name, limits);
    }
  }
  return limits;
}

}  // namespace firn::server
