#include "audit_ledger.h"

#include <fmt/format.h>

#include <optional>

#include "context.h"
#include "firn/base/sleep.h"
#include "firn/jobs/records.h"
#include "firn/objects/store.h"

namespace firn::iceberg::system {
namespace {

std::string audit_ledger_name(NodeId node) { return "audit/" + audit_source(node); }
std::string audit_mark_name(const std::string& mark) { return "audit/mark/" + mark; }

}  // namespace

std::string audit_source(NodeId node) { return fmt::format("node-{}", node.value); }

Task<AuditLedger> load_audit_ledger(const Context& context, NodeId node) {
  const std::string name = audit_ledger_name(node);
  co_return co_await jobs::load_record<AuditLedger>(context.store.metadata(), name);
}

Task<> store_audit_ledger(const Context& context, NodeId node, AuditLedger ledger) {
  const std::string name = audit_ledger_name(node);
  co_return co_await jobs::store_record(context.store.metadata(), name, ledger);
}

Task<> remember_audit_mark(const Context& context, std::string mark) {
  CO_TRY_LET(const bool is_known, co_await was_committed(context, mark));
  if (mark.empty() || is_known) co_return Unit{};
  const AuditMark known{.is_committed = true};
  co_return co_await jobs::store_record(context.store.metadata(), audit_mark_name(mark), known);
}

Task<bool> was_committed(const Context& context, std::string mark) {
  if (mark.empty()) co_return false;
  CO_TRY_LET(const auto known, co_await jobs::load_record<AuditMark>(context.store.metadata(), audit_mark_name(mark)));
  co_return known.is_committed;
}

Task<> await_audit_commit(const Context& context, NodeId node) {
  const auto deadline = context.clock.steady_now() + context.options.commit_interval + 10 * kLedgerInterval;
  co_await async_sleep(2 * kLedgerInterval);
  for (std::optional<std::uint64_t> wanted;;) {
    CO_TRY_LET(const AuditLedger ledger, co_await load_audit_ledger(context, node));
    if (!wanted) wanted = ledger.seen;
    const bool has_all = ledger.accounted >= *wanted && ledger.spools.empty();
    if (has_all || ledger.is_closed || context.clock.steady_now() > deadline) co_return Unit{};
    co_await async_sleep(kLedgerInterval);
  }
}

}  // namespace firn::iceberg::system
