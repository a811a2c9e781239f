#pragma once

#include <compare>
#include <set>
#include <string>
#include <string_view>

namespace firn::formats {

/// One statement about a format, such as the block "struct metadata::Pin" with the line "1 tables list<uuid>".
/// A block's own fact has an empty line.
struct Fact {
  std::string block, line;

  std::string text() const { return line.empty() ? block : block + ": " + line; }
  friend bool operator==(const Fact&, const Fact&) = default;
  /// By block, then by the number that starts the line.
  friend bool operator<(const Fact& left, const Fact& right);
};
using Facts = std::set<Fact>;

/// The text of a file of facts: each block's name, followed by its indented lines. '#' starts a comment line.
std::string format_facts(const Facts& facts);
Facts parse_facts(const std::string& text);

/// Applies the lines "OLD => NEW" of `amendments` to the text of each fact. OLD matches whole words. If NEW is empty,
/// the facts that contain OLD are removed.
Facts amend(Facts facts, const std::string& amendments);

Facts without(Facts facts, const Facts& removed);

}  // namespace firn::formats
