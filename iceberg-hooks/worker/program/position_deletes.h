#pragma once

#include <arrow/result.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "firn/iceberg/worker_tasks.h"
#include "host.h"

namespace firn::iceberg::worker {

/// The rows of a task's inputs that position delete files and deletion vectors remove.
class PositionDeletes {
 public:
  /// Applies the specification's rules on paths and sequence numbers. Ignores equality delete files.
  static arrow::Result<PositionDeletes> read(std::span<const TaskInput> inputs, std::span<const TaskInput> deletes,
                                             Host& host);
  PositionDeletes(PositionDeletes&&) noexcept;
  ~PositionDeletes();

  /// The deleted positions of input number `input` in [first, first + count), ascending.
  std::vector<std::int64_t> in_range(std::size_t input, std::int64_t first, std::int64_t count) const;
  /// Whether this deletes every row that `other` deletes. Both must have the same inputs.
  bool contains_all(const PositionDeletes& other) const;

 private:
  struct State;
  explicit PositionDeletes(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace firn::iceberg::worker
