#pragma once

#include <arrow/result.h>
#include <parquet/schema.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "conversion.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// The stored values of a file's identity partition fields by source id. Nothing stands for null.
using PartitionConstants = std::map<std::int32_t, std::optional<std::string>>;

/// Says how one leaf of the table is read from a file.
struct LeafSource {
  /// Stands for a null in a required field.
  static constexpr std::int16_t kNotAllowed = -1;

  /// The file's column. If the file lacks the leaf, this is another column of the innermost struct that it has, and
  /// tells where that struct exists. It is -1 if the struct exists once in every row.
  int column = -1;
  std::optional<Conversion> conversion;   ///< Nothing if the file lacks the leaf.
  std::string constant;                   ///< The value if the file lacks the leaf.
  std::vector<std::int16_t> definitions;  ///< The leaf's definition level for each level of `column`.
  /// For each repetition level that the leaf shares with `column`, the lowest definition level of `column` that has it.
  std::vector<std::int16_t> repeats_from{0};
};

/// Resolves the table's leaves, in order, by the specification's rules for column projection.
arrow::Result<std::vector<LeafSource>> project(const Table& table, const parquet::SchemaDescriptor& file,
                                               const PartitionConstants& partition);

}  // namespace firn::iceberg::worker::rewriting
