#pragma once

#include <arrow/status.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "field.h"
#include "padded_array.h"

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
  PaddedArray<std::int16_t> definitions;
  PaddedArray<std::int16_t> repetitions;  ///< Empty unless `repeated`.
  PaddedBytes bytes;                      ///< The stored values that are not null.
  PaddedArray<std::uint32_t> ends;        ///< The end of each value in `bytes`. Empty unless `width` is 0.

  static Column of(const Leaf& leaf) { return {leaf.type.width, leaf.definition_max, leaf.repetition_max > 0}; }
  Column empty_copy() const { return {width, definition_max, repeated}; }

  std::size_t values() const { return width != 0 ? bytes.size() / width : ends.size(); }
  std::size_t offset(std::size_t index) const { return width != 0 || index == 0 ? index * width : ends[index - 1]; }
  std::string_view value(std::size_t index) const {
    return {bytes.data() + offset(index), offset(index + 1) - offset(index)};
  }
  template <class Visit>
  void for_each_value(const Visit& visit) const {
    const char* const first = bytes.data();
    const std::uint32_t* const stops = ends.data();
    for (std::size_t i = 0, count = values(), step = width, start = 0; i < count; ++i) {
      const std::size_t stop = step != 0 ? start + step : stops[i];
      visit(std::string_view(first + start, stop - start));
      start = stop;
    }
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

  /// Whether each row has exactly one value.
  bool is_dense() const { return !repeated && values() == definitions.size(); }
  /// The values of a column whose width is that of T.
  template <class T>
  std::span<const T> as() const {
    return {reinterpret_cast<const T*>(bytes.data()), bytes.size() / sizeof(T)};
  }
  std::size_t memory_bytes() const;

  /// The place that is `rows` rows after the start of a row, or the end.
  Position skip_rows(Position from, std::size_t rows) const;
  void append(const Column& from, Position first, Position last);
  void truncate(Position last);
  void shrink_to_fit();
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

/// Faster than std::count, because it counts in lanes of 16 bits.
std::size_t count_level(std::span<const std::int16_t> levels, std::int16_t level);

}  // namespace firn::iceberg::worker::rewriting
