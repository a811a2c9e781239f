#include "live_rows.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "gather.h"
#include "origins.h"
#include "scan.h"
#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;

/// Replaces each null by `inherited(position)`.
template <class Inherited>
void fill_nulls(Column& column, std::span<const std::int64_t> positions, const Inherited& inherited) {
  if (column.values() == positions.size()) return;
  const Column stored = std::exchange(column, column.empty_copy());
  column.definitions.append(positions.size(), column.definition_max);
  for (std::size_t row = 0, value = 0; row < positions.size(); ++row) {
    const bool null = stored.definitions[row] != stored.definition_max;
    column.bytes.append(bytes_of(null ? inherited(positions[row]) : load<std::int64_t>(stored.value(value++))));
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

}  // namespace

arrow::Result<Table> table_of(const RewriteTask& task, std::span<const std::int32_t> kept_columns) {
  std::set<std::int32_t> key_ids(kept_columns.begin(), kept_columns.end());
  for (const TaskInput& file : task.deletes) {
    if (file.file.equality_ids) key_ids.insert(file.file.equality_ids->begin(), file.file.equality_ids->end());
  }
  ARROW_ASSIGN_OR_RAISE(Table table, Table::parse(task.table, task.spec_id, std::move(key_ids)));
  if (table.properties.contains("encryption.key-id")) return Status::Invalid("the table is encrypted");
  return table;
}

Status LiveRows::read_deletes() {
  ARROW_ASSIGN_OR_RAISE(auto positions, PositionDeletes::read(task_.inputs, task_.deletes, host_));
  positions_.emplace(std::move(positions));
  return equalities_.read(task_.deletes);
}

Status LiveRows::scan(std::int64_t first_origin, const BatchSink& sink) {
  ARROW_ASSIGN_OR_RAISE(const Origins origins, Origins::of(task_.inputs));
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
    ARROW_RETURN_NOT_OK(scan_rows(host_, table_, task_.inputs[i].file, [&](Batch batch) {
      if (table_.has_lineage) inherit_lineage(task_.inputs[i], batch);
      Batch live = without_deleted(i, std::move(batch));
      for (std::int64_t& origin : live.origins) origin += first_origin + origins.start(i);
      return live.rows() == 0 ? Status::OK() : sink(std::move(live));
    }));
  }
  return Status::OK();
}

Batch LiveRows::without_deleted(std::size_t input, Batch batch) const {
  if (task_.deletes.empty()) return batch;
  std::vector<bool> deleted(batch.rows());
  const std::int64_t first = batch.origins.front();
  for (const std::int64_t position : positions_->in_range(input, first, std::ssize(deleted))) {
    deleted[position - first] = true;
  }
  equalities_.mark(input, batch, deleted);
  if (std::find(deleted.begin(), deleted.end(), true) == deleted.end()) return batch;
  std::vector<RowRef> live;
  for (std::uint32_t row = 0; row < deleted.size(); ++row) {
    if (!deleted[row]) live.push_back({0, row});
  }
  return gather(std::move(batch), live);
}

}  // namespace firn::iceberg::worker::rewriting
