#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "firn/iceberg/worker_tasks.h"

namespace firn::iceberg {

/// Consecutive rows of one input.
struct RowRun {
  std::uint32_t input = 0;
  std::int64_t first = 0, count = 0;
};

/// Takes the output's rows in order, and joins adjacent runs.
class RowMapWriter {
 public:
  void add(RowRun run);
  RowMap finish();

 private:
  RowRun open_;
  std::string encoded_;
};

/// Returns the runs in the output's order. `map` must outlive it.
class RowMapReader {
 public:
  explicit RowMapReader(const RowMap& map) : rest_(map.encoded) {}
  /// Nothing at the end, or if the map is malformed.
  std::optional<RowRun> next();
  /// Whether the whole map was read.
  bool finished() const { return rest_.empty(); }

 private:
  std::string_view rest_;
};

/// The number of rows in the output. Nothing if the map is malformed or names a row that the inputs do not have.
std::optional<std::int64_t> mapped_rows(const RowMap& map, std::span<const TaskInput> inputs);

}  // namespace firn::iceberg
