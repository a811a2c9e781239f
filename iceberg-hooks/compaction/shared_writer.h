#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "batch.h"
#include "batch_sizes.h"

namespace firn::iceberg::compaction {

/// Writes the outputs of one batch together with other nodes. It offers the shares, and writes each one itself that no
/// node takes or delivers.
///
/// Threads: the job's coroutine. Errors: as OutputWriter.
class SharedWriter {
 public:
  /// The context's options must have a board.
  SharedWriter(Context& context, const Limits& limits, Batch& batch)
      : context_(context), limits_(limits), batch_(batch) {}

  /// Once. Returns the number of bins that it has dealt with. The later ones are left for the next batch.
  Task<std::size_t> write(std::span<const Share> shares);
  /// After the commit or an error. Deletes all files of the batch, on any node, except those that a commit has named.
  Task<> clean_up(const std::set<std::string>& named_paths);

 private:
  Task<> write_here(const Share& share);
  Task<> collect(std::size_t index, const Share& share, std::chrono::steady_clock::time_point taken_by);
  Task<> load_entries();

  Context& context_;
  const Limits& limits_;
  Batch& batch_;
  std::int64_t own_cost_ = 0;
  std::chrono::duration<double> own_time_{0};
};

}  // namespace firn::iceberg::compaction
