#include "manifest/partition.h"

#include <cmath>

namespace firn::iceberg {
namespace {

using avro::Kind;

bool is_integer(Kind kind) { return kind == Kind::int32 || kind == Kind::int64; }
bool is_real(Kind kind) { return kind == Kind::float32 || kind == Kind::float64; }
bool has_length(Kind kind) { return kind == Kind::bytes || kind == Kind::string; }

PartitionValue read_one(avro::Decoder& in, const avro::Type& type) {
  if (type.kind == Kind::boolean) return in.read_boolean();
  if (is_integer(type.kind)) return in.read_long();
  if (is_real(type.kind)) return in.read_real(type.kind);
  if (has_length(type.kind)) return std::string(in.read_bytes());
  if (type.kind == Kind::fixed) return std::string(in.read_fixed(type.size));
  if (type.kind != Kind::null) in.fail("a partition value is not a primitive");
  return {};
}

void write_one(avro::Encoder& out, const avro::Type& declared, const PartitionValue& value) {
  if (std::holds_alternative<std::monostate>(value)) return out.write_null(declared);
  const avro::Type& type = out.write_branch(declared);
  const auto* flag = std::get_if<bool>(&value);
  const auto* integer = std::get_if<std::int64_t>(&value);
  const auto* real = std::get_if<double>(&value);
  const auto* bytes = std::get_if<std::string>(&value);
  if (flag && type.kind == Kind::boolean) return Value<bool>::write(out, type, *flag);
  if (integer && (type.kind == Kind::int64 || (type.kind == Kind::int32 && std::in_range<std::int32_t>(*integer)))) {
    return out.write_long(*integer);
  }
  if (real && is_real(type.kind)) return out.write_real(type.kind, *real);
  if (bytes && has_length(type.kind)) return out.write_bytes(*bytes);
  if (bytes && type.kind == Kind::fixed && bytes->size() == type.size) return out.write_fixed(*bytes);
  out.fail("a partition value does not match its type");
}

bool is_negative(std::string_view decimal) { return !decimal.empty() && (decimal.front() & 0x80) != 0; }

/// A big-endian two's complement number without redundant sign bytes.
std::string_view shortest(std::string_view decimal) {
  while (decimal.size() > 1 && decimal.front() == (is_negative(decimal.substr(1)) ? '\xff' : '\0')) {
    decimal.remove_prefix(1);
  }
  return decimal;
}

bool decimal_less(std::string_view a, std::string_view b) {
  a = shortest(a);
  b = shortest(b);
  if (is_negative(a) != is_negative(b)) return is_negative(a);
  if (a.size() != b.size()) return (a.size() < b.size()) != is_negative(a);
  return a < b;
}

/// Both values hold the same alternative, and neither is NaN.
bool less(const avro::Type& type, const PartitionValue& a, const PartitionValue& b) {
  if (const auto* real = std::get_if<double>(&a); real && a == b) {
    return std::signbit(*real) && !std::signbit(std::get<double>(b));
  }
  if (const auto* bytes = std::get_if<std::string>(&a); bytes && type.logical_type == "decimal") {
    return decimal_less(*bytes, std::get<std::string>(b));
  }
  return a < b;
}

std::optional<std::string> serialize_bound(const avro::Type& type, const std::optional<PartitionValue>& value) {
  if (!value) return std::nullopt;
  if (const auto* bytes = std::get_if<std::string>(&*value)) {
    return type.logical_type == "decimal" ? std::string(shortest(*bytes)) : *bytes;
  }
  if (const auto* integer = std::get_if<std::int64_t>(&*value)) {
    return std::string(reinterpret_cast<const char*>(integer), type.kind == Kind::int32 ? 4 : 8);  // Little-endian.
  }
  std::string bound;  // Booleans and floating-point numbers are serialized as in Avro.
  avro::Encoder out(bound);
  write_one(out, type, *value);
  return bound;
}

}  // namespace

void Value<std::vector<PartitionValue>>::read(avro::Decoder& in, const avro::Type& type, Projection,
                                              std::vector<PartitionValue>& tuple) {
  if (type.kind != Kind::record) return in.fail(kWrongType);
  for (const avro::Field& field : type.fields) tuple.push_back(read_one(in, in.read_branch(*field.type)));
}

void Value<std::vector<PartitionValue>>::write(avro::Encoder& out, const avro::Type& type,
                                               const std::vector<PartitionValue>& tuple) {
  if (type.kind != Kind::record || tuple.size() != type.fields.size()) {
    return out.fail("a partition tuple does not match the partition spec");
  }
  for (std::size_t i = 0; i < tuple.size(); ++i) write_one(out, *type.fields[i].type, tuple[i]);
}

void PartitionSummary::add(const std::vector<PartitionValue>& tuple) {
  for (std::size_t i = 0; i < ranges_.size(); ++i) {
    const avro::Type& type = avro::non_null(*type_.fields[i].type);
    const PartitionValue& value = tuple[i];
    Range& range = ranges_[i];
    if (std::holds_alternative<std::monostate>(value)) {
      range.contains_null = true;
    } else if (const auto* real = std::get_if<double>(&value); real && std::isnan(*real)) {
      range.contains_nan = true;
    } else {
      if (!range.lower || less(type, value, *range.lower)) range.lower = value;
      if (!range.upper || less(type, *range.upper, value)) range.upper = value;
    }
  }
}

std::optional<std::vector<FieldSummary>> PartitionSummary::summaries() const {
  std::vector<FieldSummary> result;
  for (std::size_t i = 0; i < ranges_.size(); ++i) {
    const avro::Type& type = avro::non_null(*type_.fields[i].type);
    if (type.logical_type == "uuid") return std::nullopt;
    const Range& range = ranges_[i];
    result.push_back({range.contains_null, range.contains_nan, serialize_bound(type, range.lower),
                      serialize_bound(type, range.upper)});
  }
  return result;
}

}  // namespace firn::iceberg
