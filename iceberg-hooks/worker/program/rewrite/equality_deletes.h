#pragma once

#include <arrow/status.h>

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory_resource>
#include <string_view>
#include <vector>

#include "batch.h"
#include "firn/iceberg/worker_tasks.h"
#include "host.h"
#include "keys.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// The keys of equality delete files. A row costs one lookup for each distinct set of key columns, however many files
/// there are.
class EqualityDeletes {
 public:
  /// Fails if the keys of all files need too much memory.
  arrow::Status add(Host& host, const Table& table, const TaskInput& file);

  /// Sets `deleted[row]` for the rows that match a delete with a higher sequence number. `batch` has all leaves.
  void mark(const Batch& batch, std::int64_t sequence_number, std::vector<bool>& deleted) const;
  std::size_t memory_bytes() const;

 private:
  struct KeySet {
    std::vector<KeyField> fields;  ///< For batches of all leaves.
    std::int64_t newest = 0;
    boost::unordered_flat_map<std::string_view, std::int64_t, std::hash<std::string_view>> sequence_numbers;
  };

  arrow::Status insert(KeySet& set, const Column& keys, std::int64_t sequence_number);

  std::pmr::monotonic_buffer_resource keys_;
  std::size_t key_bytes_ = 0;
  std::map<std::vector<std::size_t>, KeySet> sets_;  ///< By their leaves, in ascending order.
};

}  // namespace firn::iceberg::worker::rewriting
