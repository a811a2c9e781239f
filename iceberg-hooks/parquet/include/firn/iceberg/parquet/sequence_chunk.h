#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/iceberg/parquet/footer.h"

namespace firn::iceberg::parquet {

/// The values of an optional top-level INT64 column: first, first + step, and so on. The last must not overflow.
struct Sequence {
  std::string_view column;
  std::int64_t rows = 0;              ///< At least 1.
  std::optional<std::int64_t> first;  ///< Nothing: all values are null.
  std::int64_t step = 0;              ///< 0 or 1.
};

struct SequenceChunk {
  Chunk chunk;
  std::string pages;
  std::string offset_index;
};

/// Encodes a column chunk that will lie at `offset`. Delta encoding makes it about one byte for 40 rows.
SequenceChunk encode_sequence(const Sequence& sequence, std::int64_t offset);

}  // namespace firn::iceberg::parquet
