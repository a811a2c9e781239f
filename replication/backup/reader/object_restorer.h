#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "firn/import/transfer.h"
#include "reader/run_context.h"

namespace firn::bucket_backup {

/// Copies objects of a point with the import's transfers. An object that exists with the same ETag is left alone, so a
/// repeated restore continues. One with other or unreadable bytes is replaced only on request.
///
/// Threads: io thread 0. The transfers use all io threads.
class ObjectRestorer {
 public:
  ObjectRestorer(const RunContext& context, const importing::Destination& destination);

  Task<> restore(std::vector<Row> rows);
  /// For rows that were restored before: copies only those whose keys are gone again.
  Task<> restore_missing(std::vector<Row> rows);
  /// Whether any key, or this key, may not be as the point has it.
  bool has_failed() const { return !failed_.empty(); }
  bool has_failed(const std::string& key) const;

 private:
  /// The state that the keys on one io thread share.
  struct ThreadState {
    ThreadState(importing::Session& session, importing::SourceBucket bucket) : source(session, std::move(bucket)) {}
    importing::Source source;
    importing::LastEncryption last_encryption;
  };

  Task<> dispatch(const Row& row);
  Task<> dispatch_if_missing(const Row& row);
  /// Returns whether the key is as the point has it.
  Task<bool> restore_row(const Row& row);
  Task<> attempt(importing::Worker& worker, const Row& row, std::string& difference);

  const RunContext& context_;
  const importing::Destination& destination_;
  std::vector<std::unique_ptr<ThreadState>> threads_;  // Each io thread uses its own element.
  std::set<std::string> failed_;
};

}  // namespace firn::bucket_backup
