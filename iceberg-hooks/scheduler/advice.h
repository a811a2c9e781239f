#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "context.h"
#include "firn/iceberg/scan_log.h"
#include "firn/jobs/job.h"
#include "records.h"

/// Tells from a table's scans which columns it should be clustered by.
namespace firn::iceberg {

struct Advice {
  struct Column {
    std::string name;
    double scan_share = 0;     ///< The share of scans that filter on the column.
    double skipped_share = 0;  ///< An estimate: of their bytes, those that clustering would let them skip.
    bool pays = false;         ///< Their saving so far exceeds the cost of sorting the table.
    bool is_ordered = false;   ///< The table's order already serves them.
  };
  double scans = 0;
  std::vector<Column> columns;          ///< The most used first. Without those that partitions already serve.
  std::vector<std::string> cluster_by;  ///< One or two of them, or none. It is best for all scans together.
  std::vector<ScanShape> shapes;        ///< The scans that it follows from.
  /// After a choice of Firn's: the bytes that scans plan, over those before. And the column whose scans lost most.
  std::optional<double> planned_ratio;
  std::string worst_column;
  std::vector<std::string> undone;  ///< Earlier choices that did harm.
};

/// `policy` is the effective one. Its columns stay advised while they are used, although their scans now read little.
Task<Advice> read_advice(SchedulerContext& context, const TableKey& key, const TableMetadata& table,
                         const Policy& policy, const TableSchedule& schedule);
boost::json::object to_json(const Advice& advice);

/// If the policy's columns are kAdvisedColumns, replaces them by those that the schedule has chosen.
void apply_chosen_columns(Policy& policy, const TableSchedule& schedule, const TableMetadata& table);
/// Chooses the advised columns, at most once a week. Undoes a choice at once if scans plan more bytes than before it.
Task<> follow_advice(SchedulerContext& context, const TableKey& key, const TableMetadata& table, Policy policy,
                     TableSchedule& schedule);

/// One step of the job that adds the scans of this node to the stored counts.
Task<jobs::Outcome> store_scan_counts(SchedulerContext& context);

}  // namespace firn::iceberg
