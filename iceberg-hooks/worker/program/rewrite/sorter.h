#pragma once

#include <arrow/status.h>
#include <arrow/util/compression.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <span>

#include "batch.h"
#include "keys.h"
#include "sorted_run.h"

namespace firn::iceberg::worker::rewriting {

/// A stable merge sort whose runs are kept compressed in memory. If they outgrow their budget, it passes on the rows
/// that it has and starts again, so that the output consists of several sorted parts.
///
/// Memory: the budget, and 32 MiB of rows that are not sorted yet.
class Sorter {
 public:
  /// `order` must outlive the sorter.
  Sorter(std::span<const KeyField> order, std::size_t budget_bytes, BatchSink sink);

  arrow::Status add(Batch batch);
  /// Passes all rows to the sink.
  arrow::Status flush();
  /// Whether the sink has received all rows in one sorted part.
  bool fully_sorted() const { return parts_ <= 1; }

 private:
  /// A batch with its sort keys.
  struct Keyed {
    Keyed(Batch batch, std::span<const KeyField> order);
    IndexedBatch rows;
    Column keys;
  };

  arrow::Status sort_pending(const BatchSink& sink);
  arrow::Status store_run();
  arrow::Status merge_runs();

  std::span<const KeyField> order_;
  std::size_t budget_bytes_;
  BatchSink sink_;
  std::unique_ptr<arrow::util::Codec> codec_;
  std::deque<Keyed> pending_;
  std::deque<SortedRun> runs_;
  std::size_t pending_bytes_ = 0, run_bytes_ = 0;
  int parts_ = 0;
};

}  // namespace firn::iceberg::worker::rewriting
