#include "audit_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "audit_rows.h"
#include "audit_spool.h"
#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/base/random_bytes.h"
#include "firn/base/runtime.h"
#include "firn/base/sleep.h"
#include "firn/jobs/records.h"
#include "firn/objects/store.h"
#include "row_expiry.h"

namespace firn::iceberg::system {
namespace {

/// After a crash, the records of about this last period are lost without being counted.
constexpr std::chrono::seconds kLedgerInterval{1};
/// A commit pins up to 100 files with one command.
constexpr std::size_t kStagedFilesMax = 64;
constexpr std::string_view kRetiredLedgerKind = "audit-retired";

std::string audit_source(NodeId node) { return fmt::format("node-{}", node.value); }
std::string audit_ledger_name(NodeId node) { return "audit/" + audit_source(node); }

}  // namespace

AuditTable::AuditTable(const Context& context, AuditBuffer& buffer, const SystemTableName& name)
    : context_(context),
      buffer_(buffer),
      name_(name),
      ledger_name_(audit_ledger_name(context.options.node)),
      writer_(context, audit_definition(name), audit_source(context.options.node)),
      ledger_{.process = to_string(random_uuid())} {}

std::vector<jobs::Job> AuditTable::jobs() {
  const std::chrono::milliseconds interval = context_.options.commit_interval;
  return {{.name = kAuditJob,
           .interval = interval,
           .step = [this](jobs::Run&) { return write_step(); },
           .retry_max = std::max<std::chrono::milliseconds>(interval / 2, std::chrono::seconds(1))},
          {.name = "audit-count",
           .interval = kLedgerInterval,
           .step = [this](jobs::Run&) { return count_step(); },
           .retry_max = kLedgerInterval}};
}

void AuditTable::note_loss(std::string_view cause, NodeId node, std::uint64_t records) {
  auto loss = std::ranges::find_if(losses_, [&](const Loss& each) { return each.cause == cause && each.node == node; });
  if (loss == losses_.end()) loss = losses_.insert(loss, {cause, node});
  loss->records += records;
}

std::string AuditTable::next_mark() const {
  return fmt::format("{}/{}/{}", ledger_.accounted + staged_records_, ledger_.process, commits_);
}

/// The mark is ahead of the ledger if a crash came between the two writes.
std::uint64_t AuditTable::unaccounted(const AuditLedger& earlier, NodeId node) const {
  const std::string mark = writer_.mark_of(audit_source(node));
  const bool is_its_mark = mark.find(earlier.process) != std::string::npos;
  const std::uint64_t accounted = std::max(earlier.accounted, is_its_mark ? parse_leading_number(mark).value_or(0) : 0);
  return earlier.seen - std::min(accounted, earlier.seen);
}

void AuditTable::inherit_loss(const AuditLedger& earlier, NodeId node, std::uint64_t records) {
  if (earlier.process.empty() || (records == 0 && earlier.is_closed)) return;
  log::warn("the audit table lacks {}{} records of the last run of {}", earlier.is_closed ? "" : "at least ", records,
            node == context_.options.node ? "this node" : fmt::format("the retired node {}", node.value));
  inherited_ += records;
  buffer_.count_lost(records);
  note_loss(earlier.is_closed ? "Shutdown" : "Crash", node, records);
}

Task<> AuditTable::recover() {
  CO_TRY_LET(AuditLedger earlier, co_await jobs::load_record<AuditLedger>(context_.store.metadata(), ledger_name_));
  using Spools = std::vector<AuditSpool>;
  const std::function<Result<Spools>()> take = [this] { return take_spools(context_.options.drives); };
  CO_TRY_LET(Spools spools, co_await run_blocking<Spools>(context_.runtime, take));
  std::uint64_t kept = 0;  // Of the previous process.
  for (AuditSpool& spool : spools) {
    // Only the previous process's commit is still the source's mark.
    const bool is_previous = spool.ledger.process == earlier.process;
    if (is_previous) earlier = spool.ledger;
    if (!spool.mark.empty() && (!is_previous || spool.mark == writer_.mark())) continue;
    Rows rows{std::move(spool.chunks)};
    if (is_previous) kept = rows.count();
    inherited_ += rows.count();
    buffer_.adopt(rows);
    std::ranges::move(rows.chunks, std::back_inserter(taken_.chunks));
  }
  const std::uint64_t missing = unaccounted(earlier, context_.options.node);
  inherit_loss(earlier, context_.options.node, missing - std::min(kept, missing));
  is_recovered_ = true;
  co_return co_await store_ledger();
}

/// A retired node has no next process. It gets one period for its last commit, and then one other node counts its loss.
Task<> AuditTable::recover_retired_nodes() {
  metadata::Client& metadata = context_.store.metadata();
  CO_TRY_LET(const metadata::MapRecord map, co_await metadata.cluster_map());
  for (const metadata::NodeRecord& record : map.nodes) {
    if (!record.retired || retired_.try_emplace(record.node, false).second || retired_[record.node]) continue;
    CO_TRY_LET(const AuditLedger earlier,
               co_await jobs::load_record<AuditLedger>(metadata, audit_ledger_name(record.node)));
    CO_TRY(co_await writer_.open());
    metadata::ChangeEntries claim{.scope = metadata::kClusterScope};
    claim.changes.push_back({.action = metadata::EntryChange::Action::put,
                             .kind = std::string(kRetiredLedgerKind),
                             .key = audit_source(record.node),
                             .expected = metadata::kAbsent});
    const auto claimed = co_await metadata::change_entries(metadata, std::move(claim));
    if (!claimed && claimed.code() != Errc::revision_mismatch) co_return claimed.error();
    if (claimed) inherit_loss(earlier, record.node, unaccounted(earlier, record.node));
    retired_[record.node] = true;
  }
  co_return Unit{};
}

Task<> AuditTable::store_ledger() {
  ledger_.seen = inherited_ + buffer_.seen();
  const AuditLedger ledger = ledger_;
  if (!is_recovered_ || ledger == stored_ledger_) co_return Unit{};
  CO_TRY(co_await jobs::store_record(context_.store.metadata(), ledger_name_, ledger));
  stored_ledger_ = ledger;
  co_return Unit{};
}

Task<jobs::Outcome> AuditTable::count_step() {
  if (!ledger_.is_closed) CO_TRY(co_await store_ledger());
  co_return jobs::Outcome{};
}

void AuditTable::take_rows() {
  const std::uint64_t dropped = buffer_.take(taken_);
  if (dropped > 0) note_loss("BufferFull", context_.options.node, dropped);
}

Task<> AuditTable::stage_rows() {
  const std::size_t bytes = taken_.memory_bytes();
  const std::uint64_t records = taken_.count();
  const Result<> staged = co_await writer_.stage(taken_);
  buffer_.release(bytes - taken_.memory_bytes());
  staged_records_ += records - taken_.count();
  co_return staged;
}

Task<> AuditTable::stage_losses() {
  const UnixMs now = context_.clock.now_unix_ms();
  Rows rows;
  std::uint64_t records = 0;
  for (const Loss& loss : losses_) {
    std::string row;
    append_loss_row(row, now, loss.node, loss.records, loss.cause);
    rows.add(now, row);
    records += loss.records;
  }
  CO_TRY(co_await writer_.stage(rows));
  losses_.clear();
  staged_records_ += records;
  co_return Unit{};
}

Task<std::uint64_t> AuditTable::commit() {
  const std::uint64_t accounted = ledger_.accounted + staged_records_;
  const std::string mark = next_mark();
  is_in_doubt_ = true;
  const Result<> committed = co_await writer_.commit(mark);
  if (!committed && committed.code() != Errc::missing_table_file) co_return committed.error();
  is_in_doubt_ = false;
  ++commits_;
  const std::uint64_t records = std::exchange(staged_records_, 0);
  if (!committed) {
    buffer_.count_lost(records);
    note_loss("TableDropped", context_.options.node, records);
    CO_TRY(co_await writer_.discard());
    co_return committed.error();
  }
  ledger_.accounted = accounted;
  committed_at_ = context_.clock.steady_now();
  co_return records;
}

Task<std::uint64_t> AuditTable::flush(bool commits) {
  // While rows wait here, later ones stay in the buffer, where they fill their chunks.
  if (taken_.chunks.empty()) take_rows();
  const std::chrono::milliseconds retention = context_.options.audit_retention;
  const Time now = context_.clock.steady_now();
  const bool expires =
      commits && retention.count() > 0 && (expired_at_ == Time() || now - expired_at_ > expiry_period(retention));
  const bool has_rows = !taken_.chunks.empty() || !losses_.empty() || writer_.staged_files() > 0;
  std::uint64_t records = 0;
  if (is_recovered_ && !has_rows && !expires) co_return records;

  CO_TRY(co_await writer_.open());
  if (!is_recovered_) CO_TRY(co_await recover());
  if (is_in_doubt_) {
    CO_TRY_LET(records, co_await commit());
  }
  CO_TRY(co_await stage_rows());
  if (!commits && writer_.staged_files() < kStagedFilesMax) co_return records;
  CO_TRY(co_await stage_losses());
  if (writer_.staged_files() > 0) {
    CO_TRY_LET(const std::uint64_t more, co_await commit());
    records += more;
  }
  if (expires && !ledger_.is_closed) {
    CO_TRY(co_await writer_.expire(retention));
    expired_at_ = now;
  }
  co_return records;
}

Task<jobs::Outcome> AuditTable::write_step() {
  if (ledger_.is_closed) co_return jobs::Outcome{};
  const Time now = context_.clock.steady_now();
  const bool is_catching_up = !taken_.chunks.empty();
  const std::uint64_t seen = buffer_.seen();
  busy_since_ = now;
  // A step that a full file has woken commits less often.
  Result<std::uint64_t> records = co_await flush(now - committed_at_ >= context_.options.commit_interval / 2);
  if (records && context_.options.node != NodeId{} &&
      now - retired_checked_at_ > 3 * context_.options.commit_interval) {
    retired_checked_at_ = now;
    if (const Result<> recovered = co_await recover_retired_nodes(); !recovered) records = recovered.error();
  }
  busy_since_.reset();
  // Starting the process costs as much as writing thousands of rows.
  constexpr std::uint64_t kBusyRecordsMin = 10'000;
  if (seen - std::exchange(seen_before_, seen) < kBusyRecordsMin) writer_.rest();
  failures_ = records ? 0 : failures_ + 1;
  if (!records) {
    failure_ = describe(records.error());
    co_return error(records.error().code, failure_);
  }
  if (*records == 0 && !is_catching_up) co_return jobs::Outcome{};
  co_return jobs::Outcome{is_catching_up ? jobs::Outcome::Kind::more : jobs::Outcome::Kind::worked,
                          fmt::format("committed {} records", *records)};
}

boost::asio::awaitable<void> AuditTable::close() {
  ledger_.is_closed = true;
  while (busy_since_) co_await async_sleep(std::chrono::milliseconds(10));
  // The spool must know which rows the last commit has, so the earlier spools are taken first.
  Result<> done;
  if (!is_recovered_) done = co_await writer_.open();
  if (!is_recovered_ && done) done = co_await recover();
  take_rows();
  AuditSpool spool{.chunks = taken_.chunks};
  if (done) {
    if (const auto flushed = co_await flush(true); !flushed) done = flushed.error();
  }
  writer_.rest();
  if (done) spool.chunks.clear();
  if (!done && taken_.chunks.empty() && is_in_doubt_) spool.mark = next_mark();
  if (done) done = co_await store_ledger();
  if (done || (!is_recovered_ && spool.chunks.empty())) co_return;

  spool.ledger = ledger_;
  spool.ledger.seen = inherited_ + buffer_.seen();
  const std::function<Result<>()> write = [&] { return write_spool(context_.options.drives, spool); };
  if (const Result<> written = co_await run_blocking<Unit>(context_.runtime, write)) {
    log::info("the last audit records wait on a drive for the next start: {}", describe(done.error()));
  } else {
    log::warn("cannot commit the last audit records, nor keep them: {}", describe(written.error()));
    (void)co_await store_ledger();
  }
}

Task<> await_audit_commit(const Context& context, NodeId node) {
  const auto deadline = context.clock.steady_now() + context.options.commit_interval + 10 * kLedgerInterval;
  co_await async_sleep(2 * kLedgerInterval);
  for (std::optional<std::uint64_t> wanted;;) {
    CO_TRY_LET(const AuditLedger ledger,
               co_await jobs::load_record<AuditLedger>(context.store.metadata(), audit_ledger_name(node)));
    if (!wanted) wanted = ledger.seen;
    if (ledger.accounted >= *wanted || ledger.is_closed || context.clock.steady_now() > deadline) co_return Unit{};
    co_await async_sleep(kLedgerInterval);
  }
}

std::optional<SystemTables::Trouble> AuditTable::trouble() const {
  // One failure is usual during an election.
  if (failures_ > 1) return SystemTables::Trouble{name_.text(), failure_};
  if (!busy_since_ || context_.clock.steady_now() - *busy_since_ < context_.lateness_max()) return std::nullopt;
  return SystemTables::Trouble{name_.text(), "A write does not end"};
}

}  // namespace firn::iceberg::system
