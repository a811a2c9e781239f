#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "firn/iceberg/json_shape.h"

namespace firn::iceberg {

/// A field, list element, map key or map value.
struct Column {
  std::string name;  ///< The full name, with dots.
  std::string type;  ///< Without parameters: "decimal", "struct".
  bool required = false;
  bool in_collection = false;  ///< Below a list or a map.
  bool in_optional = false;    ///< Below a field that is not required.
  bool has_initial_default = false;

  bool is_primitive() const { return type != "struct" && type != "list" && type != "map" && type != "variant"; }
};

/// Maps the field ids of a request to the assigned ones.
using FieldIds = std::map<std::int64_t, std::int64_t>;

/// A validated schema, in a canonical form so that equal schemas have equal JSON.
class Schema {
 public:
  static Result<Schema> parse(json::object schema);

  /// Numbers the columns from 1, all fields of a struct before their children, and records the mapping in `ids`.
  json::object with_fresh_ids(FieldIds& ids) const;
  /// Rejects the types and defaults that need a later format version.
  Result<> check_format(int format_version) const;
  /// Adds this schema to `schemas` unless an equal one is there. Returns its schema id.
  Result<std::int64_t> add_to(json::array& schemas) const;

  const Column* find(std::int64_t id) const;
  /// The id of the column with this full name.
  std::optional<std::int64_t> id_of(std::string_view name) const;
  std::int64_t highest_id() const { return columns_.empty() ? 0 : columns_.rbegin()->first; }
  const json::object& json() const { return json_; }

 private:
  Result<> index_struct(json::object& type, const Column& parent);
  Result<> index_collection(json::object& type, const Column& parent);
  Result<> index_column(std::int64_t id, json::value& type, Column column);
  Result<> check_identifiers();

  json::object json_;
  std::map<std::int64_t, Column> columns_;
  std::map<std::string, std::int64_t, std::less<>> ids_by_name_;
  std::size_t name_bytes_ = 0;
};

/// Validates each schema of a metadata file and puts it into canonical form.
Result<> normalize_schemas(json::array& schemas);

}  // namespace firn::iceberg
