#include "archive/entry_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/ascii.h"

namespace firn::gateway {
namespace {

/// File systems allow 255. The rest is for a number.
constexpr std::size_t kEntrySegmentBytesMax = 240;

/// Windows opens a device for these names, with any extension.
bool is_device_name(std::string_view name) {
  constexpr auto kDevices = std::to_array<std::string_view>({"con", "prn", "aux", "nul", "conin$", "conout$"});
  const std::string stem = lower_case(trimmed(name.substr(0, name.find('.'))));
  const bool is_port = stem.size() == 4 && (stem.starts_with("com") || stem.starts_with("lpt"));
  return is_port ? stem.back() >= '0' && stem.back() <= '9' : std::ranges::count(kDevices, stem) != 0;
}

void append_name_escape(std::string& out, char byte) {
  out += fmt::format("%{:02X}", static_cast<unsigned char>(byte));
}

std::string portable_name(std::string_view segment) {
  constexpr std::string_view kReserved = "\\:*?\"<>|\x7f";
  std::string name = segment.empty() || is_device_name(segment) ? "_" : "";
  for (const char byte : segment) {
    const bool continues_character = (static_cast<unsigned char>(byte) & 0xc0) == 0x80;
    if (name.size() >= kEntrySegmentBytesMax && !continues_character) break;
    if (static_cast<unsigned char>(byte) < ' ' || kReserved.find(byte) != std::string_view::npos) {
      append_name_escape(name, byte);
    } else {
      name.push_back(byte);
    }
  }
  // Windows drops a final dot or space. This also covers "." and "..".
  if (const char last = name.back(); last == '.' || last == ' ') {
    name.pop_back();
    append_name_escape(name, last);
  }
  return name;
}

std::string numbered_name(std::string_view name, std::size_t number) {
  const std::size_t dot = name.rfind('.');
  const std::size_t stem_bytes = dot == 0 || dot == std::string_view::npos ? name.size() : dot;
  return fmt::format("{} ({}){}", name.substr(0, stem_bytes), number, name.substr(stem_bytes));
}

}  // namespace

std::string EntryNames::take_name(std::string_view segment) {
  std::map<std::string, std::size_t>& taken = open_.back().taken;
  std::string wanted = portable_name(segment);
  const auto [first, is_free] = taken.try_emplace(lower_case(wanted), 1);
  if (is_free) return wanted;
  for (;;) {
    std::string name = numbered_name(wanted, ++first->second);
    if (taken.try_emplace(lower_case(name), 1).second) return name;
  }
}

// The keys of a folder are adjacent in their order, so a folder that is closed here never appears again.
std::string EntryNames::name_of(std::string_view key, bool is_folder) {
  std::string path;
  std::size_t depth = 1;
  for (std::size_t slash = key.find('/'); slash != std::string_view::npos; slash = key.find('/'), ++depth) {
    const std::string_view segment = key.substr(0, slash);
    if (depth == open_.size() || open_[depth].segment != segment) {
      open_.resize(depth);
      std::string name = take_name(segment);
      open_.push_back({std::string(segment), std::move(name)});
    }
    path.append(open_[depth].name).push_back('/');
    key.remove_prefix(slash + 1);
  }
  open_.resize(depth);
  return is_folder ? path : path + take_name(key);
}

}  // namespace firn::gateway
