#include "text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/assert.h"
#include "firn/base/terminal_text.h"

namespace firn::cli {

Table::Table(std::vector<std::string> head, std::vector<std::size_t> right) : right_(head.size(), false) {
  for (const auto column : right) right_.at(column) = true;
  rows_.push_back(std::move(head));
}

void Table::add(std::vector<std::string> row) {
  FIRN_ASSERT(row.size() == right_.size());
  rows_.push_back(std::move(row));
}

std::string Table::text() const {
  std::vector<std::size_t> widths(right_.size(), 0);
  for (const auto& row : rows_) {
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const auto& row : rows_) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (i > 0) line += "  ";
      line += right_[i] ? fmt::format("{:>{}}", row[i], widths[i]) : fmt::format("{:<{}}", row[i], widths[i]);
    }
    line.erase(line.find_last_not_of(' ') + 1);
    text += line + "\n";
  }
  return text;
}

std::string format_count(std::uint64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string format_duration(std::uint64_t seconds) {
  if (seconds < 120) return format_count(seconds, "second");
  if (seconds < 2 * 3600) return format_count(seconds / 60, "minute");
  return format_count(seconds / 3600, "hour");
}

std::string printable(std::string_view text) {
  std::string safe;
  for (const char c : text) {
    const auto code = static_cast<unsigned char>(c);
    safe += code < 0x20 || code == 0x7F ? fmt::format("\\x{:02x}", code) : std::string(1, c);
  }
  return escape_terminal_controls(safe);
}

}  // namespace firn::cli
