#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/parquet/footer.h"

namespace firn::iceberg {

struct LineageField {
  std::string_view name;
  std::int32_t id;
};
inline constexpr LineageField kRowIdField{"_row_id", 2'147'483'540};
inline constexpr std::array kLineageFields{kRowIdField, LineageField{"_last_updated_sequence_number", 2'147'483'539}};

struct LineageColumn {
  LineageField field;
  std::size_t leaf = 0;  ///< In the output. The input has the column if it has this many leaves.
  bool required = false;
};

/// The part of a stitched file's footer that follows from one input's schema and writer.
struct OutputSchema {
  thrift::Value file;  ///< A FileMetaData without rows, row groups and key-value metadata.
  std::string shape;   ///< Equal for inputs that can be stitched together.
  std::vector<LineageColumn> lineage;
  /// Key-value pairs that change how values are read. They are part of the shape.
  std::vector<thrift::Value> reader_settings;
  /// Key-value pairs that repeat the schema, unless columns were added. Any other pair may describe the input's rows,
  /// and is dropped.
  std::vector<thrift::Value> schema_copies;
};

/// With `lineage`, appends the lineage columns that the input lacks.
Result<OutputSchema> output_schema(const parquet::Footer& input, bool lineage);

}  // namespace firn::iceberg
