#include "schema.h"

#include <algorithm>
#include <array>
#include <set>

#include "document.h"
#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"

namespace firn::iceberg {
namespace {

constexpr std::size_t kColumnsMax = 100'000;
/// The sum of all full names. Without it, a long name with many children would take quadratic memory.
constexpr std::size_t kNameBytesMax = 16 << 20;
/// The specification reserves higher ids for metadata columns.
constexpr std::int64_t kFieldIdMax = 2'147'483'447;
constexpr std::int64_t kPrecisionMax = 38;

constexpr auto kPlainTypes = std::to_array<std::string_view>(
    {"boolean", "int", "long", "float", "double", "date", "time", "timestamp", "timestamptz", "timestamp_ns",
     "timestamptz_ns", "string", "uuid", "binary", "unknown", "variant", "geometry", "geography"});
constexpr auto kFormat3Types =
    std::to_array<std::string_view>({"timestamp_ns", "timestamptz_ns", "unknown", "variant", "geometry", "geography"});

std::optional<std::int64_t> parse_parameter(std::string_view digits) {
  while (digits.starts_with(' ')) digits.remove_prefix(1);
  while (digits.ends_with(' ')) digits.remove_suffix(1);
  const auto value = parse_number<std::int64_t>(digits);
  return value && *value >= 0 && std::in_range<std::int32_t>(*value) ? value : std::nullopt;
}

Result<std::string> canonical_type(std::string_view given) {
  const std::string type = lower_case(given);
  if (std::ranges::count(kPlainTypes, type) > 0) return type;
  const std::size_t open = type.find_first_of("([");
  if (open == std::string::npos || open + 1 == type.size()) return invalid("Unknown type: {}", given);
  const std::string_view head = std::string_view(type).substr(0, open + 1);
  const std::string_view inside = given.substr(open + 1, given.size() - open - 2);
  if (head == "fixed[" && type.ends_with(']')) {
    if (const auto length = parse_parameter(inside)) return fmt::format("fixed[{}]", *length);
  } else if (head == "decimal(" && type.ends_with(')') && inside.find(',') != std::string_view::npos) {
    const auto precision = parse_parameter(inside.substr(0, inside.find(',')));
    const auto scale = parse_parameter(inside.substr(inside.find(',') + 1));
    if (precision && scale && *precision <= kPrecisionMax) return fmt::format("decimal({}, {})", *precision, *scale);
  } else if ((head == "geometry(" || head == "geography(") && type.ends_with(')') && !inside.empty()) {
    return fmt::format("{}{})", head, inside);  // The reference system keeps its case.
  }
  return invalid("Unknown type: {}", given);
}

/// Whether `value` is the kind of JSON value that the specification uses for `type`.
bool suits_type(const json::value& value, std::string_view type) {
  if (type == "boolean") return value.is_bool();
  if (type == "int") return value.is_int64() && std::in_range<std::int32_t>(value.get_int64());
  if (type == "long") return value.is_int64();
  if (type == "float" || type == "double") return value.is_number();
  if (type == "struct" || type == "map") return value.is_object();
  if (type == "list") return value.is_array();
  if (type == "unknown" || type == "variant" || type == "geometry" || type == "geography") return false;
  return value.is_string();
}

Column child_of(const Column& parent, std::string_view name, bool required) {
  return {.name = parent.name.empty() ? std::string(name) : fmt::format("{}.{}", parent.name, name),
          .required = required,
          .in_collection = parent.in_collection || parent.type != "struct",
          .in_optional = parent.in_optional || !parent.required};
}

void assign_id(json::value& id, FieldIds& ids) {
  const auto fresh = static_cast<std::int64_t>(ids.size()) + 1;
  ids[id.as_int64()] = fresh;
  id = fresh;
}

void assign_ids(json::object& type, FieldIds& ids) {
  const auto descend = [&ids](json::value& inner) {
    if (inner.is_object()) assign_ids(inner.get_object(), ids);
  };
  if (text(type, "type") == "struct") {
    for (json::value& field : list_in(type, "fields")) assign_id(field.as_object()["id"], ids);
    for (json::value& field : list_in(type, "fields")) descend(field.as_object()["type"]);
  } else if (text(type, "type") == "list") {
    assign_id(type["element-id"], ids);
    descend(type["element"]);
  } else {
    assign_id(type["key-id"], ids);
    assign_id(type["value-id"], ids);
    descend(type["key"]);
    descend(type["value"]);
  }
}

}  // namespace

Result<Schema> Schema::parse(json::object schema) {
  drop_nulls(schema);
  TRY(check_shape(schema, "schema",
                  {{"type", Shape::string, kOptional},
                   {"schema-id", Shape::int32, kOptional},
                   {"identifier-field-ids", Shape::int32_list, kOptional}}));
  if (optional_text(schema, "type").value_or("struct") != "struct") return invalid("Invalid schema: not a struct");
  schema["type"] = "struct";
  schema.emplace("schema-id", 0);
  Schema parsed;
  parsed.json_ = std::move(schema);
  TRY(parsed.index_struct(parsed.json_, Column{.type = "struct", .required = true}));
  TRY(parsed.check_identifiers());
  return parsed;
}

Result<> Schema::index_struct(json::object& type, const Column& parent) {
  TRY(check_shape(type, "struct", {{"fields", Shape::object_list}}));
  for (json::value& item : list_in(type, "fields")) {
    json::object& field = item.as_object();
    drop_nulls(field);
    TRY(check_shape(field, "field",
                    {{"id", Shape::int32},
                     {"name", Shape::string},
                     {"required", Shape::boolean},
                     {"doc", Shape::string, kOptional}}));
    Column column = child_of(parent, text(field, "name"), flag(field, "required"));
    column.has_initial_default = field.contains("initial-default");
    const std::int64_t id = number(field, "id");
    TRY(index_column(id, field["type"], std::move(column)));
    for (const std::string_view name : {"initial-default", "write-default"}) {
      const json::value* value = find_member(field, name);
      if (value && !suits_type(*value, find(id)->type)) {
        return invalid("Invalid {} for the {} column {}", name, find(id)->type, find(id)->name);
      }
    }
  }
  return {};
}

Result<> Schema::index_collection(json::object& type, const Column& parent) {
  if (parent.type == "list") {
    TRY(check_shape(type, "list", {{"element-id", Shape::int32}, {"element-required", Shape::boolean}}));
    Column element = child_of(parent, "element", flag(type, "element-required"));
    const std::int64_t id = number(type, "element-id");
    return index_column(id, type["element"], std::move(element));
  }
  TRY(check_shape(type, "map",
                  {{"key-id", Shape::int32}, {"value-id", Shape::int32}, {"value-required", Shape::boolean}}));
  const std::int64_t key_id = number(type, "key-id");
  const std::int64_t value_id = number(type, "value-id");
  Column value = child_of(parent, "value", flag(type, "value-required"));
  TRY(index_column(key_id, type["key"], child_of(parent, "key", true)));
  return index_column(value_id, type["value"], std::move(value));
}

Result<> Schema::index_column(std::int64_t id, json::value& type, Column column) {
  name_bytes_ += column.name.size();
  if (columns_.size() == kColumnsMax || name_bytes_ > kNameBytesMax) return invalid("Invalid schema: too large");
  if (id < 0 || id > kFieldIdMax) return invalid("Invalid field id for {}: {}", column.name, id);
  if (type.is_string()) {
    TRY_LET(const std::string canonical, canonical_type(type.get_string()));
    type = canonical;
    column.type = canonical.substr(0, canonical.find_first_of("(["));
  } else if (type.is_object()) {
    TRY(check_shape(type.get_object(), "type", {{"type", Shape::string}}));
    column.type = text(type.get_object(), "type");
    if (column.is_primitive() || column.type == "variant") return invalid("Unknown nested type: {}", column.type);
  } else {
    return invalid("Invalid schema: {} has no type", column.name);
  }
  if (column.type == "unknown" && column.required) return invalid("{} of type unknown must be optional", column.name);
  if (!ids_by_name_.emplace(column.name, id).second) return invalid("Duplicate column name: {}", column.name);
  const auto [entry, added] = columns_.emplace(id, std::move(column));
  if (!added) return invalid("Duplicate field id: {}", id);
  if (!type.is_object()) return {};
  const Column& parent = entry->second;
  if (parent.type == "struct") return index_struct(type.get_object(), parent);
  return index_collection(type.get_object(), parent);
}

Result<> Schema::check_identifiers() {
  std::set<std::int64_t> ids;
  for (const json::value& id : items(json_, "identifier-field-ids")) {
    const Column* column = find(id.as_int64());
    if (!column) return invalid("Identifier field {} does not exist", id.as_int64());
    if (!column->is_primitive() || column->type == "float" || column->type == "double") {
      return invalid("Identifier field {} cannot have the type {}", column->name, column->type);
    }
    if (!column->required || column->in_optional || column->in_collection) {
      return invalid("Identifier field {} must be required, and nested only in required structs", column->name);
    }
    ids.insert(id.as_int64());
  }
  json_.erase("identifier-field-ids");
  if (!ids.empty()) json_["identifier-field-ids"] = json::array(ids.begin(), ids.end());
  return {};
}

json::object Schema::with_fresh_ids(FieldIds& ids) const {
  json::object fresh = json_;
  assign_ids(fresh, ids);
  if (fresh.contains("identifier-field-ids")) {
    for (json::value& id : list_in(fresh, "identifier-field-ids")) id = ids.at(id.as_int64());
  }
  return fresh;
}

Result<> Schema::check_format(int format_version) const {
  if (format_version >= 3) return {};
  for (const auto& [id, column] : columns_) {
    if (std::ranges::count(kFormat3Types, column.type) > 0) {
      return invalid("Invalid type for {}: {} is not supported until v3", column.name, column.type);
    }
    if (column.has_initial_default) return invalid("The initial default of {} is not supported until v3", column.name);
  }
  return {};
}

Result<std::int64_t> Schema::add_to(json::array& schemas) const {
  for (const json::value& item : schemas) {
    const json::object& other = item.as_object();
    if (items(other, "fields") == items(json_, "fields") &&
        items(other, "identifier-field-ids") == items(json_, "identifier-field-ids")) {
      return number(other, "schema-id");
    }
  }
  TRY_LET(const std::int64_t id, next_id(schemas, "schema-id", 0));
  schemas.emplace_back(json_).as_object()["schema-id"] = id;
  return id;
}

const Column* Schema::find(std::int64_t id) const {
  const auto found = columns_.find(id);
  return found == columns_.end() ? nullptr : &found->second;
}

std::optional<std::int64_t> Schema::id_of(std::string_view name) const {
  const auto found = ids_by_name_.find(name);
  return found == ids_by_name_.end() ? std::nullopt : std::optional(found->second);
}

Result<> normalize_schemas(json::array& schemas) {
  for (json::value& item : schemas) {
    TRY_LET(const Schema schema, Schema::parse(std::move(item.as_object())));
    item = schema.json();
  }
  return check_unique_ids(schemas, "schema-id");
}

}  // namespace firn::iceberg
