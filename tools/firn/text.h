#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/config/quantities.h"

namespace firn::cli {

/// Text in columns, two spaces apart. A column is as wide as its widest cell; those named in `right` end flush.
class Table {
 public:
  explicit Table(std::vector<std::string> head, std::vector<std::size_t> right = {});
  void add(std::vector<std::string> row);  ///< As many cells as the head has.
  std::string text() const;

 private:
  std::vector<std::vector<std::string>> rows_;
  std::vector<bool> right_;
};

using config::format_bytes;
/// "1 object", "2 objects".
std::string format_count(std::uint64_t count, const std::string& noun);
/// "90 seconds", "5 minutes", "3 hours": rounded down.
std::string format_duration(std::uint64_t seconds);

/// Escapes control characters, so that object keys and server responses cannot control the terminal. That includes
/// U+0080 to U+009F, which many terminals interpret, and the characters that reorder text.
std::string printable(std::string_view text);

}  // namespace firn::cli
