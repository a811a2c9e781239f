#include "rows/key_values.h"

#include <vector>

#include "firn/base/try.h"

namespace firn::metadata {

std::string end_of_prefix(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty()) {
    const auto last = static_cast<unsigned char>(end.back());
    if (last != 0xFF) {
      end.back() = static_cast<char>(last + 1);
      return end;
    }
    end.pop_back();
  }
  return end;
}

Result<> erase_all(KeyValues& state, Family family, std::string_view prefix) {
  std::vector<std::string> found;
  const auto cursor = state.scan(family, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) found.emplace_back(cursor->key());
  TRY(cursor->status());
  for (const std::string& key : found) state.erase(family, key);
  return {};
}

}  // namespace firn::metadata
