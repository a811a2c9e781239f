#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "batch.h"
#include "bins.h"

namespace firn::iceberg::compaction {

/// Sorts the files of one bin into a run of files. Workers first sort parts of the rows into temporary files, and then
/// merge one range of keys each.
///
/// Threads: the job's io thread. Errors: as Worker. No file is left on error.
class BinSorter {
 public:
  /// `whole` has all inputs and deletes. `output` has the same, and receives the pieces. All must outlive this object.
  BinSorter(Context& context, const Limits& limits, const Batch& batch, const RewriteTask& whole, Output& output)
      : context_(context), limits_(limits), batch_(batch), whole_(whole), output_(output) {}

  /// Once.
  Task<> run();

 private:
  Task<> sort_and_merge();
  Task<> prepare_tasks();
  Task<> sort_part(std::size_t index);
  /// The lower end of each output's range.
  std::vector<std::string> split_places() const;
  Task<> merge_range(std::size_t index);

  Context& context_;
  const Limits& limits_;
  const Batch& batch_;
  const RewriteTask& whole_;
  Output& output_;
  metadata::Encryption encryption_;
  RunMark mark_;
  std::vector<SortTask> tasks_;
  std::deque<ScratchFile> scratch_;  // By task.
  std::vector<Sorted> sorted_;       // By task.
  std::vector<std::string> places_;
  std::uint64_t digest_ = 0;  // The digest of the sorted rows, minus that of the outputs so far.
  std::int64_t rows_ = 0;     // Likewise.
};

}  // namespace firn::iceberg::compaction
