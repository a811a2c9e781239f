#include "contents.h"

#include "firn/metadata/wire.h"

namespace firn::tiers {
namespace {

namespace wire = metadata::wire;

constexpr char kVersion = 1;
constexpr std::size_t kItemField = 1;

bool lies_within(std::uint64_t offset, std::uint64_t length, std::uint64_t size) {
  return length > 0 && offset <= size && length <= size - offset;
}

}  // namespace

std::string encode_contents(const std::vector<ContentsItem>& items) {
  std::string bytes(1, kVersion);
  for (const ContentsItem& item : items) wire::append_bytes(bytes, kItemField, wire::encode(item));
  return bytes;
}

Result<std::vector<ContentsItem>> decode_contents(std::string_view bytes, std::uint64_t payload_bytes) {
  const Error invalid = error(Errc::corrupt, "invalid contents list");
  if (bytes.empty()) return invalid;
  if (bytes.front() != kVersion) return error(Errc::unsupported_version, "contents list of an unknown version");
  bytes.remove_prefix(1);
  std::vector<ContentsItem> items;
  while (!bytes.empty()) {
    wire::Field field;
    if (!wire::take_field(bytes, field)) return invalid;
    if (field.tag != kItemField) continue;
    if (field.is_varint || items.size() == kContentsItemsMax) return invalid;
    ContentsItem& item = items.emplace_back();
    if (!wire::decode(field.bytes, item) || !lies_within(item.object_offset, item.length, payload_bytes) ||
        !lies_within(item.version_offset, item.length, item.size_bytes)) {
      return invalid;
    }
  }
  return items;
}

}  // namespace firn::tiers
