#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace firn::gateway {

/// Turns keys into paths that are safe to extract on Linux, macOS and Windows. No path leaves the folder, and no two
/// keys get paths that are equal, apart from ASCII case, or of which one is a file above the other.
///
/// Memory: the names in the folders above the latest key.
class EntryNames {
 public:
  /// `key` is UTF-8. Call it in ascending order of keys. `is_folder`: the key ends with '/', and stands
  /// only for that folder. The result then ends with '/' too.
  std::string name_of(std::string_view key, bool is_folder);

 private:
  struct Folder {
    std::string segment;  ///< As in the keys.
    std::string name;     ///< As in the archive.
    /// The names in the folder, in lower case, each with the last number that was added to it.
    std::map<std::string, std::size_t> taken = {};
  };

  /// A free name in the innermost open folder.
  std::string take_name(std::string_view segment);

  std::vector<Folder> open_ = std::vector<Folder>(1);  // The first is the archive's root.
};

}  // namespace firn::gateway
