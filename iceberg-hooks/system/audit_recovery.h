#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "audit_buffer.h"
#include "context.h"
#include "rows.h"

namespace firn::iceberg::system {

/// Records that are in neither the table nor a buffer.
struct AuditLoss {
  std::string_view cause;
  NodeId node;
  std::uint64_t records = 0;
};

Rows loss_rows(const Context& context, const std::vector<AuditLoss>& losses);

struct WaitingSpool {
  std::string process;
  std::uint64_t records = 0;
  std::filesystem::path path;
};

/// The spools and the lost records of this node's earlier processes.
struct AuditLeftovers {
  std::vector<WaitingSpool> spools;
  std::vector<AuditLoss> losses;
};

/// Call it before this process stores its ledger. `mark` is this node's in the table.
Task<AuditLeftovers> find_audit_leftovers(const Context& context, std::string mark);
/// Adds those of the spool's rows that the table lacks. Call `remember_audit_mark` first. False if the file cannot
/// be read.
Task<bool> commit_spool(const Context& context, const SystemTableName& table, WaitingSpool waiting);

/// Reports the losses of retired nodes, which have no next process. Every node does this: a loss row is committed under
/// the retired node's mark, so the table gets it once.
///
/// Threads: io thread 0.
class RetiredAuditSources {
 public:
  /// `context` and `buffer` must outlive this object.
  RetiredAuditSources(const Context& context, AuditBuffer& buffer, SystemTableName table)
      : context_(context), buffer_(buffer), table_(std::move(table)) {}

  /// Looks at most once in three commit intervals.
  Task<> report_losses();

 private:
  Task<> report_loss(NodeId node);

  const Context& context_;
  AuditBuffer& buffer_;
  const SystemTableName table_;
  std::map<NodeId, bool> retired_;  // Whether the node's ledger is settled.
  std::chrono::steady_clock::time_point checked_at_ = {};
};

}  // namespace firn::iceberg::system
