#include "firn/objects/opaque_etag.h"

#include <array>
#include <cstddef>

#include "firn/base/digest.h"

namespace firn::objects {
namespace {

constexpr std::string_view kOpaqueMark = "0fa9e0e7a600";
constexpr std::string_view kOpaqueSuffix = "-1";
constexpr std::size_t kOpaqueDigits = 32;

}  // namespace

std::string new_opaque_etag() {
  std::array<std::byte, (kOpaqueDigits - kOpaqueMark.size()) / 2> random{};
  fill_random(random);
  return std::string(kOpaqueMark) + to_hex(as_text(random));
}

std::string shown_etag(std::string stored) {
  if (stored.size() == kOpaqueDigits && stored.starts_with(kOpaqueMark)) stored += kOpaqueSuffix;
  return stored;
}

std::string_view stored_part_etag(std::string_view shown) {
  if (shown.starts_with(kOpaqueMark) && shown.ends_with(kOpaqueSuffix)) shown.remove_suffix(kOpaqueSuffix.size());
  return shown;
}

}  // namespace firn::objects
