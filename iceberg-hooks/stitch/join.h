#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/parquet/footer.h"
#include "source.h"

namespace firn::iceberg {

/// A stitched file: one range of each input, then the tail.
struct Joined {
  std::vector<parquet::Region> ranges;
  std::string tail;  ///< Column indexes, lineage chunks and offset indexes, the footer.
  std::string shape;
  std::int64_t rows = 0;
  std::int64_t size_bytes = 0;
  std::vector<std::int64_t> split_offsets;
};

/// Lays out a file with the row groups of `sources`, which are surveyed and have their indexes. At least one. With
/// `lineage`, each row keeps its row id and sequence number. The caller bounds the sum of `tail_bytes`.
Result<Joined> join(std::span<const StitchSource> sources, bool lineage);

}  // namespace firn::iceberg
