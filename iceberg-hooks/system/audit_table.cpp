#include "audit_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "audit_rows.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/runtime.h"
#include "firn/base/sleep.h"
#include "firn/base/synced_files.h"
#include "row_expiry.h"

namespace firn::iceberg::system {
namespace {

/// A commit pins up to 100 files with one command.
constexpr std::size_t kStagedFilesMax = 64;

bool prevents_creation(Errc code) {
  return code == Errc::quota_exceeded || code == Errc::unprocessable || code == Errc::feature_level_required ||
         code == Errc::insufficient_storage;
}

std::size_t bytes_in(const std::vector<std::string>& files) {
  std::size_t bytes = 0;
  for (const std::string& file : files) bytes += file.size();
  return bytes;
}

std::uint64_t records_in(const std::vector<AuditLoss>& losses) {
  std::uint64_t records = 0;
  for (const AuditLoss& loss : losses) records += loss.records;
  return records;
}

}  // namespace

AuditTable::AuditTable(const Context& context, AuditBuffer& buffer, const SystemTableName& name)
    : context_(context),
      buffer_(buffer),
      name_(name),
      writer_(context, audit_definition(name), audit_source(context.options.node)),
      retired_(context, buffer, name),
      ledger_{.process = to_string(random_uuid())} {
  writer_.keep_contents();
}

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

void AuditTable::note_loss(const AuditLoss& loss) {
  const auto known = std::ranges::find_if(
      losses_, [&](const AuditLoss& each) { return each.cause == loss.cause && each.node == loss.node; });
  if (known == losses_.end()) return losses_.push_back(loss);
  known->records += loss.records;
}

std::string AuditTable::next_mark() const {
  return fmt::format("{}/{}/{}", ledger_.accounted + staged_records_, ledger_.process, commits_);
}

Task<> AuditTable::open() {
  const Result<> opened = co_await writer_.open();
  // A crash must also be counted while there is no table, and so no mark.
  if (!is_recovered_ && (opened || prevents_creation(opened.error().code))) {
    std::string mark = opened ? writer_.mark() : std::string();
    CO_TRY(co_await recover(std::move(mark)));
  }
  if (!opened || has_opened_) co_return opened;
  CO_TRY(co_await remember_audit_mark(context_, writer_.mark()));
  CO_TRY(co_await store_ledger());
  has_opened_ = true;
  co_return Unit{};
}

Task<> AuditTable::recover(std::string mark) {
  CO_TRY_LET(AuditLeftovers left, co_await find_audit_leftovers(context_, std::move(mark)));
  spools_ = std::move(left.spools);
  for (const AuditLoss& loss : left.losses) inherit_loss(loss);
  is_recovered_ = true;
  co_return Unit{};
}

void AuditTable::inherit_loss(const AuditLoss& loss) {
  inherited_ += loss.records;
  buffer_.count_lost(loss.records);
  note_loss(loss);
}

void AuditTable::update_ledger() {
  ledger_.seen = inherited_ + buffer_.seen();
  ledger_.spools.clear();
  for (const WaitingSpool& spool : spools_) ledger_.spools.emplace_back(spool.process, spool.records);
}

Task<> AuditTable::store_ledger() {
  update_ledger();
  const AuditLedger ledger = ledger_;
  if (!is_recovered_ || ledger == stored_ledger_) co_return Unit{};
  CO_TRY(co_await store_audit_ledger(context_, context_.options.node, ledger));
  stored_ledger_ = ledger;
  co_return Unit{};
}

Task<jobs::Outcome> AuditTable::count_step() {
  if (!ledger_.is_closed) CO_TRY(co_await store_ledger());
  co_return jobs::Outcome{};
}

void AuditTable::take_rows() {
  const std::uint64_t dropped = buffer_.take(taken_);
  if (dropped > 0) note_loss({"BufferFull", context_.options.node, dropped});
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
  Rows rows = loss_rows(context_, losses_);
  CO_TRY(co_await writer_.stage(rows));
  staged_records_ += records_in(std::exchange(losses_, {}));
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
  if (!committed) {
    // The table was dropped, or orphan removal took the files during a long stall.
    CO_TRY(co_await writer_.rewrite_staged());
    co_return committed.error();
  }
  ledger_.accounted = accounted;
  committed_at_ = context_.clock.steady_now();
  co_return std::exchange(staged_records_, 0);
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
  if (has_opened_ && !has_rows && !expires) co_return records;

  CO_TRY(co_await open());
  if (is_in_doubt_) {
    CO_TRY_LET(records, co_await commit());
  }
  CO_TRY(co_await stage_rows());
  if (!commits && writer_.staged_files() < kStagedFilesMax && bytes_in(writer_.staged_contents()) < kFileRowBytes) {
    co_return records;
  }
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

Task<> AuditTable::commit_leftovers() {
  while (!spools_.empty() && !ledger_.is_closed) {
    const WaitingSpool spool = spools_.back();
    CO_TRY_LET(const bool was_read, co_await commit_spool(context_, name_, spool));
    if (!was_read && spool.records > 0) inherit_loss({"Shutdown", context_.options.node, spool.records});
    spools_.pop_back();
    // A spool that the ledger lists counts as lost once its file is gone.
    CO_TRY(co_await store_ledger());
    if (!was_read) continue;
    const std::function<Result<>()> remove = [&spool] { return remove_path(spool.path); };
    const Result<> removed = co_await run_blocking<Unit>(context_.runtime, remove);
    if (!removed) log::warn("cannot remove committed audit records: {}", removed.error().detail);
  }
  co_return co_await retired_.report_losses();
}

Task<jobs::Outcome> AuditTable::write_step() {
  if (ledger_.is_closed) co_return jobs::Outcome{};
  const Time now = context_.clock.steady_now();
  const bool is_catching_up = !taken_.chunks.empty();
  const std::uint64_t seen = buffer_.seen();
  busy_since_ = now;
  // A step that a full file has woken commits less often.
  Result<std::uint64_t> records = co_await flush(now - committed_at_ >= context_.options.commit_interval / 2);
  if (records) {
    if (const Result<> committed = co_await commit_leftovers(); !committed) records = committed.error();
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

AuditSpool AuditTable::uncommitted() const {
  AuditSpool spool{.chunks = taken_.chunks, .records = taken_.count() + records_in(losses_)};
  std::ranges::move(loss_rows(context_, losses_).chunks, std::back_inserter(spool.chunks));
  // Otherwise the next process counts these records as lost.
  if (Result<std::string> manifest = writer_.staged_manifest()) {
    spool.staged_manifest = *std::move(manifest);
    spool.staged_records = staged_records_;
    spool.staged_files = writer_.staged_contents();
  }
  return spool;
}

Task<> AuditTable::commit_last_rows(AuditSpool& spool) {
  take_rows();
  // Recovery and a commit in doubt both change what the spool must have.
  Result<> settled;
  if (!has_opened_ || is_in_doubt_) settled = co_await open();
  if (settled && is_in_doubt_) {
    if (const auto committed = co_await commit(); !committed) settled = committed.error();
  }
  spool = uncommitted();
  if (is_in_doubt_) spool.staged_mark = next_mark();
  CO_TRY(settled);
  if (const auto flushed = co_await flush(true); !flushed) {
    if (is_in_doubt_) spool.mark = spool.staged_mark = next_mark();
    co_return flushed.error();
  }
  spool = {};
  co_return co_await store_ledger();
}

boost::asio::awaitable<void> AuditTable::close() {
  ledger_.is_closed = true;
  while (busy_since_) co_await async_sleep(std::chrono::milliseconds(10));
  AuditSpool spool;
  const Result<> done = co_await commit_last_rows(spool);
  writer_.rest();
  if (done || (!is_recovered_ && spool.chunks.empty())) co_return;

  update_ledger();
  spool.ledger = ledger_;
  const std::function<Result<>()> write = [&] { return write_spool(context_.options.drives, spool); };
  if (const Result<> written = co_await run_blocking<Unit>(context_.runtime, write)) {
    log::info("the last audit records wait on a drive for the next start: {}", describe(done.error()));
  } else {
    log::warn("cannot commit the last audit records, nor keep them: {}", describe(written.error()));
  }
  (void)co_await store_ledger();
}

std::optional<SystemTables::Trouble> AuditTable::trouble() const {
  // One failure is usual during an election.
  if (failures_ > 1) return SystemTables::Trouble{name_.text(), failure_};
  if (!busy_since_ || context_.clock.steady_now() - *busy_since_ < context_.lateness_max()) return std::nullopt;
  return SystemTables::Trouble{name_.text(), "A write does not end"};
}

}  // namespace firn::iceberg::system
