#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "context.h"
#include "firn/gateway/system_tables.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_access.h"
#include "rows.h"
#include "table_definition.h"

namespace firn::iceberg::system {

/// Appends rows to a system table. Each commit also sets the *mark* of its source, a table property, so that the source
/// can tell after any failure whether its rows arrived.
///
/// Threads: one coroutine on io thread 0. Other writers of the table may be on any node.
class TableWriter {
 public:
  /// `context` must outlive this object.
  TableWriter(const Context& context, TableDefinition definition, std::string_view source);
  ~TableWriter();

  /// Loads the table. Creates it and its warehouse if they are missing.
  Task<> open();
  /// The source's mark as of `open`. Empty if it has none.
  std::string mark() const;

  /// After `open`: stores the rows as data files that no snapshot names yet. Removes those that it stored from `rows`.
  Task<> stage(Rows& rows);
  std::size_t staged_files() const { return staged_.size(); }
  /// The staged files as a manifest, for `restage` in another process. Empty if there is none.
  Result<std::string> staged_manifest() const;
  /// From now on the contents of staged files also stay in memory, for `restage`.
  void keep_contents() { keeps_contents_ = true; }
  const std::vector<std::string>& staged_contents() const { return contents_; }
  /// After `open`: stages new copies of those files. The first ones may have been removed as orphans.
  Task<> restage(std::string_view manifest, std::vector<std::string>& contents);
  /// After `keep_contents` and `open`: replaces each staged file by a new copy. Only if no commit may have named them.
  Task<> rewrite_staged();
  /// After `open`: commits the staged files with the mark, unless the table has that mark already. After an error, open
  /// the table and repeat the call. Errc::revision_mismatch: another writer has set another mark.
  /// Errc::missing_table_file: the staged files are gone, or belong to a dropped table.
  Task<> commit(const std::string& new_mark);
  /// `stage` and `commit`, for a writer that is not used again after an error.
  Task<> append(Rows& rows, const std::string& new_mark);
  /// Deletes the staged files. Only if no commit may have named them.
  Task<> discard();

  /// After `open`: removes the rows that are older than `retention`, unless deletion is paused.
  Task<> expire(std::chrono::milliseconds retention);
  /// Ends the worker process.
  void rest();

 private:
  class Session;
  Task<metadata::Table> find_or_create(const gateway::SystemWarehouse& warehouse);
  Task<> stage_file(Rows& rows);
  Task<> keep_content(const DataFile& file);
  /// Returns its path.
  Task<std::string> write_data_file(std::string content);
  Task<> try_commit(const std::string& new_mark, const ManifestFile& manifest);

  const Context& context_;
  const TableDefinition definition_;
  const std::string source_;
  std::unique_ptr<Session> session_;
  TableVersion version_;
  std::vector<DataFile> staged_;
  bool keeps_contents_ = false;
  std::vector<std::string> contents_;
};

}  // namespace firn::iceberg::system
