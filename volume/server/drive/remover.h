#pragma once

#include <vector>

#include "server/drive/record_index.h"

namespace firn::volume {

/// Removes records from a drive's index. Their space returns when the janitor recycles their segments.
///
/// Threads: any I/O thread.
class RecordRemover {
 public:
  RecordRemover(DriveCore& core, RecordIndex& index) : core_(core), index_(index) {}

  Task<> remove(std::vector<ExtentId> extents);
  /// Keeps a record that was appended under a later epoch than `until`.
  Task<> remove_left(std::vector<RecordKey> keys, SetEpoch until);

 private:
  Task<std::vector<Index::Row>> look_up(std::vector<ExtentId> extents);
  Task<> remove_batch_left(std::vector<RecordKey> keys, SetEpoch until);
  Task<> remove_rows(std::vector<Index::Row> rows);

  DriveCore& core_;
  RecordIndex& index_;
};

}  // namespace firn::volume
