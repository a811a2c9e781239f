#pragma once

#include <arrow/status.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "field.h"

/// Rows in memory, in Parquet's own model: each primitive field is a column of definition levels, repetition levels and
/// values. One code path thus serves every type and any nesting, and no value passes through another type system.
namespace firn::iceberg::worker::rewriting {

/// A place in a column.
struct Position {
  std::uint32_t level = 0, value = 0;
};

/// Holds less than 4 GiB.
struct Column {
  std::uint32_t width = 0;  ///< As Type::width.
  std::int16_t definition_max = 0;
  bool repeated = false;
  std::vector<std::int16_t> definitions;
  std::vector<std::int16_t> repetitions;  ///< Empty unless `repeated`.
  std::string bytes;                      ///< The stored values that are not null.
  std::vector<std::uint32_t> ends;        ///< The end of each value in `bytes`. Empty unless `width` is 0.

  static Column of(const Leaf& leaf) { return {leaf.type.width, leaf.definition_max, leaf.repetition_max > 0}; }
  Column empty_copy() const { return {width, definition_max, repeated}; }

  std::size_t values() const { return width != 0 ? bytes.size() / width : ends.size(); }
  std::size_t offset(std::size_t index) const { return width != 0 || index == 0 ? index * width : ends[index - 1]; }
  std::string_view value(std::size_t index) const {
    return {bytes.data() + offset(index), offset(index + 1) - offset(index)};
  }
  /// Completes a value whose bytes were appended to `bytes`.
  void end_value() {
    if (width == 0) ends.push_back(static_cast<std::uint32_t>(bytes.size()));
  }
  Position end() const {
    return {static_cast<std::uint32_t>(definitions.size()), static_cast<std::uint32_t>(values())};
  }
  std::size_t size_bytes() const {
    return bytes.size() + 2 * (definitions.size() + repetitions.size()) + 4 * ends.size();
  }

  /// Removes the first rows and returns them.
  Column take_rows(std::size_t rows);
};

struct Batch {
  std::vector<Column> columns;
  /// For each row, its position in the concatenation of the task's inputs.
  std::vector<std::int64_t> origins;

  std::size_t rows() const { return origins.size(); }
  std::size_t memory_bytes() const;
};

/// Receives batches that are not empty.
using BatchSink = std::function<arrow::Status(Batch)>;

/// A batch with random access to its rows.
class IndexedBatch {
 public:
  explicit IndexedBatch(Batch batch);

  const Batch& batch() const { return batch_; }
  /// `row` may be the number of rows.
  Position start(std::size_t column, std::uint32_t row) const {
    return starts_[column].empty() ? Position{row, row} : starts_[column][row];
  }
  /// The approximate size of each row.
  std::vector<std::uint32_t> row_bytes() const;
  std::size_t memory_bytes() const;

 private:
  Batch batch_;
  std::vector<std::vector<Position>> starts_;  ///< Empty for a column with exactly one value in each row.
};

/// Consecutive rows of a batch.
struct Slice {
  const IndexedBatch* from = nullptr;
  std::uint32_t first = 0, count = 0;
};
/// Adds a row, by extending the last slice if possible.
void add_row(std::vector<Slice>& slices, const IndexedBatch& from, std::uint32_t row);
/// Copies the rows in order. Needs at least one slice.
Batch gather(std::span<const Slice> slices);

/// A digest of rows and their origins that depends neither on their order nor on how they are split into batches.
struct RowDigest {
  std::int64_t rows = 0;
  std::uint64_t sum = 0;

  void add(const Batch& batch);
  friend bool operator==(const RowDigest&, const RowDigest&) = default;
};

}  // namespace firn::iceberg::worker::rewriting
