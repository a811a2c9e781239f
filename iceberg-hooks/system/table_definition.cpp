#include "table_definition.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/metadata/system_prefix.h"

namespace firn::iceberg::system {
namespace {

namespace json = boost::json;

json::object struct_type(std::span<const Column> columns, int& last_id);

json::value column_type(const Column& column, int& last_id) {
  if (column.type == "map") {
    const int key_id = ++last_id;
    return json::object{{"type", "map"},         {"key-id", key_id},  {"key", "string"},
                        {"value-id", ++last_id}, {"value", "string"}, {"value-required", false}};
  }
  if (column.type != "list") return json::string(column.type);
  json::object list{{"type", "list"}, {"element-id", ++last_id}, {"element-required", true}};
  list["element"] = struct_type(column.members, last_id);
  return list;
}

/// Numbers the struct's own fields first.
json::object struct_type(std::span<const Column> columns, int& last_id) {
  int id = std::exchange(last_id, last_id + static_cast<int>(columns.size()));
  json::object type{{"type", "struct"}};
  json::array& fields = type["fields"].emplace_array();
  for (const Column& column : columns) {
    json::object field{{"id", ++id}, {"name", column.name}, {"required", column.required}};
    field["type"] = column_type(column, last_id);
    fields.push_back(std::move(field));
  }
  return type;
}

}  // namespace

std::string TableDefinition::key_prefix(std::string_view token) const {
  return fmt::format("{}{}/{}/{}", metadata::kSystemTablePrefix, name.name_space, name.table, token);
}

json::object creation_request(const TableDefinition& table, std::string_view token) {
  json::object request{{"name", table.name.table},
                       {"location", fmt::format("s3://{}/{}{}", table.name.warehouse, table.key_prefix(token),
                                                to_string(random_uuid()))}};
  int last_id = 0;
  request["schema"] = struct_type(table.columns, last_id);
  const auto time_id = std::ranges::find(table.columns, table.time_column, &Column::name) - table.columns.begin() + 1;
  request["partition-spec"].emplace_object()["fields"].emplace_array().push_back(
      json::object{{"name", fmt::format("{}_day", table.time_column)}, {"transform", "day"}, {"source-id", time_id}});
  // Old metadata files become orphans. If commits deleted them, a restored backup would name one that is gone.
  request["properties"] = json::object{{"write.metadata.previous-versions-max", "10"},
                                       {"write.metadata.compression-codec", "gzip"},
                                       {"write.parquet.compression-codec", "zstd"},
                                       {"write.parquet.compression-level", "1"}};
  return request;
}

}  // namespace firn::iceberg::system
