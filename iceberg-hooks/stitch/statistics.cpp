#include "statistics.h"

#include <algorithm>
#include <cmath>
#include <compare>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/json_shape.h"
#include "output_schema.h"

namespace firn::iceberg {
namespace {

/// How the serialized bounds of a type compare.
enum class Order : std::uint8_t { bytes, integer, timestamp, real, decimal, uuid };
using Orders = std::map<std::int32_t, Order>;

/// Nothing for variant, geometry, geography and types of later formats.
std::optional<Order> order_of(std::string_view type) {
  if (type == "int" || type == "long" || type == "date" || type == "time") return Order::integer;
  if (type == "float" || type == "double") return Order::real;
  if (type.starts_with("timestamp")) return Order::timestamp;
  if (type.starts_with("decimal")) return Order::decimal;
  if (type == "uuid") return Order::uuid;
  if (type == "string" || type == "binary" || type == "boolean" || type.starts_with("fixed")) {
    return Order::bytes;
  }
  return std::nullopt;
}

/// Columns in lists and maps get no bounds, since engines prune by none of them.
void add_orders(const json::object& struct_type, Orders& orders) {
  for (const json::value& item : items(struct_type, "fields")) {
    const json::object& field = item.as_object();
    const json::value& type = field.at("type");
    if (type.is_object()) {
      if (text(type.as_object(), "type") == "struct") add_orders(type.as_object(), orders);
    } else if (const std::optional<Order> order = order_of(text(field, "type"))) {
      orders[static_cast<std::int32_t>(number(field, "id"))] = *order;
    }
  }
}

Orders orders_of(const TableMetadata& table) {
  Orders orders;
  const auto current = optional_number(table.json(), "current-schema-id");
  for (const json::value& schema : items(table.json(), "schemas")) {
    if (optional_number(schema.as_object(), "schema-id") == current) add_orders(schema.as_object(), orders);
  }
  return orders;
}

template <class T>
T load(std::string_view bytes) {
  T value;
  std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

/// A bound has the width of the type under which it was written, which may have been promoted since.
std::int64_t integer_of(std::string_view bytes) {
  return bytes.size() == 4 ? load<std::int32_t>(bytes) : load<std::int64_t>(bytes);
}
double real_of(std::string_view bytes) {
  return bytes.size() == 4 ? static_cast<double>(load<float>(bytes)) : load<double>(bytes);
}

/// Extends a big-endian two's complement number and flips its sign bit, so that it compares as bytes.
std::string decimal_key(std::string_view bytes) {
  std::string key(16 - bytes.size(), (bytes.front() & 0x80) != 0 ? '\xff' : '\0');
  key += bytes;
  key.front() ^= '\x80';
  return key;
}

/// Unordered if a bound is malformed or NaN, or if a date meets a timestamp.
std::partial_ordering compare(Order order, std::string_view a, std::string_view b) {
  if (order == Order::bytes) return a <=> b;
  if (order == Order::uuid) {
    // Java compares the two halves as signed numbers, and other engines as unsigned. A bound must hold for both.
    const bool agree = a.size() == 16 && b.size() == 16 && (((a[0] ^ b[0]) | (a[8] ^ b[8])) & 0x80) == 0;
    if (!agree) return std::partial_ordering::unordered;
    return a <=> b;
  }
  if (order == Order::decimal) {
    if (a.empty() || b.empty() || a.size() > 16 || b.size() > 16) return std::partial_ordering::unordered;
    return decimal_key(a) <=> decimal_key(b);
  }
  const auto is_number = [](std::string_view bytes) { return bytes.size() == 4 || bytes.size() == 8; };
  if (!is_number(a) || !is_number(b) || (order == Order::timestamp && a.size() != b.size())) {
    return std::partial_ordering::unordered;
  }
  if (order != Order::real) return integer_of(a) <=> integer_of(b);
  const std::partial_ordering by_value = real_of(a) <=> real_of(b);
  if (!std::is_eq(by_value)) return by_value;
  return std::signbit(real_of(b)) <=> std::signbit(real_of(a));  // Iceberg orders -0.0 before 0.0.
}

template <class T>
std::map<std::int32_t, T> by_id(const ByColumn<T>& column) {
  std::map<std::int32_t, T> values;
  if (column) {
    for (const auto& [id, value] : *column) values[id] = value;
  }
  return values;
}

template <class T>
ByColumn<T> listed(const std::map<std::int32_t, T>& values) {
  if (values.empty()) return std::nullopt;
  return std::vector<std::pair<std::int32_t, T>>(values.begin(), values.end());
}

using Files = std::vector<const DataFile*>;

ByColumn<std::int64_t> sum(const Files& files, ByColumn<std::int64_t> DataFile::* member) {
  std::map<std::int32_t, std::int64_t> sums = by_id(files.front()->*member);
  for (auto& [id, total] : sums) total = 0;
  for (const LineageField& field : kLineageFields) sums.erase(field.id);  // Their nulls may have been filled in.
  for (const DataFile* file : files) {
    const auto counts = by_id(file->*member);
    for (auto total = sums.begin(); total != sums.end();) {
      const auto count = counts.find(total->first);
      const bool known = count != counts.end() && count->second >= 0 &&
                         !__builtin_add_overflow(total->second, count->second, &total->second);
      total = known ? std::next(total) : sums.erase(total);
    }
  }
  return listed(sums);
}

/// For each column that has counts: the values that are not known to be null. NaN counts as a value, so an
/// input with NaN and no bounds gives an output without bounds. DuckDB would prune its rows otherwise.
std::map<std::int32_t, std::int64_t> bounded_values(const DataFile& file) {
  std::map<std::int32_t, std::int64_t> values = by_id(file.value_counts);
  for (const auto& [id, count] : by_id(file.null_value_counts)) {
    const auto left = values.find(id);
    if (left != values.end() && count > 0 && left->second >= 0) left->second -= count;
  }
  return values;
}

ByColumn<std::string> extreme(const Files& files, Orders orders, ByColumn<std::string> DataFile::* member,
                              std::partial_ordering wanted) {
  std::map<std::int32_t, std::string> merged;
  for (const DataFile* file : files) {
    const auto bounds = by_id(file->*member);
    const auto values = bounded_values(*file);
    const auto absorb = [&](std::int32_t id, Order order) {
      const auto bound = bounds.find(id);
      if (bound == bounds.end()) return values.contains(id) && values.at(id) == 0;
      std::string& best = merged.try_emplace(id, bound->second).first->second;
      const std::partial_ordering result = compare(order, bound->second, best);
      if (result == wanted) best = bound->second;
      return result != std::partial_ordering::unordered;
    };
    std::erase_if(orders, [&](const auto& column) { return !absorb(column.first, column.second); });
  }
  std::erase_if(merged, [&orders](const auto& bound) { return !orders.contains(bound.first); });
  return listed(merged);
}

}  // namespace

void merge_statistics(const TableMetadata& table, std::span<const ManifestEntry> inputs, DataFile& output) {
  Files files;
  for (const ManifestEntry& input : inputs) {
    if (input.file.record_count > 0) files.push_back(&input.file);
  }
  if (files.empty()) return;
  for (const auto member :
       {&DataFile::column_sizes, &DataFile::value_counts, &DataFile::null_value_counts, &DataFile::nan_value_counts}) {
    output.*member = sum(files, member);
  }
  const Orders orders = orders_of(table);
  output.lower_bounds = extreme(files, orders, &DataFile::lower_bounds, std::partial_ordering::less);
  output.upper_bounds = extreme(files, orders, &DataFile::upper_bounds, std::partial_ordering::greater);
}

}  // namespace firn::iceberg
