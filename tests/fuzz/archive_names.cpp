// Any lines as the keys of a downloaded archive.
#include <cstddef>
#include <cstdint>
#include <set>
#include <sstream>
#include <string>

#include "archive/entry_names.h"
#include "firn/base/ascii.h"
#include "firn/base/assert.h"
#include "firn/objects/names.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::istringstream lines(std::string(reinterpret_cast<const char*>(data), size));
  std::set<std::string> keys, files, folders;
  for (std::string key; std::getline(lines, key);) {
    if (firn::objects::check_key(key)) keys.insert(key);
  }
  firn::gateway::EntryNames names;
  for (const std::string& key : keys) {
    const bool is_folder = key.ends_with('/') && key.size() % 2 == 0;
    const std::string name = firn::lower_case(names.name_of(key, is_folder));
    FIRN_ASSERT(firn::objects::is_utf8(name) && name.find_first_of("\\:") == std::string::npos);
    FIRN_ASSERT(name.ends_with('/') == is_folder);
    std::istringstream segments(name);
    std::string path;
    for (std::string segment; std::getline(segments, segment, '/');) {
      FIRN_ASSERT(!segment.empty() && segment.size() <= 255 && !segment.ends_with('.'));
      path += '/' + segment;
      FIRN_ASSERT(!files.contains(path));
      if (!segments.eof()) folders.insert(path);
    }
    if (is_folder) continue;
    FIRN_ASSERT(!folders.contains(path));
    files.insert(path);
  }
  return 0;
}
