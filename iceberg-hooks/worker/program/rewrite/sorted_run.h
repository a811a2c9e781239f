#pragma once

#include <arrow/result.h>
#include <arrow/util/compression.h>

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "batch.h"

namespace firn::iceberg::worker::rewriting {

/// A queue of batches that are kept compressed in memory.
class SortedRun {
 public:
  /// `codec` must outlive the run.
  explicit SortedRun(arrow::util::Codec& codec) : codec_(codec) {}

  /// All batches must have the same columns.
  arrow::Status push(Batch batch);
  bool empty() const { return blocks_.empty(); }
  arrow::Result<Batch> pop();

  /// The memory that the run needs while it is read, if nothing was popped yet.
  std::size_t memory_bytes() const;

 private:
  struct Block {
    std::string compressed;
    std::size_t size_bytes = 0;
  };

  arrow::util::Codec& codec_;
  std::vector<Column> columns_;  ///< Without rows.
  std::deque<Block> blocks_;
  std::size_t compressed_bytes_ = 0, block_bytes_max_ = 0;
};

}  // namespace firn::iceberg::worker::rewriting
