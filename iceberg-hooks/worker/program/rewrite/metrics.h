#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "batch.h"
#include "firn/iceberg/manifest.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// Collects the column statistics of a manifest entry, as the table's `write.metadata.metrics.*` properties ask.
/// Columns in lists and maps get only their size.
class Metrics {
 public:
  /// `table` must outlive this object.
  explicit Metrics(const Table& table);

  void add(const Batch& batch);
  /// `column_bytes` has the stored size of each leaf.
  void describe(std::span<const std::int64_t> column_bytes, DataFile& file) const;

 private:
  struct ColumnMetrics {
    /// The length to which bounds are truncated. 0 for counts without bounds, and nothing for no statistics.
    std::optional<std::size_t> length;
    std::int64_t values = 0, nulls = 0, nans = 0;
    std::optional<std::string> lowest, highest;  ///< Stored values.
    unsigned uuid_signs = 0;                     ///< A bit for each combination of signs that a UUID's halves had.

    void add(const Type& type, const Column& column);
    template <class Order>
    void extend(const Column& column, const Order& order);
  };

  const Table& table_;
  std::vector<ColumnMetrics> columns_;
};

}  // namespace firn::iceberg::worker::rewriting
