#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "avro/schema.h"

namespace firn::iceberg::avro {

/// Reads Avro's binary encoding from a buffer. The first failure sticks: later reads return zeros and empty strings,
/// so a caller checks `failure()` once per record.
class Decoder {
 public:
  explicit Decoder(std::string_view bytes = {}) : rest_(bytes) {}

  std::int64_t read_long() {
    if (rest_.empty() || static_cast<std::uint8_t>(rest_.front()) >= 0x80) return read_wide_long();
    const auto zigzag = static_cast<std::uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return (zigzag >> 1) ^ -(zigzag & 1);
  }
  bool read_boolean();
  /// A float or a double.
  double read_real(Kind kind);
  std::string_view read_fixed(std::uint64_t size_bytes);
  /// Bytes or a string.
  std::string_view read_bytes() { return read_fixed(static_cast<std::uint64_t>(read_long())); }
  /// The type of the next value: the selected branch of a union, otherwise `type` itself.
  const Type& read_branch(const Type& type);
  /// The number of items in the next block of an array or map; 0 at its end.
  std::uint64_t read_count();
  /// Passes over one value without allocating.
  void skip(const Type& type);

  /// `why` must be a string literal.
  void fail(const char* why);
  const char* failure() const { return failure_; }
  /// Whether the failure is that the input ended.
  bool truncated() const;
  std::string_view rest() const { return rest_; }

 private:
  std::int64_t read_wide_long();
  void skip_items(const Type& type);

  std::string_view rest_;
  const char* failure_ = nullptr;
};

/// Appends Avro's binary encoding to a string. The first failure sticks, as in Decoder.
class Encoder {
 public:
  explicit Encoder(std::string& out) : out_(out) {}

  void write_long(std::int64_t value);
  void write_real(Kind kind, double value);
  void write_fixed(std::string_view bytes) { out_ += bytes; }
  void write_bytes(std::string_view bytes);
  /// Selects the null branch of a union. Fails if the type is not nullable.
  void write_null(const Type& type);
  /// Selects the first branch of a union that is not null, and returns it; any other type is returned as it is.
  const Type& write_branch(const Type& type);

  void fail(const char* why) { failure_ = failure_ ? failure_ : why; }
  const char* failure() const { return failure_; }

 private:
  std::string& out_;
  const char* failure_ = nullptr;
};

/// The first branch of a union that is not null; any other type as it is.
const Type& non_null(const Type& type);

}  // namespace firn::iceberg::avro
