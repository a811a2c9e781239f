#include "deletes/references.h"

#include <functional>
#include <set>
#include <string>

#include "deletes/delete_files.h"

namespace firn::iceberg::worker {
namespace {

constexpr std::size_t kPathsPerFileMax = 10'000;
constexpr std::size_t kPathsMax = 200'000;
constexpr std::size_t kPathBytesMax = 64 << 20;

}  // namespace

arrow::Result<References> list_references(const ReferencesTask& task, Host& host) {
  References references;
  std::size_t total_paths = 0, total_bytes = 0;
  for (const DataFile& file : task.deletes) {
    if (file.referenced_data_file) {
      // The vectors of one Puffin file share its path.
      references.data_paths[file.path].push_back(*file.referenced_data_file);
      continue;
    }
    std::set<std::string, std::less<>> paths;
    std::size_t bytes = 0;
    const auto fits = [&] {
      return paths.size() <= kPathsPerFileMax && total_paths + paths.size() <= kPathsMax &&
             total_bytes + bytes <= kPathBytesMax;
    };
    ARROW_RETURN_NOT_OK(scan_position_deletes(file, host, [&](std::string_view path, std::int64_t) {
      if (!paths.empty() && *paths.rbegin() == path) return true;  // The usual case: files are sorted by path.
      if (paths.emplace(path).second) bytes += path.size();
      return fits();
    }));
    if (!fits()) continue;
    total_paths += paths.size();
    total_bytes += bytes;
    references.data_paths[file.path].assign(paths.begin(), paths.end());
  }
  return references;
}

}  // namespace firn::iceberg::worker
