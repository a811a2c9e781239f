#include "rewrite.h"

#include <parquet/exception.h>

#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "batch.h"
#include "equality_deletes.h"
#include "firn/iceberg/row_map.h"
#include "output.h"
#include "position_deletes.h"
#include "scan.h"
#include "sorter.h"
#include "table.h"
#include "values.h"

namespace firn::iceberg::worker {
namespace rewriting {
namespace {

using arrow::Status;

// These fit a process of 512 MiB. Equality deletes take their memory from the sort's budget.
constexpr std::size_t kSortBytes = 176 << 20, kSortBytesMin = 32 << 20;
constexpr std::int64_t kRowGroupMemoryBytes = 96 << 20, kSmallRowGroupMemoryBytes = 48 << 20;

/// Converts between origins and rows of inputs.
class Origins {
 public:
  static arrow::Result<Origins> of(std::span<const TaskInput> inputs) {
    Origins origins;
    for (const TaskInput& input : inputs) {
      std::int64_t end = 0;
      if (input.file.record_count < 0 || __builtin_add_overflow(origins.total(), input.file.record_count, &end)) {
        return Status::Invalid("the manifest entry of ", input.file.path, " has an invalid row count");
      }
      origins.starts_.push_back(end);
    }
    return origins;
  }

  std::int64_t start(std::size_t input) const { return starts_[input]; }
  std::int64_t total() const { return starts_.back(); }

  void add_to(RowMapWriter& map, std::span<const std::int64_t> origins) const {
    for (std::size_t i = 0; i < origins.size();) {
      const auto end = std::ranges::upper_bound(starts_, origins[i]);
      RowRun run{static_cast<std::uint32_t>(end - starts_.begin() - 1), origins[i] - end[-1], 1};
      for (++i; i < origins.size() && origins[i] == origins[i - 1] + 1 && origins[i] < *end; ++i) ++run.count;
      map.add(run);
    }
  }

 private:
  std::vector<std::int64_t> starts_{0};
};

/// Replaces each null by `inherited(position)`.
template <class Inherited>
void fill_nulls(Column& column, std::span<const std::int64_t> positions, const Inherited& inherited) {
  if (column.values() == positions.size()) return;
  const Column stored = std::exchange(column, column.empty_copy());
  column.definitions.assign(positions.size(), column.definition_max);
  for (std::size_t row = 0, value = 0; row < positions.size(); ++row) {
    const bool null = stored.definitions[row] != stored.definition_max;
    column.bytes += bytes_of(null ? inherited(positions[row]) : load<std::int64_t>(stored.value(value++)));
  }
}

/// Materialises the lineage that rows inherit from their file. Rows of a file without a first row id get their ids
/// from the output's manifest entry.
void inherit_lineage(const TaskInput& input, Batch& batch) {
  if (const auto first = input.file.first_row_id) {
    fill_nulls(batch.columns.end()[-2], batch.origins, [&](std::int64_t position) { return *first + position; });
  }
  fill_nulls(batch.columns.back(), batch.origins, [&](std::int64_t) { return input.sequence_number; });
}

/// Reads the rows of a task's inputs that no delete removes.
class LiveRows {
 public:
  LiveRows(const RewriteTask& task, const Table& table, Host& host, PositionDeletes positions)
      : task_(task),
        table_(table),
        host_(host),
        positions_(std::move(positions)),
        equalities_(host, table, task.inputs) {}

  Status read_equality_deletes() { return equalities_.read(task_.deletes); }
  std::size_t memory_bytes() const { return equalities_.memory_bytes(); }

  Status scan(const Origins& origins, const BatchSink& sink) {
    for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
      ARROW_RETURN_NOT_OK(scan_rows(host_, table_, task_.inputs[i].file, [&](Batch batch) {
        if (table_.has_lineage) inherit_lineage(task_.inputs[i], batch);
        Batch live = without_deleted(i, std::move(batch));
        for (std::int64_t& origin : live.origins) origin += origins.start(i);
        return live.rows() == 0 ? Status::OK() : sink(std::move(live));
      }));
    }
    return Status::OK();
  }

 private:
  Batch without_deleted(std::size_t input, Batch batch) const {
    std::vector<bool> deleted(batch.rows());
    const std::int64_t first = batch.origins.front();
    for (const std::int64_t position : positions_.in_range(input, first, std::ssize(deleted))) {
      deleted[position - first] = true;
    }
    equalities_.mark(input, batch, deleted);
    if (std::find(deleted.begin(), deleted.end(), true) == deleted.end()) return batch;
    const IndexedBatch indexed(std::move(batch));
    std::vector<Slice> slices;
    for (std::uint32_t row = 0; row < deleted.size(); ++row) {
      if (!deleted[row]) add_row(slices, indexed, row);
    }
    return slices.empty() ? Batch() : gather(slices);
  }

  const RewriteTask& task_;
  const Table& table_;
  Host& host_;
  PositionDeletes positions_;
  EqualityDeletes equalities_;
};

/// Adds the live rows to `digest` before they are sorted.
arrow::Result<Rewritten> write_output(const RewriteTask& task, const Table& table, const Origins& origins, Host& host,
                                      RowDigest& digest) {
  ARROW_ASSIGN_OR_RAISE(auto positions, PositionDeletes::read(task.inputs, task.deletes, host));
  LiveRows live(task, table, host, std::move(positions));
  ARROW_RETURN_NOT_OK(live.read_equality_deletes());

  const bool sort = task.sort && !table.sort_order.empty();
  const bool crowded = sort || live.memory_bytes() > kSortBytesMin;
  const Output::Limits limits{origins.total(), crowded ? kSmallRowGroupMemoryBytes : kRowGroupMemoryBytes};
  ARROW_ASSIGN_OR_RAISE(Output output, Output::create(host, table, limits));
  RowMapWriter map;
  const BatchSink write = [&](Batch batch) {
    origins.add_to(map, batch.origins);
    return output.write(std::move(batch));
  };
  Sorter sorter(table.sort_order, kSortBytes - std::min(live.memory_bytes(), kSortBytes - kSortBytesMin), write);
  ARROW_RETURN_NOT_OK(live.scan(origins, [&](Batch batch) {
    digest.add(batch);
    return sort ? sorter.add(std::move(batch)) : write(std::move(batch));
  }));
  ARROW_RETURN_NOT_OK(sorter.flush());

  Rewritten result{.rows = map.finish(), .input_rows = origins.total()};
  ARROW_ASSIGN_OR_RAISE(result.file, output.finish());
  if (!result.file) return result;
  result.file->path = task.output_path;
  result.file->partition = task.inputs.front().file.partition;
  if (sort && sorter.fully_sorted()) result.file->sort_order_id = table.sort_order_id;
  return result;
}

/// Reads the stored output back. The rows get their origins from the row map, so the digest covers that too.
arrow::Result<RowDigest> digest_of_output(const Rewritten& result, const Table& table, const Origins& origins,
                                          Host& host) {
  RowDigest digest;
  if (!result.file) return digest;
  RowMapReader map(result.rows);
  RowRun run;
  ARROW_RETURN_NOT_OK(scan_rows(host, table, *result.file, [&](Batch batch) {
    for (std::int64_t& origin : batch.origins) {
      if (run.count == 0) run = map.next().value_or(RowRun());
      if (run.count-- <= 0) return Status::Invalid("the output has more rows than its inputs");
      origin = origins.start(run.input) + run.first++;
    }
    digest.add(batch);
    return Status::OK();
  }));
  return digest;
}

arrow::Result<Rewritten> run(const RewriteTask& task, Host& host) {
  std::set<std::int32_t> key_ids;
  for (const TaskInput& file : task.deletes) {
    if (file.file.equality_ids) key_ids.insert(file.file.equality_ids->begin(), file.file.equality_ids->end());
  }
  ARROW_ASSIGN_OR_RAISE(const Table table, Table::parse(task.table, task.spec_id, std::move(key_ids)));
  if (table.properties.contains("encryption.key-id")) return Status::Invalid("the table is encrypted");
  ARROW_ASSIGN_OR_RAISE(const Origins origins, Origins::of(task.inputs));
  RowDigest expected;
  ARROW_ASSIGN_OR_RAISE(Rewritten result, write_output(task, table, origins, host, expected));
  ARROW_ASSIGN_OR_RAISE(const RowDigest stored, digest_of_output(result, table, origins, host));
  if (stored != expected) return Status::Invalid("the output differs from its inputs when it is read back");
  return result;
}

}  // namespace
}  // namespace rewriting

arrow::Result<Rewritten> rewrite(const RewriteTask& task, Host& host) {
  try {
    return rewriting::run(task, host);
  } catch (const parquet::ParquetStatusException& error) {
    return error.status();
  } catch (const parquet::ParquetException& error) {
    return arrow::Status::Invalid("cannot write the output: ", error.what());
  }
}

}  // namespace firn::iceberg::worker
