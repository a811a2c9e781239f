#include "audit_recovery.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <vector>

#include "audit_ledger.h"
#include "audit_rows.h"
#include "audit_spool.h"
#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/base/runtime.h"
#include "firn/metadata/client.h"
#include "firn/objects/store.h"
#include "table_writer.h"

namespace firn::iceberg::system {
namespace {

/// Nothing if the process stopped in order and the table or a spool has all its records. `kept` were in a spool.
std::optional<std::uint64_t> missing_records(const AuditLedger& earlier, std::string_view mark, std::uint64_t kept) {
  // The mark is ahead of the ledger if a crash came between the two writes.
  const bool is_its_mark = mark.find(earlier.process) != std::string_view::npos;
  const std::uint64_t accounted = std::max(earlier.accounted, is_its_mark ? parse_leading_number(mark).value_or(0) : 0);
  const std::uint64_t records = earlier.seen - std::min(accounted + kept, earlier.seen);
  if (earlier.process.empty() || (records == 0 && earlier.is_closed)) return std::nullopt;
  return records;
}

}  // namespace

Task<AuditLeftovers> take_audit_leftovers(const Context& context, std::string mark) {
  CO_TRY_LET(AuditLedger earlier, co_await load_audit_ledger(context, context.options.node));
  using Spools = std::vector<AuditSpool>;
  const std::function<Result<Spools>()> take = [&context] { return take_spools(context.options.drives); };
  CO_TRY_LET(Spools spools, co_await run_blocking<Spools>(context.runtime, take));
  AuditLeftovers left;
  std::uint64_t kept = 0;  // Of the previous process.
  for (AuditSpool& spool : spools) {
    // Only the previous process's commit is still the source's mark.
    const bool is_previous = spool.ledger.process == earlier.process;
    if (is_previous) earlier = spool.ledger;
    if (!spool.mark.empty() && (!is_previous || spool.mark == mark)) continue;
    Rows rows{std::move(spool.chunks)};
    if (is_previous) kept = rows.count();
    std::ranges::move(rows.chunks, std::back_inserter(left.rows.chunks));
  }
  if (const std::optional<std::uint64_t> missing = missing_records(earlier, mark, kept)) {
    log::warn("the audit table lacks {}{} records of the last run of this node", earlier.is_closed ? "" : "at least ",
              *missing);
    left.loss = AuditLoss{earlier.is_closed ? "Shutdown" : "Crash", context.options.node, *missing};
  }
  co_return left;
}

Task<> RetiredAuditSources::report_losses() {
  const auto now = context_.clock.steady_now();
  if (context_.options.node == NodeId{} || now - checked_at_ <= 3 * context_.options.commit_interval) co_return Unit{};
  checked_at_ = now;
  CO_TRY_LET(const metadata::MapRecord map, co_await context_.store.metadata().cluster_map());
  for (const metadata::NodeRecord& record : map.nodes) {
    // A node gets one period for its last commit.
    if (!record.retired || retired_.try_emplace(record.node, false).second || retired_[record.node]) continue;
    CO_TRY(co_await report_loss(record.node));
    retired_[record.node] = true;
  }
  co_return Unit{};
}

Task<> RetiredAuditSources::report_loss(NodeId node) {
  CO_TRY_LET(AuditLedger ledger, co_await load_audit_ledger(context_, node));
  if (!missing_records(ledger, "", 0)) co_return Unit{};
  TableWriter writer(context_, audit_definition(table_), audit_source(node));
  CO_TRY(co_await writer.open());
  const std::string final_mark = "retired";
  const std::optional<std::uint64_t> missing = missing_records(ledger, writer.mark(), 0);
  if (missing && writer.mark() != final_mark) {
    const UnixMs now = context_.clock.now_unix_ms();
    std::string row;
    append_loss_row(row, now, node, *missing, "Retired");
    Rows rows;
    rows.add(now, row);
    CO_TRY(co_await writer.append(rows, final_mark));
    buffer_.count_lost(*missing);
    log::warn("the audit table lacks at least {} records of the retired node {}", *missing, node.value);
  }
  // Closing the ledger prevents a second loss row if the table is dropped with its marks.
  ledger.accounted = ledger.seen;
  ledger.is_closed = true;
  co_return co_await store_audit_ledger(context_, node, ledger);
}

}  // namespace firn::iceberg::system
