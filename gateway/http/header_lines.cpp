#include "http/header_lines.h"

#include <algorithm>

#include <iterator>
#include "firn/base/ascii.h"

namespace firn::gateway {
namespace {

using boost::beast::iequals;

/// Whether equal members of the list are meaningful: a body can be compressed twice, and metadata is the user's text.
bool keeps_duplicates(std::string_view name) {
  constexpr std::string_view kMetadata = "x-amz-meta-";
  return iequals(name, "Content-Encoding") || iequals(name.substr(0, kMetadata.size()), kMetadata);
}

}  // namespace

std::string combined_value(const Fields& headers, std::string_view name) {
  const auto [first, last] = headers.equal_range(name);
  if (first == last) return {};
  const std::string_view value = trimmed(first->value());
  std::string combined(value);
  const bool all_equal = std::all_of(first, last, [value](const auto& line) { return trimmed(line.value()) == value; });
  if (all_equal && !keeps_duplicates(name)) return combined;
  for (auto line = std::next(first); line != last; ++line) combined.append(",").append(trimmed(line->value()));
  return combined;
}

std::optional<Fields> with_combined_lines(const Fields& headers) {
  // Beast keeps the lines of one header next to each other, in the order received.
  const auto same_name = [](const auto& a, const auto& b) {
    return a.name_string().size() == b.name_string().size() && iequals(a.name_string(), b.name_string());
  };
  if (std::adjacent_find(headers.begin(), headers.end(), same_name) == headers.end()) return std::nullopt;
  Fields combined;
  for (const auto& line : headers) {
    const std::string_view name = line.name_string();
    if (combined.find(name) == combined.end()) combined.insert(name, combined_value(headers, name));
  }
  return combined;
}

}  // namespace firn::gateway
