#include "output_schema.h"

#include <set>
#include <string>
#include <utility>

namespace firn::iceberg::worker::rewriting {
namespace {

using parquet::LogicalType;
using parquet::Repetition;
using parquet::schema::GroupNode;
using parquet::schema::NodePtr;
using parquet::schema::NodeVector;
using Physical = parquet::Type;

/// Escapes punctuation as Java and PyIceberg do, since some readers split column paths at dots. Readers use the ids.
std::string column_name(const std::string& name) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  std::string escaped = name.empty() || is_digit(name.front()) ? "_" : "";
  for (const char c : name) {
    if (is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (c & 0x80) != 0) {
      escaped += c;
    } else {
      escaped.append("_x").append(c >= 16 ? 1 : 0, kHex[c >> 4]).append(1, kHex[c & 15]);
    }
  }
  return escaped;
}

Physical::type physical_type(const Type& type) {
  if (type.kind == Kind::boolean) return Physical::BOOLEAN;
  if (type.kind == Kind::float32) return Physical::FLOAT;
  if (type.kind == Kind::float64) return Physical::DOUBLE;
  if (type.kind == Kind::uuid || type.kind == Kind::fixed || type.precision > 18) return Physical::FIXED_LEN_BYTE_ARRAY;
  if (type.width == 0) return Physical::BYTE_ARRAY;
  return type.width == 4 ? Physical::INT32 : Physical::INT64;
}

std::shared_ptr<const LogicalType> logical_type(const Type& type) {
  const auto unit = type.nanoseconds ? LogicalType::TimeUnit::NANOS : LogicalType::TimeUnit::MICROS;
  switch (type.kind) {
    case Kind::decimal:
      return LogicalType::Decimal(type.precision, type.scale);
    case Kind::date:
      return LogicalType::Date();
    case Kind::time:
      return LogicalType::Time(false, unit);
    case Kind::timestamp:
      return LogicalType::Timestamp(type.utc, unit, false, /*force_set_converted_type=*/true);
    case Kind::string:
      return LogicalType::String();
    case Kind::uuid:
      return LogicalType::UUID();
    case Kind::list:
      return LogicalType::List();
    case Kind::map:
      return LogicalType::Map();
    case Kind::variant:
      return LogicalType::Variant();
    default:
      return LogicalType::None();
  }
}

NodeVector child_nodes(const Field& field);

NodePtr node_of(const Field& field, const std::string& name) {
  const auto repetition = field.required ? Repetition::REQUIRED : Repetition::OPTIONAL;
  const Type& type = field.type;
  if (field.children.empty()) {
    const Physical::type physical = physical_type(type);
    const int length = physical == Physical::FIXED_LEN_BYTE_ARRAY ? static_cast<int>(type.width) : -1;
    return parquet::schema::PrimitiveNode::Make(name, repetition, logical_type(type), physical, length, field.id);
  }
  NodeVector children = child_nodes(field);
  if (type.kind == Kind::list || type.kind == Kind::map) {
    children = {GroupNode::Make(type.kind == Kind::list ? "list" : "key_value", Repetition::REPEATED, children)};
  }
  return GroupNode::Make(name, repetition, children, type.kind == Kind::structure ? nullptr : logical_type(type),
                         field.id);
}

NodeVector child_nodes(const Field& field) {
  NodeVector nodes;
  std::set<std::string> names;
  for (const Field& child : field.children) {
    std::string name = column_name(child.name);
    while (!names.insert(name).second) name += '_';
    nodes.push_back(node_of(child, name));
  }
  return nodes;
}

}  // namespace

std::shared_ptr<GroupNode> output_schema(const Field& root) {
  return std::static_pointer_cast<GroupNode>(GroupNode::Make("table", Repetition::REQUIRED, child_nodes(root)));
}

}  // namespace firn::iceberg::worker::rewriting
