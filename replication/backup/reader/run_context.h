#pragma once

#include <cstddef>
#include <vector>

#include "firn/bucket_backup/runs.h"
#include "firn/import/session.h"
#include "format/index.h"
#include "format/point.h"

namespace firn::bucket_backup {

/// The state that the parts of one restore or verification share. All outlives them. Threads: io thread 0.
struct RunContext {
  importing::Session& session;
  importing::BucketReport& report;
  const Request& request;
  Archive& archive;
  const Point& point;
  const Root& root;

  IndexReader read_index() const { return {archive, root.runs}; }
  void fail(std::string key, std::string reason) const {
    session.report.fail(report, {.key = std::move(key), .reason = std::move(reason)});
  }
  /// Reports a row that has no version at the target.
  void fail_skipped(const Row& row) const { fail(row.key, "the backup has skipped it: " + row.reason); }
  void note(const std::string& text) const { session.report.note(request.bucket, text); }
};

/// So many rows are worked on at once.
inline constexpr std::size_t kRowsPerBatch = 2000;

/// The next rows that are not deleted and whose keys begin with `prefix`. Empty at the end.
inline Task<std::vector<Row>> next_rows(IndexReader& index, const std::string& prefix) {
  std::vector<Row> rows;
  while (rows.size() < kRowsPerBatch) {
    CO_TRY_LET(const Row* const row, co_await index.peek());
    if (row == nullptr || !row->key.starts_with(prefix)) break;
    if (row->state != Row::State::deleted) rows.push_back(*row);
    index.pop(*row);
  }
  co_return rows;
}

inline metadata::SourceVersion target_version(const Row& row) { return {row.version_id, row.etag, row.size_bytes}; }

}  // namespace firn::bucket_backup
