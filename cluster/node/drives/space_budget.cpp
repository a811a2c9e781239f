#include "firn/node/drives/space_budget.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <bit>
#include <map>
#include <system_error>

#include "firn/base/spare_threads.h"

namespace firn::server {
namespace {

constexpr std::uint64_t kMebibyte = 1 << 20;
constexpr std::uint64_t kLogFileBytesMin = kMebibyte;
/// The state is flushed when the log has more files than this in use.
constexpr std::uint64_t kLogFilesKept = 3;
/// A copy's part of the file system's reserve, in log files. The log takes up to five and the copy's own reserve four
/// more. The rest is left for the state and the indexes.
constexpr std::uint64_t kLogFilesPerCopy = 16;
/// The reserves of all copies take at most this fraction of a file system.
constexpr std::uint64_t kMetadataReserveShare = 8;

struct Measured {
  dev_t device = 0;
  std::filesystem::space_info space{};
};

/// A directory that does not exist yet will be on the file system of its nearest ancestor.
Result<Measured> measure(const std::filesystem::path& directory) {
  std::error_code failed;
  std::filesystem::path path = std::filesystem::absolute(directory, failed);
  struct stat status{};
  while (::stat(path.c_str(), &status) != 0 && path.has_relative_path()) path = path.parent_path();
  const auto space = std::filesystem::space(path, failed);
  if (failed || space.capacity == 0) return error(Errc::io_error, "cannot measure " + directory.string());
  return Measured{.device = status.st_dev, .space = space};
}

}  // namespace

std::vector<FileSystem> file_systems_of(const DrivePlan& plan) {
  // Directories under different project quotas have one device, but each has its own size.
  std::map<std::pair<dev_t, std::uint64_t>, FileSystem> found;
  for (const DrivePlan::Place& place : plan.places) {
    if (place.action == DrivePlan::Action::without) continue;
    const auto measured = call_drive<Measured>(place.path.string(), [path = place.path] { return measure(path); });
    if (!measured) continue;  // Formatting or opening the drive reports the error.
    FileSystem& each = found[{measured->device, measured->space.capacity}];
    each.directories.push_back(place.path);
    each.use = {.total_bytes = measured->space.capacity,
                .free_bytes = measured->space.available,
                .drives = each.directories.size()};
  }
  std::vector<FileSystem> all;
  all.reserve(found.size());
  for (auto& [key, each] : found) all.push_back(std::move(each));
  return all;
}

Result<> check_free_space(const std::vector<FileSystem>& file_systems) {
  for (const auto& [use, directories] : file_systems) {
    const std::uint64_t needed = volume::free_bytes_needed(use);
    if (use.free_bytes >= needed) continue;
    return client_error(
        Errc::insufficient_storage,
        fmt::format("not enough disk space for a new store: the file system of {} has {} MiB free and needs {} MiB "
                    "for {} {}, including a reserve of {} MiB. Free some space or use a larger volume",
                    directories.front().string(), use.free_bytes / kMebibyte, needed / kMebibyte, use.drives,
                    use.drives == 1 ? "drive" : "drives", volume::reserve_bytes_for(use.total_bytes) / kMebibyte));
  }
  return {};
}

std::uint64_t segment_bytes_on(const std::vector<FileSystem>& file_systems, const std::filesystem::path& directory) {
  for (const auto& [use, directories] : file_systems) {
    if (std::ranges::find(directories, directory) != directories.end()) return volume::segment_bytes_for(use);
  }
  return 0;
}

void fit_metadata(const std::vector<FileSystem>& file_systems, metadata::Node::Options& options) {
  for (const auto& [use, directories] : file_systems) {
    const std::uint64_t copies = std::min<std::uint64_t>(use.drives, options.losses + 1U);
    const std::uint64_t file_bytes = volume::reserve_bytes_for(use.total_bytes) / copies / kLogFilesPerCopy;
    options.log_file_bytes = std::min(options.log_file_bytes, std::max(std::bit_floor(file_bytes), kLogFileBytesMin));
    const std::uint64_t reserve_bytes = use.total_bytes / kMetadataReserveShare / copies / kMebibyte * kMebibyte;
    options.reserve_bytes = std::min(options.reserve_bytes, std::max(reserve_bytes, kMebibyte));
  }
  options.log_kept_bytes_max = std::min(options.log_kept_bytes_max, kLogFilesKept * options.log_file_bytes);
}

}  // namespace firn::server
