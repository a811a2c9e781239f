#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg {

struct PrimitiveColumn {
  std::int64_t id = 0;
  std::string_view type;  ///< As written. A view into the table's metadata.
};

/// The columns that can be partition sources: they may be in a struct, but not in a list or map. A column appears once
/// for each schema that has it, the last schema first.
std::vector<PrimitiveColumn> primitive_columns(const TableMetadata& table);

}  // namespace firn::iceberg
