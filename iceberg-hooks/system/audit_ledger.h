#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"

namespace firn::iceberg::system {

struct Context;

/// After a crash, the records of about this last period are lost without being counted.
inline constexpr std::chrono::seconds kLedgerInterval{1};

/// How many audit records a process has had. The next start compares it with the table. Stored by position.
struct AuditLedger {
  std::string process;
  std::uint64_t seen = 0;
  std::uint64_t accounted = 0;  ///< In the table, as rows or in a row that counts lost records.
  bool is_closed = false;       ///< The process stopped in order, so `seen` is final.
  /// The spools that wait for their commit: the process that wrote each, and its number of records.
  std::vector<std::pair<std::string, std::uint64_t>> spools = {};
  friend bool operator==(const AuditLedger&, const AuditLedger&) = default;
};

/// Stored under the mark's name, for good: a spool may return at any time. Stored by position.
struct AuditMark {
  bool is_committed = false;
};

/// The name under which the table has the node's mark.
std::string audit_source(NodeId node);

/// Empty if the node has stored none.
Task<AuditLedger> load_audit_ledger(const Context& context, NodeId node);
Task<> store_audit_ledger(const Context& context, NodeId node, AuditLedger ledger);

/// The table has only the last mark of a source. Call this with that mark before a commit replaces it.
Task<> remember_audit_mark(const Context& context, std::string mark);
/// Whether `remember_audit_mark` has had this mark.
Task<bool> was_committed(const Context& context, std::string mark);

/// See SystemTables::await_audit_records.
Task<> await_audit_commit(const Context& context, NodeId node);

}  // namespace firn::iceberg::system
