#pragma once

#include <arrow/result.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "firn/iceberg/row_map.h"

namespace firn::iceberg::worker::rewriting {

/// Converts between origins and rows of inputs.
class Origins {
 public:
  static arrow::Result<Origins> of(std::span<const TaskInput> inputs) {
    Origins origins;
    for (const TaskInput& input : inputs) {
      std::int64_t end = 0;
      if (input.file.record_count < 0 || __builtin_add_overflow(origins.total(), input.file.record_count, &end)) {
        return arrow::Status::Invalid("the manifest entry of ", input.file.path, " has an invalid row count");
      }
      origins.starts_.push_back(end);
    }
    return origins;
  }

  std::int64_t start(std::size_t input) const { return starts_[input]; }
  std::int64_t total() const { return starts_.back(); }

  void add_to(RowMapWriter& map, std::span<const std::int64_t> origins) const {
    for (std::size_t i = 0; i < origins.size();) {
      // As std::upper_bound, whose branches sorted rows would mispredict.
      auto end = starts_.begin() + 1;
      for (std::ptrdiff_t left = std::ssize(starts_) - 1; left > 1; left -= left / 2) {
        end += __builtin_unpredictable(end[left / 2 - 1] <= origins[i]) ? left / 2 : 0;
      }
      RowRun run{static_cast<std::uint32_t>(end - starts_.begin() - 1), origins[i] - end[-1], 1};
      for (++i; i < origins.size() && origins[i] == origins[i - 1] + 1 && origins[i] < *end; ++i) ++run.count;
      map.add(run);
    }
  }

 private:
  std::vector<std::int64_t> starts_{0};
};

}  // namespace firn::iceberg::worker::rewriting
