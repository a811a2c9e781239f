#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "batch.h"

namespace firn::iceberg::worker::rewriting {

/// A batch with random access to its rows. Its dense columns have no definition levels.
class IndexedBatch {
 public:
  IndexedBatch() = default;
  explicit IndexedBatch(Batch batch);

  const Batch& batch() const { return batch_; }
  /// The start of each row, and the end. Null for a dense column.
  const Position* starts(std::size_t column) const { return starts_[column].data(); }
  /// The approximate size of each row.
  std::vector<std::uint32_t> row_bytes() const;
  std::size_t memory_bytes() const;
  /// Frees a column that will not be read again.
  void release(std::size_t column);

 private:
  Batch batch_;
  std::vector<PaddedArray<Position>> starts_;
};

/// A row in one of several batches.
struct RowRef {
  std::uint32_t source = 0, row = 0;
  friend auto operator<=>(const RowRef&, const RowRef&) = default;
};

/// Copies rows of one column out of several batches, which must outlive it. At least one batch must have rows.
class ColumnGather {
 public:
  ColumnGather(std::span<const IndexedBatch> batches, std::size_t column);

  Column copy(std::span<const RowRef> rows) const;

 private:
  struct Arrays {
    const char* bytes = nullptr;
    const std::uint32_t* ends = nullptr;
    const std::int16_t *definitions = nullptr, *repetitions = nullptr;
    const Position* starts = nullptr;
  };

  void copy_repeated(std::span<const RowRef> rows, Column& to) const;
  /// Returns the values of the rows that are not null.
  PaddedArray<RowRef> copy_definitions(std::span<const RowRef> rows, Column& to) const;
  /// Here `RowRef::row` is the index of a value.
  void copy_values(std::span<const RowRef> values, Column& to) const;
  template <class Word>
  void copy_words(std::span<const RowRef> values, Column& to) const;

  Column model_;
  std::vector<Arrays> sources_;
  bool dense_ = true;
};

std::vector<std::int64_t> gather_origins(std::span<const IndexedBatch> batches, std::span<const RowRef> rows);
/// Copies the first `columns` columns of the rows.
Batch gather(std::span<const IndexedBatch> batches, std::span<const RowRef> rows, std::size_t columns);
/// Copies rows of one batch, which is source 0.
Batch gather(Batch batch, std::span<const RowRef> rows);

}  // namespace firn::iceberg::worker::rewriting
