#include "firn/metadata/wire.h"

#include "firn/base/varint.h"

namespace firn::metadata::wire {
namespace {

constexpr unsigned kTypeBits = 3;
constexpr std::uint64_t kVarint = 0, kLengthDelimited = 2;
constexpr unsigned kDigitBits = 7;
constexpr std::uint64_t kMore = 1U << kDigitBits;

bool take_varint(std::string_view& in, std::uint64_t& number) {
  number = 0;
  for (unsigned shift = 0; shift < 64 && !in.empty(); shift += kDigitBits) {
    const std::uint64_t byte = static_cast<unsigned char>(in.front());
    in.remove_prefix(1);
    number |= (byte % kMore) << shift;
    if (byte < kMore) return (byte << shift >> shift) == byte;
  }
  return false;
}

}  // namespace

void append_number(std::string& out, std::size_t tag, std::uint64_t number) {
  append_varint(out, tag << kTypeBits | kVarint);
  append_varint(out, number);
}

void append_bytes(std::string& out, std::size_t tag, std::string_view bytes) {
  append_varint(out, tag << kTypeBits | kLengthDelimited);
  append_varint(out, bytes.size());
  out += bytes;
}

bool take_field(std::string_view& in, Field& field) {
  std::uint64_t head = 0;
  if (!take_varint(in, head) || !take_varint(in, field.number)) return false;
  const std::uint64_t type = head % (1U << kTypeBits);
  field.tag = head >> kTypeBits;
  field.is_varint = type == kVarint;
  if (field.is_varint) return true;
  if (type != kLengthDelimited || field.number > in.size()) return false;
  field.bytes = in.substr(0, field.number);
  in.remove_prefix(field.number);
  return true;
}

}  // namespace firn::metadata::wire
