#include "firn/iceberg/primitive_columns.h"

#include "firn/iceberg/json_shape.h"

namespace firn::iceberg {

std::vector<PrimitiveColumn> primitive_columns(const TableMetadata& table) {
  std::vector<PrimitiveColumn> columns;
  std::vector<const json::object*> structs;
  for (const json::value& schema : items(table.json(), "schemas")) structs.push_back(&schema.as_object());
  while (!structs.empty()) {
    const json::array& fields = items(*structs.back(), "fields");
    structs.pop_back();
    for (const json::value& field : fields) {
      const json::value& type = field.at("type");
      if (type.is_object() && text(type.get_object(), "type") == "struct") structs.push_back(&type.get_object());
      if (type.is_string()) columns.push_back({number(field.as_object(), "id"), type.get_string()});
    }
  }
  return columns;
}

}  // namespace firn::iceberg
