#include "trash_layout.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <ctime>

#include "firn/base/digest.h"
#include "firn/objects/names.h"

namespace firn::iceberg::cleanup {
namespace {

constexpr std::size_t kStampBytes = 20;

int digits_at(std::string_view text, std::size_t offset, std::size_t count) {
  int value = 0;
  std::from_chars(text.data() + offset, text.data() + offset + count, value);
  return value;
}

}  // namespace

std::string trash_prefix(std::string_view uuid) { return fmt::format("{}{}/", kTrashRoot, uuid); }

std::string format_stamp(UnixMs time) {
  const std::time_t seconds = time / 1000;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  const std::size_t length = std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%S", &parts);
  return fmt::format("{}.{:03}Z", std::string_view(text.data(), length), time % 1000);
}

std::optional<UnixMs> parse_stamp(std::string_view name) {
  if (name.size() < kStampBytes) return std::nullopt;
  std::tm parts{};
  parts.tm_year = digits_at(name, 0, 4) - 1900;
  parts.tm_mon = digits_at(name, 4, 2) - 1;
  parts.tm_mday = digits_at(name, 6, 2);
  parts.tm_hour = digits_at(name, 9, 2);
  parts.tm_min = digits_at(name, 11, 2);
  parts.tm_sec = digits_at(name, 13, 2);
  const UnixMs time = UnixMs{timegm(&parts)} * 1000 + digits_at(name, 16, 3);
  // The round trip rejects everything that is not a valid time in this form.
  if (time < 0 || format_stamp(time) != name.substr(0, kStampBytes)) return std::nullopt;
  return time;
}

std::string long_key_name(std::string_view key) { return to_hex(sha256(as_bytes(key))); }

TrashKey trash_key(std::string_view uuid, UnixMs time, std::string_view key) {
  const std::string folder = trash_prefix(uuid) + format_stamp(time);
  if (folder.size() + 1 + key.size() <= objects::kKeyBytesMax) return {fmt::format("{}/{}", folder, key)};
  return {fmt::format("{}{}{}", folder, kLongKeysSuffix, long_key_name(key)), true};
}

}  // namespace firn::iceberg::cleanup
