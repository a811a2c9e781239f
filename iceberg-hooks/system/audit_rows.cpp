#include "audit_rows.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "firn/iceberg/row_encoding.h"
#include "firn/identity/principal.h"

namespace firn::iceberg::system {
namespace {

using gateway::AuditCheck;
using gateway::AuditRecord;

constexpr std::size_t kAgentBytesMax = 256;

constexpr auto kCheckColumns = std::to_array<Column>({{"decision"}, {"action"}, {"resource"}});
constexpr auto kAuditColumns = std::to_array<Column>({
    {"time", "timestamptz", true},
    {"node", "int", true},
    {"request_id"},
    {"principal"},
    {"access_key"},
    {"account"},
    {"parent_key"},
    {"issuer"},
    {"subject"},
    {"source_address"},
    {"peer"},
    {"user_agent"},
    {"operation", "string", true},
    {"method"},
    {"bucket"},
    {"key"},
    {"path"},
    {"target", "map"},
    {"decision"},
    {"action"},
    {"resource"},
    {"reason"},
    {"policy"},
    {"sid"},
    {"checks", "list", false, kCheckColumns},
    {"checks_omitted", "long"},
    {"error_code"},
    {"status", "int"},
    {"received_bytes", "long"},
    {"sent_bytes", "long"},
    {"duration_us", "long"},
    {"lost_records", "long"},
});

std::string_view claim_of(const identity::Principal& principal, std::string_view name) {
  const auto found = std::ranges::find(principal.context, name, &identity::NameValues::value_type::first);
  return found == principal.context.end() ? std::string_view() : found->second;
}

void encode_caller(RowEncoder& row, const AuditRecord& record) {
  const identity::Principal* const principal = record.principal;
  const bool is_temporary = principal != nullptr && principal->is_temporary();
  row.text(principal != nullptr ? std::string_view(principal->arn) : "anonymous");
  row.text_or_null(record.access_key);
  row.text_or_null(principal != nullptr ? std::string_view(principal->account) : "");
  row.text_or_null(is_temporary ? std::string_view(principal->session.parent_key) : "");
  row.text_or_null(principal != nullptr ? claim_of(*principal, "jwt:iss") : "");
  row.text_or_null(principal != nullptr ? claim_of(*principal, "jwt:sub") : "");
  row.text_or_null(record.source_address);
  row.text_or_null(record.peer);
  row.text_or_null(record.user_agent.substr(0, kAgentBytesMax));
}

void encode_check(RowEncoder& row, const AuditCheck& check) {
  row.text(check.allowed ? "allow" : "deny");
  row.text(check.action);
  row.text(check.resource);
}

void encode_decisions(RowEncoder& row, const AuditRecord& record) {
  if (const AuditCheck* const check = record.decisive) {
    encode_check(row, *check);
    row.text_or_null(check->reason);
    row.text_or_null(check->policy);
    row.text_or_null(check->sid);
  } else {
    row.text("none");
    for (int column = 0; column < 5; ++column) row.null();
  }
  if (record.checks.size() > 1) {
    row.items(record.checks.size());
    for (const AuditCheck& check : record.checks) {
      row.structure();
      encode_check(row, check);
    }
  } else {
    row.null();
  }
  record.checks_omitted == 0 ? row.null() : row.int64(static_cast<std::int64_t>(record.checks_omitted));
}

}  // namespace

TableDefinition audit_definition(const SystemTableName& name) {
  return {name, name.name_space + '/' + name.table, kAuditColumns, "time"};
}

void append_audit_row(std::string& out, const AuditRecord& record, NodeId node) {
  RowEncoder row(out, kAuditColumns.size() - 1);
  row.int64(record.time * 1000);
  row.int32(static_cast<std::int32_t>(node.value));
  row.text(record.request_id);
  encode_caller(row, record);
  row.text(record.operation);
  row.text_or_null(record.method);
  row.text_or_null(record.bucket);
  row.text_or_null(record.key);
  row.text_or_null(record.bucket.empty() ? record.raw_path : "");
  record.targets.empty() ? row.null() : row.items(record.targets.size());
  for (const auto& [name, value] : record.targets) {
    row.text(name);
    row.text(value);
  }
  encode_decisions(row, record);
  row.text_or_null(record.error_code);
  row.int32(static_cast<std::int32_t>(record.status));
  row.int64(static_cast<std::int64_t>(record.received_bytes));
  row.int64(static_cast<std::int64_t>(record.sent_bytes));
  row.int64(record.duration / std::chrono::microseconds(1));
}

void append_loss_row(std::string& out, UnixMs time, NodeId node, std::uint64_t count, std::string_view cause) {
  RowEncoder row(out, kAuditColumns.size());
  for (const Column& column : kAuditColumns) {
    if (column.name == "time") {
      row.int64(time * 1000);
    } else if (column.name == "node") {
      row.int32(static_cast<std::int32_t>(node.value));
    } else if (column.name == "lost_records") {
      row.int64(static_cast<std::int64_t>(count));
    } else {
      row.text_or_null(column.name == "operation" ? "AuditRecordsLost" : column.name == "error_code" ? cause : "");
    }
  }
}

}  // namespace firn::iceberg::system
