#pragma once

#include <string_view>

#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg {

/// The catalog sets this property if a table's location was chosen with S3 rights that can be revoked. Rights to the
/// table then reach only its committed files. See docs/internals/decisions/0062.
inline constexpr std::string_view kSharedLocationProperty = "firn.shared-location";

inline bool has_shared_location(const TableMetadata& table) {
  return table.property(kSharedLocationProperty) == "true";
}

}  // namespace firn::iceberg
