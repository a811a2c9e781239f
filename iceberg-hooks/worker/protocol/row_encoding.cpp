#include "firn/iceberg/row_encoding.h"

#include <array>
#include <cstring>

namespace firn::iceberg {
namespace {

template <class T>
void append_fixed(std::string& out, T value) {
  std::array<char, 1 + sizeof value> bytes{static_cast<char>(1 + sizeof value)};
  std::memcpy(&bytes[1], &value, sizeof value);
  out.append(bytes.data(), bytes.size());
}

}  // namespace

RowEncoder::RowEncoder(std::string& out, std::size_t columns) : out_(out) { items(columns); }

void RowEncoder::items(std::size_t count) { append_varint(out_, count + 1); }

void RowEncoder::text(std::string_view value) {
  if (value.size() > kTextBytesMax) {
    std::size_t end = kTextBytesMax;
    while (end > kTextBytesMax - 3 && (static_cast<unsigned char>(value[end]) & 0xC0U) == 0x80) --end;
    value = value.substr(0, end);
  }
  items(value.size());
  out_.append(value);
}

void RowEncoder::boolean(bool value) { append_fixed(out_, value); }
void RowEncoder::int32(std::int32_t value) { append_fixed(out_, value); }
void RowEncoder::int64(std::int64_t value) { append_fixed(out_, value); }

}  // namespace firn::iceberg
