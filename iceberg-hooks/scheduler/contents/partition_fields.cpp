#include "contents/partition_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <charconv>
#include <chrono>
#include <cmath>
#include <string_view>
#include <variant>

#include "firn/base/digest.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/primitive_columns.h"
#include "firn/objects/names.h"

namespace firn::iceberg {
namespace {

using ColumnTypes = std::map<std::int64_t, std::string>;
__extension__ using Unsigned128 = unsigned __int128;

constexpr std::size_t kDecimalBytes = 16, kUuidBytes = 16, kDecimalScaleMax = 38;
/// About 27,000 years, which std::chrono::year can hold.
constexpr std::int64_t kDaysMax = 10'000'000;
constexpr std::int64_t kSecondsPerDay = 86'400;

/// The primitive columns of all schemas.
ColumnTypes column_types(const TableMetadata& table) {
  ColumnTypes types;
  for (const auto& [id, type] : primitive_columns(table)) types.emplace(id, boost::to_lower_copy(std::string(type)));
  return types;
}

std::string result_type(const json::object& field, const ColumnTypes& columns) {
  std::string transform = boost::to_lower_copy(std::string(text(field, "transform")));
  if (transform == "day") return "date";
  if (transform == "year" || transform == "month" || transform == "hour") return transform;
  if (transform != "identity" && !transform.starts_with("truncate")) return {};
  const auto column = columns.find(optional_number(field, "source-id").value_or(-1));
  return column == columns.end() ? std::string() : column->second;
}

/// The quotient rounded down, and a remainder that is not negative.
std::pair<std::int64_t, std::int64_t> divide(std::int64_t value, std::int64_t divisor) {
  const std::int64_t remainder = value % divisor;
  return remainder < 0 ? std::pair(value / divisor - 1, remainder + divisor) : std::pair(value / divisor, remainder);
}

std::string format_date(std::int64_t days) {
  if (days < -kDaysMax || days > kDaysMax) return fmt::format("day {}", days);
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
  return fmt::format("{:04}-{:02}-{:02}", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()));
}

std::string format_time(std::int64_t ticks, std::int64_t per_second) {
  const auto [seconds, fraction] = divide(ticks, per_second);
  std::string time = fmt::format("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
  if (fraction != 0) time += '.' + std::to_string(per_second + fraction).substr(1);
  return time;
}

std::string format_integer(std::string_view type, std::int64_t value) {
  constexpr std::int64_t kMicro = 1'000'000, kNano = 1'000'000'000;
  if (type == "date") return format_date(value);
  if (type == "time") return format_time(value, kMicro);
  if (type == "year" && std::in_range<std::int32_t>(value)) return fmt::format("{:04}", 1970 + value);
  if (type == "month") {
    const auto [years, month] = divide(value, 12);
    return fmt::format("{:04}-{:02}", 1970 + years, month + 1);
  }
  if (type == "hour") {
    const auto [days, hour] = divide(value, 24);
    return fmt::format("{}-{:02}", format_date(days), hour);
  }
  if (!type.starts_with("timestamp")) return std::to_string(value);
  const std::int64_t per_second = type.ends_with("_ns") ? kNano : kMicro;
  const auto [days, ticks] = divide(value, kSecondsPerDay * per_second);
  return fmt::format("{}T{}{}", format_date(days), format_time(ticks, per_second),
                     type.starts_with("timestamptz") ? "+00:00" : "");
}

/// Extends a big-endian two's complement number to 16 bytes, and inverts its sign bit so that it sorts as bytes.
void make_sortable(std::string& decimal) {
  if (decimal.size() > kDecimalBytes) return;
  const bool negative = !decimal.empty() && (decimal.front() & 0x80) != 0;
  decimal.insert(0, kDecimalBytes - decimal.size(), negative ? '\xff' : '\0');
  decimal.front() ^= '\x80';
}

std::string format_decimal(std::string_view type, std::string_view sortable) {
  Unsigned128 bits = 0;
  for (const unsigned char byte : sortable) bits = bits << 8 | byte;
  const Unsigned128 zero = Unsigned128{1} << 127;
  std::size_t scale = 0;
  const std::size_t scale_start = std::min(type.find_first_of("0123456789", type.find(',')), type.size());
  std::from_chars(type.data() + scale_start, type.data() + type.size(), scale);
  scale = std::min(scale, kDecimalScaleMax);
  std::string digits = fmt::format("{:0{}}", bits < zero ? zero - bits : bits - zero, scale + 1);
  if (scale != 0) digits.insert(digits.size() - scale, 1, '.');
  return bits < zero ? '-' + digits : digits;
}

std::string format_bytes(std::string_view type, const std::string& bytes) {
  if (type.starts_with("decimal") && bytes.size() == kDecimalBytes) return format_decimal(type, bytes);
  if (type != "binary" && type != "uuid" && !type.starts_with("fixed") && objects::is_utf8(bytes)) return bytes;
  if (type == "uuid" && bytes.size() != kUuidBytes && objects::is_utf8(bytes)) return bytes;
  std::string hex = to_hex(bytes);
  if (type != "uuid" || bytes.size() != kUuidBytes) return hex;
  for (const std::size_t position : {20U, 16U, 12U, 8U}) hex.insert(position, 1, '-');
  return hex;
}

std::optional<std::string> format_partition_value(std::string_view type, const PartitionValue& value) {
  if (const auto* flag = std::get_if<bool>(&value)) return *flag ? "true" : "false";
  if (const auto* integer = std::get_if<std::int64_t>(&value)) return format_integer(type, *integer);
  if (const auto* bytes = std::get_if<std::string>(&value)) return format_bytes(type, *bytes);
  if (const auto* real = std::get_if<double>(&value)) return fmt::format("{}", *real);
  return std::nullopt;
}

}  // namespace

PartitionFields::PartitionFields(const TableMetadata& table) {
  const ColumnTypes columns = column_types(table);
  for (const json::value& spec : items(table.json(), "partition-specs")) {
    std::vector<Field>& fields = specs_[number(spec.as_object(), "spec-id")];
    for (const json::value& field : items(spec.as_object(), "fields")) {
      fields.push_back({std::string(text(field.as_object(), "name")), result_type(field.as_object(), columns)});
    }
  }
}

bool PartitionFields::is_partitioned(std::int32_t spec_id) const {
  const auto spec = specs_.find(spec_id);
  return spec == specs_.end() || !spec->second.empty();
}

const PartitionFields::Field* PartitionFields::find(std::int32_t spec_id, std::size_t position) const {
  const auto spec = specs_.find(spec_id);
  return spec != specs_.end() && position < spec->second.size() ? &spec->second[position] : nullptr;
}

PartitionKey PartitionFields::key_of(std::int32_t spec_id, std::vector<PartitionValue> values) const {
  for (std::size_t position = 0; position < values.size(); ++position) {
    PartitionValue& value = values[position];
    const Field* field = find(spec_id, position);
    if (auto* bytes = std::get_if<std::string>(&value)) {
      if (field != nullptr && field->type.starts_with("decimal")) make_sortable(*bytes);
    } else if (const auto* real = std::get_if<double>(&value)) {
      // As numbers, NaN has no order and the two zeros are equal.
      if (std::isnan(*real)) {
        value = std::string("NaN");
      } else if (*real == 0 && std::signbit(*real)) {
        value = std::string("-0");
      }
    }
  }
  return {spec_id, std::move(values)};
}

PartitionFields::Texts PartitionFields::texts(const PartitionKey& key) const {
  Texts texts;
  for (std::size_t position = 0; position < key.second.size(); ++position) {
    const Field* field = find(key.first, position);
    const std::string_view type = field != nullptr ? std::string_view(field->type) : std::string_view();
    texts.emplace_back(field != nullptr ? field->name : fmt::format("field {}", position + 1),
                       format_partition_value(type, key.second[position]));
  }
  return texts;
}

}  // namespace firn::iceberg
