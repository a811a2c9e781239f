#include "audit_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <span>
#include <vector>

#include "audit_ledger.h"
#include "audit_rows.h"
#include "audit_spool.h"
#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/base/runtime.h"
#include "firn/base/synced_files.h"
#include "firn/metadata/client.h"
#include "firn/objects/store.h"
#include "table_writer.h"

namespace firn::iceberg::system {
namespace {

namespace fs = std::filesystem;

/// Nothing if the process stopped in order and the table or a spool has all its records. `kept` were in a spool.
std::optional<std::uint64_t> missing_records(const AuditLedger& earlier, std::string_view mark, std::uint64_t kept) {
  // The mark is ahead of the ledger if a crash came between the two writes.
  const bool is_its_mark = mark.find(earlier.process) != std::string_view::npos;
  const std::uint64_t accounted = std::max(earlier.accounted, is_its_mark ? parse_leading_number(mark).value_or(0) : 0);
  const std::uint64_t records = earlier.seen - std::min(accounted + kept, earlier.seen);
  if (earlier.process.empty() || (records == 0 && earlier.is_closed)) return std::nullopt;
  return records;
}

/// Blocks. Logs why a spool is unusable, and removes it if it is damaged.
std::optional<AuditSpool> usable_spool(const fs::path& path) {
  Result<AuditSpool> spool = read_spool(path);
  if (spool) return *std::move(spool);
  log::warn("cannot use the audit records in {}: {}", path.string(), spool.error().detail);
  if (spool.code() == Errc::corrupt) (void)remove_path(path);
  return std::nullopt;
}

/// Blocks. Removes the spools whose rows the table has, and makes the others due. Returns the number of due rows of the
/// previous process, and replaces its ledger `earlier` by the final one.
std::uint64_t settle_spools(std::span<const fs::path> drives, std::string_view mark, AuditLedger& earlier,
                            std::vector<fs::path>& due_spools) {
  std::uint64_t kept = 0;
  for (const fs::path& path : list_spools(drives)) {
    std::optional<AuditSpool> spool = usable_spool(path);
    if (!spool) continue;
    // Only the previous process's commit is still the source's mark.
    const bool is_previous = spool->ledger.process == earlier.process;
    if (is_previous) earlier = spool->ledger;
    if (!is_due_spool(path) && !spool->mark.empty() && (!is_previous || spool->mark == mark)) {
      (void)remove_path(path);
    } else if (const Result<fs::path> due = make_spool_due(path)) {
      due_spools.push_back(*due);
      if (is_previous) kept = Rows{std::move(spool->chunks)}.count();
    } else {
      log::warn("cannot use the audit records in {}: {}", path.string(), due.error().detail);
    }
  }
  return kept;
}

/// The mark for spools lists the last ones that were committed, in case their files could not be removed.
std::string with_spool(std::string_view mark, std::string_view process) {
  constexpr std::size_t kListedMax = 16;
  const std::size_t kept = std::min(mark.size(), (kListedMax - 1) * (process.size() + 1));
  return fmt::format("{}{} ", mark.substr(mark.size() - kept), process);
}

}  // namespace

Task<AuditLeftovers> find_audit_leftovers(const Context& context, std::string mark) {
  CO_TRY_LET(AuditLedger earlier, co_await load_audit_ledger(context, context.options.node));
  AuditLeftovers left;
  const std::function<Result<std::uint64_t>()> settle = [&] {
    return settle_spools(context.options.drives, mark, earlier, left.due_spools);
  };
  CO_TRY_LET(const std::uint64_t kept, co_await run_blocking<std::uint64_t>(context.runtime, settle));
  if (const std::optional<std::uint64_t> missing = missing_records(earlier, mark, kept)) {
    log::warn("the audit table lacks {}{} records of the last run of this node", earlier.is_closed ? "" : "at least ",
              *missing);
    left.loss = AuditLoss{earlier.is_closed ? "Shutdown" : "Crash", context.options.node, *missing};
  }
  co_return left;
}

Task<> commit_spool(const Context& context, const SystemTableName& table, fs::path path) {
  using Spool = std::optional<AuditSpool>;
  const std::function<Result<Spool>()> read = [&path] { return usable_spool(path); };
  CO_TRY_LET(Spool spool, co_await run_blocking<Spool>(context.runtime, read));
  if (!spool) co_return Unit{};
  TableWriter writer(context, audit_definition(table), "spools-" + audit_source(context.options.node));
  CO_TRY(co_await writer.open());
  Rows rows{std::move(spool->chunks)};
  if (!rows.chunks.empty() && writer.mark().find(spool->ledger.process) == std::string::npos) {
    const std::string mark = with_spool(writer.mark(), spool->ledger.process);
    CO_TRY(co_await writer.append(rows, mark));
  }
  const std::function<Result<>()> remove = [&path] { return remove_path(path); };
  const Result<> removed = co_await run_blocking<Unit>(context.runtime, remove);
  if (!removed) log::warn("cannot remove committed audit records: {}", removed.error().detail);
  co_return Unit{};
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
