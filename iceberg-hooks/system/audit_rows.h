#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/gateway/audit.h"
#include "table_definition.h"

/// The columns of the audit table: docs/operations/audit.md.
namespace firn::iceberg::system {

TableDefinition audit_definition(const SystemTableName& name);
void append_audit_row(std::string& out, const gateway::AuditRecord& record, NodeId node);
/// A row that stands for `count` records that the table will never have.
void append_loss_row(std::string& out, UnixMs time, NodeId node, std::uint64_t count, std::string_view cause);

}  // namespace firn::iceberg::system
