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

namespace firn::iceberg::system {

/// Records that are in neither the table nor a buffer.
struct AuditLoss {
  std::string_view cause;
  NodeId node;
  std::uint64_t records = 0;
};

/// What this node's earlier processes have left and lost.
struct AuditLeftovers {
  std::vector<std::filesystem::path> due_spools;
  std::optional<AuditLoss> loss;
};

/// Call it before this process stores its ledger or commits. `mark` is this node's in the table.
Task<AuditLeftovers> find_audit_leftovers(const Context& context, std::string mark);
/// Adds the rows of a due spool to the table, unless it has them, and removes the file. Call it after this process has
/// stored its ledger: until then, the file tells the next process that the rows are not lost.
Task<> commit_spool(const Context& context, const SystemTableName& table, std::filesystem::path path);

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
