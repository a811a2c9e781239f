#include "drives/mount_points.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <system_error>

namespace firn::server {
namespace {

namespace fs = std::filesystem;

/// On the machine's own disk. A container has another root, but these files are mounted there from the machine.
constexpr std::array kOfTheMachine{"/", "/etc/hosts", "/etc/hostname"};

std::optional<dev_t> device_of(const fs::path& path) {
  struct stat status{};
  return stat(path.c_str(), &status) == 0 ? std::optional(status.st_dev) : std::nullopt;
}

fs::path resolved(const fs::path& path) {
  std::error_code failure;
  auto real = fs::canonical(path, failure);
  return failure ? path : real;
}

/// The deepest directory that contains all drives and empty directories.
fs::path common_ancestor(const std::vector<FoundDirectory>& found) {
  std::optional<fs::path> common;
  for (const auto& directory : found) {
    if (!is_drive(directory) && !is_empty(directory)) continue;
    const auto parent = resolved(directory.path).parent_path();
    if (!common) common = parent;
    while (std::mismatch(common->begin(), common->end(), parent.begin(), parent.end()).first != common->end()) {
      common = common->has_relative_path() ? common->parent_path() : fs::path();
    }
  }
  return common.value_or("/");
}

/// The directory is on a file system that is mounted below `ancestor` and is not the machine's. In a container each
/// drive is a mount, even one whose disk is missing: that one is a directory of the machine's own file system.
bool has_own_file_system(const fs::path& path, const fs::path& ancestor) {
  const auto own = device_of(path);
  return own && own != device_of(ancestor) &&
         std::ranges::none_of(kOfTheMachine, [&own](const char* file) { return device_of(file) == own; });
}

bool is_mount_point(const fs::path& path) { return device_of(path) != device_of(resolved(path).parent_path()); }

std::ptrdiff_t depth_of(const fs::path& path) { return std::ranges::distance(resolved(path)); }

}  // namespace

void mark_unmounted(std::vector<FoundDirectory>& found) {
  const auto ancestor = common_ancestor(found);
  bool all_mount_points = true;
  std::set<std::ptrdiff_t> depths;
  for (const auto& directory : found) {
    if (!is_drive(directory)) continue;
    if (!has_own_file_system(directory.path, ancestor)) return;
    all_mount_points = all_mount_points && is_mount_point(directory.path);
    depths.insert(depth_of(directory.path));
  }
  for (auto& directory : found) {
    if (depths.empty() || !is_empty(directory)) continue;
    const bool mounted = has_own_file_system(directory.path, ancestor);
    // Where the drives are subdirectories of their mounts, a directory at another depth is no missing disk of theirs.
    directory.unmounted = all_mount_points ? !mounted || !is_mount_point(directory.path)
                                           : !mounted && depths.contains(depth_of(directory.path));
  }
}

}  // namespace firn::server
