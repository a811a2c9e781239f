#include "audit_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <utility>

#include "audit_spool.h"
#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/base/runtime.h"
#include "firn/metadata/entries.h"
#include "firn/objects/store.h"

namespace firn::iceberg::system {
namespace {

constexpr std::string_view kRetiredLedgerKind = "audit-retired";

}  // namespace

std::vector<AuditLoss> AuditRecovery::losses_of(const AuditLedger& earlier, NodeId node, std::uint64_t kept) const {
  // The mark is ahead of the ledger if a crash came between the two writes.
  const std::string mark = writer_.mark_of(audit_source(node));
  const bool is_its_mark = mark.find(earlier.process) != std::string::npos;
  const std::uint64_t accounted = std::max(earlier.accounted, is_its_mark ? parse_leading_number(mark).value_or(0) : 0);
  const std::uint64_t records = earlier.seen - std::min(accounted + kept, earlier.seen);
  if (earlier.process.empty() || (records == 0 && earlier.is_closed)) return {};
  log::warn("the audit table lacks {}{} records of the last run of {}", earlier.is_closed ? "" : "at least ", records,
            node == context_.options.node ? "this node" : fmt::format("the retired node {}", node.value));
  return {{earlier.is_closed ? "Shutdown" : "Crash", node, records}};
}

Task<AuditLeftovers> AuditRecovery::of_earlier_processes() {
  CO_TRY_LET(AuditLedger earlier, co_await load_audit_ledger(context_, context_.options.node));
  using Spools = std::vector<AuditSpool>;
  const std::function<Result<Spools>()> take = [this] { return take_spools(context_.options.drives); };
  CO_TRY_LET(Spools spools, co_await run_blocking<Spools>(context_.runtime, take));
  AuditLeftovers left;
  std::uint64_t kept = 0;  // Of the previous process.
  for (AuditSpool& spool : spools) {
    // Only the previous process's commit is still the source's mark.
    const bool is_previous = spool.ledger.process == earlier.process;
    if (is_previous) earlier = spool.ledger;
    if (!spool.mark.empty() && (!is_previous || spool.mark == writer_.mark())) continue;
    Rows rows{std::move(spool.chunks)};
    if (is_previous) kept = rows.count();
    std::ranges::move(rows.chunks, std::back_inserter(left.rows.chunks));
  }
  left.losses = losses_of(earlier, context_.options.node, kept);
  co_return left;
}

/// A retired node has no next process. It gets one period for its last commit, and then one other node counts its loss.
Task<AuditLeftovers> AuditRecovery::of_retired_node() {
  const auto now = context_.clock.steady_now();
  if (context_.options.node == NodeId{} || now - retired_checked_at_ <= 3 * context_.options.commit_interval) {
    co_return AuditLeftovers{};
  }
  for (const auto& [node, is_settled] : retired_) {
    if (!is_settled) co_return co_await settle(node);
  }
  CO_TRY_LET(const metadata::MapRecord map, co_await context_.store.metadata().cluster_map());
  retired_checked_at_ = now;
  for (const metadata::NodeRecord& record : map.nodes) {
    if (record.retired) retired_.try_emplace(record.node, false);
  }
  co_return AuditLeftovers{};
}

Task<AuditLeftovers> AuditRecovery::settle(NodeId node) {
  CO_TRY_LET(const AuditLedger earlier, co_await load_audit_ledger(context_, node));
  CO_TRY(co_await writer_.open());
  metadata::ChangeEntries claim{.scope = metadata::kClusterScope};
  claim.changes.push_back({.action = metadata::EntryChange::Action::put,
                           .kind = std::string(kRetiredLedgerKind),
                           .key = audit_source(node),
                           .expected = metadata::kAbsent});
  const auto claimed = co_await metadata::change_entries(context_.store.metadata(), std::move(claim));
  if (!claimed && claimed.code() != Errc::revision_mismatch) co_return claimed.error();
  retired_[node] = true;
  AuditLeftovers left;
  if (claimed) left.losses = losses_of(earlier, node, 0);
  co_return left;
}

}  // namespace firn::iceberg::system
