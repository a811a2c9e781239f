#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/varint.h"

/// Rows for WriteTask: docs/internals/formats/worker-protocol.md#rows.
namespace firn::iceberg {

/// Appends one row's values to a string, in the order of the table's schema.
class RowEncoder {
 public:
  /// Longer text is cut.
  static constexpr std::size_t kTextBytesMax = 4096;

  /// The row has the schema's first `columns` columns. The others are null.
  RowEncoder(std::string& out, std::size_t columns);

  void null() { out_.push_back('\0'); }
  void text(std::string_view value);
  void text_or_null(std::string_view value) { value.empty() ? null() : text(value); }
  void boolean(bool value);
  void int32(std::int32_t value);
  /// Also a timestamp in microseconds.
  void int64(std::int64_t value);
  /// A list or a map. Its elements, or its keys and values in turn, follow.
  void items(std::size_t count);
  /// Its fields follow.
  void structure() { items(0); }

 private:
  std::string& out_;
};

/// Reads what RowEncoder wrote.
class RowDecoder {
 public:
  explicit RowDecoder(std::string_view bytes) : rest_(bytes) {}

  bool at_end() const { return rest_.empty(); }
  /// Once set, all values are null.
  bool failed() const { return failed_; }
  /// The columns of a row, the items of a list or map, or the length of a primitive. Nothing for null.
  std::optional<std::size_t> count() {
    const std::optional<std::uint64_t> value = failed_ ? std::nullopt : take_varint(rest_);
    // Each column, item and byte takes at least one byte.
    failed_ = !value || (*value > 0 && *value - 1 > rest_.size());
    if (failed_ || *value == 0) return std::nullopt;
    return *value - 1;
  }
  std::string_view bytes(std::size_t length) {
    const std::string_view taken = rest_.substr(0, length);
    rest_.remove_prefix(taken.size());
    return taken;
  }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

}  // namespace firn::iceberg
