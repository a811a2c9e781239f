#pragma once

#include <arrow/result.h>
#include <parquet/schema.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "field.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// A field of a Parquet file. The legacy encodings of lists and maps look the same here as the standard ones.
struct FileField {
  enum class Shape : std::uint8_t { primitive, group, list, map, malformed };

  const parquet::schema::Node* node = nullptr;
  Shape shape = Shape::malformed;
  bool optional = false;
  std::int32_t id = kNoId;
  std::vector<FileField> children;  ///< As Field::children.
};

struct FileSchema {
  FileField root;
  bool mapped = false;  ///< The file has no field ids, so they come from the name mapping.

  /// `schema` must outlive the result.
  static arrow::Result<FileSchema> read(const parquet::SchemaDescriptor& schema,
                                        const std::optional<MappedField>& mapping);
};

}  // namespace firn::iceberg::worker::rewriting
