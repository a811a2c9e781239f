#pragma once

#include <cstdint>
#include <string>

namespace firn::iceberg::system {

/// How many audit records a process has had. The next start compares it with the table. Stored by position.
struct AuditLedger {
  std::string process;
  std::uint64_t seen = 0;
  std::uint64_t accounted = 0;  ///< In the table, as rows or in a row that counts lost records.
  bool is_closed = false;       ///< The process stopped in order, so `seen` is final.
  friend bool operator==(const AuditLedger&, const AuditLedger&) = default;
};

}  // namespace firn::iceberg::system
