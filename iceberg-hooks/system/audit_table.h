#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "audit_buffer.h"
#include "audit_ledger.h"
#include "audit_recovery.h"
#include "audit_spool.h"
#include "context.h"
#include "firn/jobs/job.h"
#include "table_writer.h"

namespace firn::iceberg::system {

/// Moves this node's audit records into the table, and accounts for those that it loses.
///
/// Threads: io thread 0.
class AuditTable {
 public:
  /// Both must outlive this object.
  AuditTable(const Context& context, AuditBuffer& buffer, const SystemTableName& name);

  std::vector<jobs::Job> jobs();
  /// Commits what is left, or else leaves it on a drive. The jobs do nothing afterwards.
  boost::asio::awaitable<void> close();
  std::optional<SystemTables::Trouble> trouble() const;

 private:
  using Time = std::chrono::steady_clock::time_point;

  Task<jobs::Outcome> write_step();
  Task<jobs::Outcome> count_step();
  /// Opens the writer. The first call that can takes over from earlier processes.
  Task<> open();
  Task<> recover(std::string mark);
  std::string next_mark() const;
  void update_ledger();
  Task<> store_ledger();
  /// Returns the records that it has committed.
  Task<std::uint64_t> flush(bool commits);
  /// The rows and losses of other processes.
  Task<> commit_leftovers();
  void take_rows();
  Task<> stage_rows();
  Task<> stage_losses();
  Task<std::uint64_t> commit();
  void note_loss(const AuditLoss& loss);
  void inherit_loss(const AuditLoss& loss);
  /// Everything that this process has not committed, without marks.
  AuditSpool uncommitted() const;
  /// On failure, `spool` has the rows that the table may lack.
  Task<> commit_last_rows(AuditSpool& spool);

  const Context& context_;
  AuditBuffer& buffer_;
  const SystemTableName name_;
  TableWriter writer_;
  RetiredAuditSources retired_;
  AuditLedger ledger_, stored_ledger_;
  std::uint64_t inherited_ = 0;  // Lost by earlier processes. They count as seen by this one.
  bool is_recovered_ = false, has_opened_ = false;
  std::vector<WaitingSpool> spools_;

  Rows taken_;
  std::vector<AuditLoss> losses_;
  std::uint64_t staged_records_ = 0;  // Including those that staged rows count as lost.
  std::uint64_t commits_ = 0;
  std::uint64_t seen_before_ = 0;  // At the previous step.
  bool is_in_doubt_ = false;       // A commit may have happened, so nothing more is staged until it is resolved.

  Time committed_at_ = {}, expired_at_ = {};
  std::optional<Time> busy_since_;
  unsigned failures_ = 0;
  std::string failure_;
};

}  // namespace firn::iceberg::system
