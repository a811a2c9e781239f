#pragma once

#include <arrow/result.h>
#include <parquet/column_reader.h>
#include <parquet/file_reader.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "batch.h"
#include "projection.h"

namespace firn::iceberg::worker::rewriting {

/// Reads one leaf of the table from one row group. Parquet's library reports malformed pages by exceptions.
///
/// Memory: a page and the dictionary of the file's column, and the buffered rows.
class LeafReader {
 public:
  /// All arguments must outlive the reader.
  LeafReader(const Leaf& leaf, const LeafSource& source, parquet::RowGroupReader& group);

  /// Buffers `rows` rows, or fewer if they exceed `bytes` or the column ends. Returns the number of complete rows in
  /// the buffer, which is 0 only at the end.
  arrow::Result<std::size_t> fill(std::size_t rows, std::size_t bytes);
  Column take(std::size_t rows);
  /// Frees the page and the dictionary. They are read again, with the pages before, once more rows are needed.
  void suspend();

 private:
  std::size_t complete_rows() const;
  arrow::Status resume();
  arrow::Status decode(std::size_t levels);
  std::string_view decoded_value(std::size_t index) const;
  bool can_copy(std::size_t bytes) const;
  arrow::Status copy_decoded();
  bool repeats_only_existing_lists() const;
  bool copy_values();
  arrow::Status convert_decoded(std::size_t bytes);
  arrow::Status inexact() const;
  arrow::Status invalid(std::string_view problem) const;

  const Leaf& leaf_;
  const LeafSource& source_;
  parquet::RowGroupReader& group_;
  std::shared_ptr<parquet::ColumnReader> reader_;  ///< Null while suspended, or if the leaf has no column.
  parquet::Type::type physical_ = parquet::Type::UNDEFINED;
  std::size_t physical_width_ = 0;
  bool same_levels_ = true;  ///< The file's definition levels are the leaf's.
  std::int64_t levels_ = 0;
  std::int64_t levels_left_ = 0;  ///< Not decoded yet.

  // Decoded from the current page. Byte arrays point into it.
  std::vector<std::int16_t> definitions_, repetitions_;
  std::vector<parquet::ByteArray> values_;  ///< Storage for values of any physical type.
  std::size_t decoded_bytes_ = 0;
  Position next_, end_;
  std::int16_t previous_definition_ = -1;

  Column buffer_;
  std::size_t started_rows_ = 0;
};

}  // namespace firn::iceberg::worker::rewriting
