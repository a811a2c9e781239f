#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "batch.h"

namespace firn::iceberg::worker::rewriting {

/// The counts and bounds of a column in a page, a row group or a file.
struct Summary {
  /// Bounds of variable length are cut here. That is longer than any that is written, so a cut shows.
  static constexpr std::size_t kBoundBytesMax = 17 << 10;

  std::int64_t levels = 0, nulls = 0, nans = 0;
  std::optional<std::string> lowest, highest;  ///< Stored values other than NaN. -0.0 is less than 0.0.
  unsigned uuid_signs = 0;                     ///< A bit for each combination of signs that a UUID's halves had.

  /// Sets all but `levels` and `nulls`.
  static Summary of_values(const Type& type, const Column& column);
  void merge(const Type& type, const Summary& other);
};

}  // namespace firn::iceberg::worker::rewriting
