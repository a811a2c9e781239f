#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace firn {

/// Detects a change to a file without reading it, by inode and change time. This includes a file renamed into place and
/// a retargeted link. A missing file has a distinct value.
struct FileVersion {
  std::uint64_t inode = 0;
  std::int64_t changed_ns = 0;
  bool operator==(const FileVersion&) const = default;
};
/// One stat call each.
std::vector<FileVersion> file_versions(const std::vector<std::string>& paths);

}  // namespace firn
