#include "avro/schema.h"

#include <algorithm>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <limits>
#include <map>

#include "firn/base/json_reader.h"
#include "firn/base/try.h"

namespace firn::iceberg::avro {
namespace {

namespace json = boost::json;

constexpr auto kPrimitives = std::to_array<std::pair<std::string_view, Kind>>({
    {"null", Kind::null},
    {"boolean", Kind::boolean},
    {"int", Kind::int32},
    {"long", Kind::int64},
    {"float", Kind::float32},
    {"double", Kind::float64},
    {"bytes", Kind::bytes},
    {"string", Kind::string},
});
constexpr std::size_t kNameBytesMax = 1024;  // A namespace is copied into every name below it.

Error invalid_schema(std::string_view why) {
  return client_error(Errc::corrupt, "invalid Avro schema: " + std::string(why));
}

std::string full_name(std::string_view name, std::string_view space) {
  if (space.empty() || name.find('.') != std::string_view::npos) return std::string(name);
  return std::string(space) + '.' + std::string(name);
}

class Parser {
 public:
  Parser(std::deque<Type>& types, Schema::Definitions definitions) : types_(types), definitions_(definitions) {}

  /// The JSON parser's depth limit bounds the recursion.
  Result<const Type*> parse(const json::value& value, std::string_view space) {
    if (value.is_string()) return by_name(value.get_string(), space, {});
    if (value.is_array()) return parse_union(value.get_array(), space);
    if (!value.is_object()) return invalid_schema("a type must be a string, an array or an object");
    const json::object& object = value.get_object();
    const auto name = find_string(object, "type");
    if (!name) return invalid_schema("a type has no \"type\"");
    Type type{.logical_type = std::string(find_string(object, "logicalType").value_or(""))};
    if (*name == "record" || *name == "enum" || *name == "fixed") return parse_named(object, *name, space, type);
    if (*name != "array" && *name != "map") return by_name(*name, space, std::move(type));
    type.kind = *name == "array" ? Kind::array : Kind::map;
    const json::value* items = object.if_contains(type.kind == Kind::array ? "items" : "values");
    if (!items) return invalid_schema("an array or map has no element type");
    TRY_LET(type.items, parse(*items, space));
    type.depth = type.items->depth + 1;
    return add(std::move(type));
  }

 private:
  Result<const Type*> add(Type type) {
    if (type.depth > Schema::kDepthMax) return invalid_schema("types are nested too deeply");
    return &types_.emplace_back(std::move(type));
  }

  Result<const Type*> by_name(std::string_view name, std::string_view space, Type type) {
    for (const auto& [primitive, kind] : kPrimitives) {
      if (primitive != name) continue;
      type.kind = kind;
      type.zero_width = kind == Kind::null;
      return add(std::move(type));
    }
    auto found = named_.find(full_name(name, space));
    if (found == named_.end()) found = named_.find(name);
    if (found == named_.end()) return invalid_schema("a type is undefined or recursive");
    oldest_used_ = std::min(oldest_used_, found->second);
    return &types_[found->second];
  }

  Result<const Type*> parse_union(const json::array& branches, std::string_view space) {
    Type type{.kind = Kind::union_of};
    for (const json::value& entry : branches) {
      TRY_LET(const Type* branch, parse(entry, space));
      if (branch->kind == Kind::union_of) return invalid_schema("a union contains a union");
      type.branches.push_back(branch);
      type.depth = std::max(type.depth, branch->depth + 1);
    }
    return add(std::move(type));
  }

  Result<const Type*> parse_named(const json::object& object, std::string_view kind, std::string_view space,
                                  Type& type) {
    const auto short_name = find_string(object, "name");
    if (!short_name) return invalid_schema("a named type has no name");
    const std::string name = full_name(*short_name, find_string(object, "namespace").value_or(space));
    if (name.size() > kNameBytesMax) return invalid_schema("a name is too long");
    if (kind == "record") {
      const std::size_t dot = name.rfind('.');
      TRY(parse_fields(object, std::string_view(name).substr(0, dot == std::string::npos ? 0 : dot), type));
    } else if (kind == "fixed") {
      const auto size = find_integer<std::int32_t>(object, "size");
      if (!size || *size < 0) return invalid_schema("a fixed has no valid size");
      type.kind = Kind::fixed;
      type.size = static_cast<std::uint32_t>(*size);
      type.zero_width = *size == 0;
    } else {
      const json::array* symbols = find_array(object, "symbols");
      if (!symbols) return invalid_schema("an enum has no symbols");
      type.kind = Kind::enumeration;
      type.size = static_cast<std::uint32_t>(symbols->size());
    }
    // Avro forbids a second definition, but writers repeat one for two partition fields of the same type.
    named_[name] = types_.size();
    return add(std::move(type));
  }

  Result<> parse_fields(const json::object& object, std::string_view space, Type& record) {
    const json::array* fields = find_array(object, "fields");
    if (!fields) return invalid_schema("a record has no fields");
    record.kind = Kind::record;
    std::size_t zero_width = 0;
    for (const json::value& entry : *fields) {
      TRY_LET(Field field, parse_field(entry, space));
      zero_width += field.type->zero_width;
      record.depth = std::max(record.depth, field.type->depth + 1);
      record.fields.push_back(std::move(field));
    }
    zero_width_fields_ += zero_width;
    if (zero_width_fields_ > Schema::kZeroWidthFieldsMax) return invalid_schema("it has too many empty fields");
    record.zero_width = zero_width == record.fields.size();
    return Unit{};
  }

  Result<Field> parse_field(const json::value& entry, std::string_view space) {
    const json::object* object = entry.if_object();
    if (!object || !find_string(*object, "name") || !object->contains("type")) {
      return invalid_schema("a field needs a name and a type");
    }
    Field field{.name = std::string(*find_string(*object, "name")),
                .id = find_integer<std::int32_t>(*object, "field-id")};
    const std::size_t first_own = types_.size();
    const std::size_t outer_oldest = std::exchange(oldest_used_, kNone);
    TRY_LET(field.type, parse(object->at("type"), space));
    if (definitions_ == Schema::Definitions::keep && oldest_used_ >= first_own) {
      field.definition = std::make_shared<const std::string>(json::serialize(entry));
    }
    oldest_used_ = std::min(oldest_used_, outer_oldest);
    return field;
  }

  static constexpr std::size_t kNone = std::numeric_limits<std::size_t>::max();

  std::deque<Type>& types_;
  Schema::Definitions definitions_;
  std::map<std::string, std::size_t, std::less<>> named_;  // Indexes into types_.
  std::size_t zero_width_fields_ = 0;                      // In all records so far.
  std::size_t oldest_used_ = kNone;                        // The first named type that the current field refers to.
};

}  // namespace

Result<Schema> Schema::parse(std::string_view text, Definitions definitions) {
  if (text.size() > kSchemaBytesMax) return invalid_schema("it is too large");
  json::monotonic_resource memory;
  boost::system::error_code failure;
  json::parse_options options;
  options.max_depth = 4 * kDepthMax;  // A record takes three levels of JSON.
  const json::value document = json::parse(text, failure, &memory, options);
  if (failure) return invalid_schema(failure.message());
  Schema schema;
  schema.types_ = std::make_unique<std::deque<Type>>();
  TRY_LET(schema.root_, Parser(*schema.types_, definitions).parse(document, ""));
  return schema;
}

}  // namespace firn::iceberg::avro
