#include "audit_recovery.h"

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

/// The records of a retired node, whose spools nobody will read.
std::optional<std::uint64_t> retired_records(const AuditLedger& ledger, std::string_view mark) {
  std::optional<std::uint64_t> records = missing_records(ledger, mark, 0);
  for (const auto& [process, count] : ledger.spools) {
    if (count > 0) records = records.value_or(0) + count;
  }
  return records;
}

std::uint64_t row_records(const AuditSpool& spool) {
  if (spool.records > 0) return spool.records;
  std::uint64_t rows = 0;
  for (const Rows::Chunk& chunk : spool.chunks) rows += static_cast<std::uint64_t>(chunk.rows);
  return rows;
}

/// Blocks. Replaces `earlier` by its final version if a spool has that.
std::vector<WaitingSpool> find_spools(std::span<const fs::path> drives, AuditLedger& earlier) {
  std::vector<WaitingSpool> found;
  for (const fs::path& path : list_spools(drives)) {
    Result<AuditSpool> spool = read_spool(path);
    if (!spool) {
      log::warn("cannot use the audit records in {}: {}", path.string(), spool.error().detail);
      if (spool.code() == Errc::corrupt) (void)remove_path(path);
      continue;
    }
    found.push_back({spool->ledger.process, row_records(*spool) + spool->staged_records, path});
    if (spool->ledger.process == earlier.process) earlier = spool->ledger;
  }
  return found;
}

Task<> stage_spool(const Context& context, TableWriter& writer, AuditSpool& spool) {
  CO_TRY_LET(const bool has_files, co_await was_committed(context, spool.staged_mark));
  if (!has_files) CO_TRY(co_await writer.restage(spool.staged_manifest, spool.staged_files));
  CO_TRY_LET(const bool has_rows, co_await was_committed(context, spool.mark));
  Rows rows{std::move(spool.chunks)};
  if (!has_rows) CO_TRY(co_await writer.stage(rows));
  co_return Unit{};
}

}  // namespace

Rows loss_rows(const Context& context, const std::vector<AuditLoss>& losses) {
  const UnixMs now = context.clock.now_unix_ms();
  Rows rows;
  for (const AuditLoss& loss : losses) {
    std::string row;
    append_loss_row(row, now, loss.node, loss.records, loss.cause);
    rows.add(now, row);
  }
  return rows;
}

Task<AuditLeftovers> find_audit_leftovers(const Context& context, std::string mark) {
  const NodeId node = context.options.node;
  CO_TRY_LET(AuditLedger earlier, co_await load_audit_ledger(context, node));
  using Spools = std::vector<WaitingSpool>;
  const std::function<Result<Spools>()> find = [&] { return find_spools(context.options.drives, earlier); };
  AuditLeftovers left;
  CO_TRY_LET(left.spools, co_await run_blocking<Spools>(context.runtime, find));
  const auto own = std::ranges::find(left.spools, earlier.process, &WaitingSpool::process);
  if (const auto missing = missing_records(earlier, mark, own == left.spools.end() ? 0 : own->records)) {
    log::warn("the audit table lacks {}{} records of the last run of this node", earlier.is_closed ? "" : "at least ",
              *missing);
    left.losses.push_back({earlier.is_closed ? "Shutdown" : "Crash", node, *missing});
  }
  for (const auto& [process, records] : earlier.spools) {
    if (records == 0 || std::ranges::count(left.spools, process, &WaitingSpool::process) > 0) continue;
    log::warn("the audit table lacks {} records that a stop had kept on a drive", records);
    left.losses.push_back({"Shutdown", node, records});
  }
  co_return left;
}

Task<bool> commit_spool(const Context& context, const SystemTableName& table, WaitingSpool waiting) {
  const std::function<Result<AuditSpool>()> read = [&waiting] { return read_spool(waiting.path); };
  Result<AuditSpool> spool = co_await run_blocking<AuditSpool>(context.runtime, read);
  if (!spool) {
    log::warn("cannot use the audit records in {}: {}", waiting.path.string(), spool.error().detail);
    co_return false;
  }
  TableWriter writer(context, audit_definition(table), "spools-" + audit_source(context.options.node));
  CO_TRY(co_await writer.open());
  CO_TRY(co_await remember_audit_mark(context, writer.mark()));
  CO_TRY_LET(const bool is_done, co_await was_committed(context, waiting.process));
  if (is_done) co_return true;
  Result<> done = co_await stage_spool(context, writer, *spool);
  if (done && writer.staged_files() > 0) done = co_await writer.commit(waiting.process);
  if (!done && done.code() != Errc::ambiguous) CO_TRY(co_await writer.discard());
  CO_TRY(done);
  co_return true;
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
  if (!retired_records(ledger, "")) co_return Unit{};
  TableWriter writer(context_, audit_definition(table_), audit_source(node));
  CO_TRY(co_await writer.open());
  const std::string final_mark = "retired";
  const std::optional<std::uint64_t> missing = retired_records(ledger, writer.mark());
  if (missing && writer.mark() != final_mark) {
    Rows rows = loss_rows(context_, {{"Retired", node, *missing}});
    CO_TRY(co_await writer.append(rows, final_mark));
    buffer_.count_lost(*missing);
    log::warn("the audit table lacks at least {} records of the retired node {}", *missing, node.value);
  }
  // Closing the ledger prevents a second loss row if the table is dropped with its marks.
  ledger.accounted = ledger.seen;
  ledger.is_closed = true;
  ledger.spools.clear();
  co_return co_await store_audit_ledger(context_, node, ledger);
}

}  // namespace firn::iceberg::system
