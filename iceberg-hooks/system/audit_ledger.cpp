#include "audit_ledger.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "context.h"
#include "firn/base/sleep.h"
#include "firn/jobs/records.h"
#include "firn/objects/store.h"

namespace firn::iceberg::system {
namespace {

std::string audit_ledger_name(NodeId node) { return "audit/" + audit_source(node); }
std::string audit_marks_name(const Context& context) { return audit_ledger_name(context.options.node) + "/marks"; }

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
  constexpr std::size_t kMarksMax = 200;
  const std::string name = audit_marks_name(context);
  CO_TRY_LET(AuditMarks known, co_await jobs::load_record<AuditMarks>(context.store.metadata(), name));
  if (mark.empty() || std::ranges::count(known.marks, mark) > 0) co_return Unit{};
  if (known.marks.size() >= kMarksMax) known.marks.erase(known.marks.begin());
  known.marks.push_back(std::move(mark));
  co_return co_await jobs::store_record(context.store.metadata(), name, known);
}

Task<bool> was_committed(const Context& context, std::string mark) {
  if (mark.empty()) co_return false;
  const std::string name = audit_marks_name(context);
  CO_TRY_LET(const AuditMarks known, co_await jobs::load_record<AuditMarks>(context.store.metadata(), name));
  co_return std::ranges::count(known.marks, mark) > 0;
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
