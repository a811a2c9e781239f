#include "firn/iceberg/row_encoding.h"

#include <array>
#include <cstring>

#include "firn/base/varint.h"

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

std::optional<std::size_t> RowDecoder::count() {
  const std::optional<std::uint64_t> value = failed_ ? std::nullopt : take_varint(rest_);
  // Each column, item and byte takes at least one byte.
  failed_ = !value || (*value > 0 && *value - 1 > rest_.size());
  if (failed_ || *value == 0) return std::nullopt;
  return *value - 1;
}

std::string_view RowDecoder::bytes(std::size_t length) {
  const std::string_view taken = rest_.substr(0, length);
  rest_.remove_prefix(taken.size());
  return taken;
}

}  // namespace firn::iceberg
