#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/table_job.h"

/// Throughout this library, Errc::unprocessable means that nothing may be removed, and its message says why.
namespace firn::iceberg::cleanup {

/// Where a job may remove files.
struct TableScope {
  std::string uuid;          ///< In lower case.
  std::string prefix;        ///< The table's location as a key prefix: empty, or ending in '/'.
  std::string extra_prefix;  ///< The same for the job's extra location. Empty if there is none.
  /// The store rejects the move of a live file, and the catalog rejects a commit that names a moved file.
  bool guarded = false;
  bool is_pinned = true;  ///< False while a registered table is being pinned. No file may be removed then.

  bool contains(std::string_view key) const {
    return key.starts_with(prefix) || (!extra_prefix.empty() && key.starts_with(extra_prefix));
  }
};

Error refusal(std::string reason);

/// The table's UUID in lower case. Errc::unprocessable if it has none.
Result<std::string> uuid_of(const TableMetadata& table);
/// Errc::unprocessable if the table's properties or location forbid all removal, or with `needs_pins` if it is not
/// fully pinned.
Task<TableScope> scope_of(const TableJob& job, const TableMetadata& table, bool needs_pins = true);

/// Completes the report of a run that ended with `result`. A refusal becomes part of the reason.
Result<JobReport> conclude(JobReport report, const Result<>& result);
/// Makes the job due within a day, since the cause of a rejection may pass without a commit.
void retry_later(JobReport& report, UnixMs now);

/// Passes each page of a listing to `page`.
Task<> for_each_page(objects::Store& store, metadata::ListQuery query, std::function<Task<>(metadata::ListPage)> page);

}  // namespace firn::iceberg::cleanup
