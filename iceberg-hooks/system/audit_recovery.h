#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "audit_ledger.h"
#include "context.h"
#include "rows.h"
#include "table_writer.h"

namespace firn::iceberg::system {

/// Records that are in neither the table nor a buffer.
struct AuditLoss {
  std::string_view cause;
  NodeId node;
  std::uint64_t records = 0;
};

/// What other processes have left. No later call or other node finds it again, so the caller must account for it.
struct AuditLeftovers {
  Rows rows;
  std::vector<AuditLoss> losses;
};

/// Finds the audit records that this node's earlier processes and retired nodes did not commit.
///
/// Threads: io thread 0.
class AuditRecovery {
 public:
  /// Both must outlive this object.
  AuditRecovery(const Context& context, TableWriter& writer) : context_(context), writer_(writer) {}

  /// Call it once, with the writer open, before this process stores its ledger.
  Task<AuditLeftovers> of_earlier_processes();
  /// Settles at most one node in each call.
  Task<AuditLeftovers> of_retired_node();

 private:
  /// `kept` records of `earlier` were found on a drive.
  std::vector<AuditLoss> losses_of(const AuditLedger& earlier, NodeId node, std::uint64_t kept) const;
  Task<AuditLeftovers> settle(NodeId node);

  const Context& context_;
  TableWriter& writer_;
  std::map<NodeId, bool> retired_;  // Whether the node's ledger is settled.
  std::chrono::steady_clock::time_point retired_checked_at_ = {};
};

}  // namespace firn::iceberg::system
