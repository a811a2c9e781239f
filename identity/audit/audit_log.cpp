#include "firn/audit/audit_log.h"

#include <fmt/format.h>

#include <chrono>
#include <iterator>
#include <string_view>
#include <utility>

#include "firn/base/metrics.h"
#include "firn/base/try.h"
#include "firn/identity/principal.h"

namespace firn::audit {
namespace {

using gateway::append_json_text;

/// About 25,000 lines.
constexpr std::size_t kPendingBytesMax = 16 << 20;
constexpr std::size_t kUserAgentBytesMax = 256;

Counter& dropped_counter(const char* sink) {
  return metrics().counter("firn_audit_dropped_total", "Audit records that were not written or delivered",
                           {{"sink", sink}});
}

void append_unless_empty(std::string& out, std::string_view name, std::string_view value) {
  if (!value.empty()) append_json_text(out, name, value);
}

void append_check(std::string& out, const gateway::AuditCheck& check) {
  out.append(check.allowed ? R"("decision":"allow")" : R"("decision":"deny")");
  append_json_text(out, "action", check.action);
  append_json_text(out, "resource", check.resource);
  append_json_text(out, "reason", check.reason);
  append_unless_empty(out, "policy", check.policy);
  append_unless_empty(out, "sid", check.sid);
}

void append_caller(std::string& out, const gateway::AuditRecord& record) {
  const identity::Principal* const principal = record.principal;
  append_json_text(out, "principal", principal != nullptr ? std::string_view(principal->arn) : "anonymous");
  append_json_text(out, "access_key", record.access_key);
  if (principal != nullptr) {
    append_json_text(out, "account", principal->account);
    if (principal->is_temporary()) append_unless_empty(out, "parent_key", principal->session.parent_key);
    for (const auto& [key, value] : principal->context) {
      if (key == "jwt:iss" || key == "jwt:sub") append_json_text(out, key == "jwt:iss" ? "issuer" : "subject", value);
    }
  }
  append_json_text(out, "source_address", record.source_address);
  append_json_text(out, "peer", record.peer);
  append_json_text(out, "user_agent", record.user_agent.substr(0, kUserAgentBytesMax));
}

void append_targets(std::string& out, const gateway::AuditRecord& record) {
  if (record.targets.empty()) return;
  std::string members;
  for (const auto& [name, value] : record.targets) append_json_text(members, name, value);
  out.append(R"(,"target":{)").append(members, 1).push_back('}');
}

void append_decisions(std::string& out, const gateway::AuditRecord& record) {
  out.push_back(',');
  if (record.decisive == nullptr) {
    out.append(R"("decision":"none","action":"","resource":"")");
    return;
  }
  append_check(out, *record.decisive);
  if (record.checks.size() == 1) return;
  out.append(R"(,"checks":[)");
  for (const gateway::AuditCheck& check : record.checks) {
    out.append(&check == record.checks.data() ? "{" : ",{");
    append_check(out, check);
    out.push_back('}');
  }
  out.push_back(']');
  if (record.checks_omitted > 0) out.append(R"(,"checks_omitted":)").append(std::to_string(record.checks_omitted));
}

void append_record(std::string& out, const gateway::AuditRecord& record) {
  gateway::begin_json_line(out, record.time);
  out.append(R"(,"version":1)");
  append_json_text(out, "request_id", record.request_id);
  append_caller(out, record);
  append_json_text(out, "operation", record.operation);
  append_json_text(out, "method", record.method);
  append_json_text(out, "path", record.raw_path);
  append_targets(out, record);
  append_decisions(out, record);
  append_json_text(out, "error_code", record.error_code);
  fmt::format_to(std::back_inserter(out), R"(,"status":{},"received_bytes":{},"sent_bytes":{},"duration_us":{}}})",
                 record.status, record.received_bytes, record.sent_bytes,
                 std::chrono::duration_cast<std::chrono::microseconds>(record.duration).count());
}

}  // namespace

Result<std::unique_ptr<AuditLog>> AuditLog::open(boost::asio::io_context& io, metadata::Client& metadata,
                                                 Options options) {
  std::unique_ptr<AuditLog> log(new AuditLog);
  log->table_ = options.table;
  if (!options.path.empty()) {
    TRY_LET(log->file_, gateway::LineLog::open({options.path, "audit log", kPendingBytesMax}, dropped_counter("file")));
  }
  if (!options.target.empty()) {
    log->forwarder_ =
        std::make_unique<events::Forwarder>(io, metadata, std::move(options.target), dropped_counter("target"));
  }
  return log;
}

void AuditLog::record(const gateway::AuditRecord& record) {
  if (table_ != nullptr) table_->record(record);
  if (!file_ && !forwarder_) return;
  thread_local std::string line;
  line.clear();
  append_record(line, record);
  if (forwarder_) forwarder_->offer(std::string(record.request_id), line);
  line.push_back('\n');
  if (file_) file_->write(line);
}

void AuditLog::reopen() {
  if (file_) file_->reopen();
}

void AuditLog::stop() {
  if (forwarder_) forwarder_->stop();
}

}  // namespace firn::audit
