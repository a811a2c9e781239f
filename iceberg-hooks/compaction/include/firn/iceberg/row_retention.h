#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/compaction.h"
#include "firn/iceberg/table_job.h"

/// Removes a table's old partitions in a `delete` snapshot. It reads no rows. See docs/tables/row-retention.md.
namespace firn::iceberg {

/// A data file goes once its partition, by `column`, ended more than `age` ago.
struct RowRetention {
  std::chrono::seconds age{0};
  std::int32_t column = 0;  ///< A field id, so the rule follows a renamed column.
  std::string table_uuid;   ///< In another table, the same field id is another column.

  friend bool operator==(const RowRetention&, const RowRetention&) = default;
};

/// The field id of the column `name`, or without a name that of the current spec's only time column.
/// Errc::invalid_argument, with a reason for operators, unless that column partitions the table by time.
Result<std::int32_t> find_retention_column(const TableMetadata& table, std::string_view name);
/// Returns the column's name. Errc::unprocessable, with a reason for operators, if the rule no longer fits the table.
Result<std::string> check_row_retention(const TableMetadata& table, const RowRetention& rule);

struct RetentionOptions {
  std::optional<RowRetention> rule;
  /// Asked before each commit. False if the rule has changed or deletion is paused.
  std::function<Task<bool>()> may_commit;
  /// An automatic run that a hold has stopped is due again after at most this long.
  std::chrono::milliseconds hold_poll{0};
};

/// Commits to the main branch as a compaction with the options `commits` would, and under the same holds.
Task<JobReport> retain_rows(const TableJob& job, const RetentionOptions& options, const CompactionOptions& commits);

/// The rows that a run would remove now, as docs/tables/row-retention.md lists the fields. Reads only manifests.
Task<boost::json::object> preview_row_retention(const TableJob& job, const RowRetention& rule);

}  // namespace firn::iceberg
