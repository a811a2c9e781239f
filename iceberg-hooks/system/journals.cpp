#include "journals.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/metadata/consumers.h"
#include "firn/metadata/entry_value.h"
#include "firn/objects/store.h"
#include "journal_rows.h"
#include "row_expiry.h"
#include "table_writer.h"

namespace firn::iceberg::system {
namespace {

using gateway::Journal;
using metadata::Change;
using metadata::ConsumerChange;
using metadata::ConsumerStatus;

constexpr std::size_t kFailureBytesMax = 1000;
constexpr std::chrono::milliseconds kGapCheckInterval = std::chrono::hours(1);

/// The newest change that a table has. A restore of the metadata repeats sequence numbers, but with later times.
struct JournalMark {
  std::uint64_t sequence = 0;
  UnixMs time_ms = 0;

  static JournalMark parse(std::string_view text) {
    return {parse_leading_number(text).value_or(0), parse_number<UnixMs>(text.substr(text.find('/') + 1)).value_or(0)};
  }
  std::string text() const { return fmt::format("{}/{}", sequence, time_ms); }
  bool covers(const Change& change) const { return change.position.sequence <= sequence && change.time_ms <= time_ms; }
};

/// The changes behind a journal's cursor.
struct JournalBatch {
  Rows rows;
  JournalMark mark;
  metadata::Position cursor;
  bool is_cut = false;
};

Task<JournalBatch> read_batch(metadata::Client& metadata, const Journal& journal, JournalMark written) {
  const ConsumerStatus& status = journal.consumer.value();
  const std::uint64_t last = std::min(journal.configuration.last_sequence.value_or(UINT64_MAX), status.head.sequence);
  CO_TRY_LET(const metadata::Bucket bucket, co_await metadata.find_bucket(journal.configuration.bucket));
  JournalBatch batch{.cursor = status.consumer.cursor};
  std::string row;
  for (metadata::ChangeReader reader(metadata, status.consumer); !batch.is_cut;) {
    CO_TRY_LET(const std::vector<Change> changes, co_await reader.next(metadata::kPageRowsMax, last));
    if (changes.empty()) break;
    for (const Change& change : changes) {
      batch.cursor = change.position;
      batch.mark = {change.position.sequence, std::max(batch.mark.time_ms, change.time_ms)};
      if (!has_journal_row(change) || written.covers(change)) continue;
      row.clear();
      append_journal_row(row, bucket, change);
      batch.rows.add(change.time_ms, row);
    }
    batch.is_cut = batch.cursor.sequence < last && batch.rows.memory_bytes() >= kFileRowBytes;
  }
  co_return batch;
}

Task<> store_progress(metadata::Client& metadata, Journal& journal, metadata::Position cursor,
                      gateway::JournalProgress progress) {
  metadata::Consumer& stored = journal.consumer.value().consumer;
  if (cursor == stored.cursor && progress == journal.progress) co_return Unit{};
  metadata::AdvanceConsumer command{stored.bucket, stored};
  command.consumer.cursor = cursor;
  command.consumer.state = metadata::encode_value(progress);
  CO_TRY_LET(stored, co_await metadata.execute(std::move(command)));
  journal.progress = std::move(progress);
  co_return Unit{};
}

/// Removes the consumer, and the entry if there is one, unless a client has configured the journal again.
Task<> end_journal(metadata::Client& metadata, BucketId bucket, const Journal& journal) {
  metadata::ChangeConsumers command{.bucket = bucket};
  command.consumers.push_back({.action = ConsumerChange::Action::remove, .name = std::string(gateway::kJournalKind)});
  command.entries.push_back({.action = metadata::EntryChange::Action::remove,
                             .kind = std::string(gateway::kJournalKind),
                             .expected = journal.revision});
  CO_TRY(co_await metadata.execute(std::move(command)));
  co_return Unit{};
}

/// Records that the table will never have `missed` changes. After a trimmed log it continues at the head.
Task<> skip_gap(metadata::Client& metadata, Journal& journal, UnixMs now, const char* cause, std::uint64_t missed) {
  const ConsumerStatus& status = journal.consumer.value();
  journal.configuration.missed_changes += missed;
  journal.configuration.bucket_id = status.consumer.bucket;
  journal.configuration.missed_ms = now;
  metadata::ChangeConsumers command{.bucket = status.consumer.bucket};
  if (status.consumer.lost) command.consumers.push_back(metadata::restart_at_head(status.consumer));
  command.entries.push_back(journal.update());
  CO_TRY(co_await metadata.execute(std::move(command)));
  gateway::missed_journal_changes().add(missed);
  log::error("the journal of bucket {} has a gap after {}, counted as {} changes", journal.configuration.bucket, cause,
             missed);
  co_return Unit{};
}

Task<std::vector<ConsumerStatus>> list_journal_consumers(metadata::Client& metadata, metadata::GroupId group) {
  return metadata::list_consumers(metadata, metadata::group_scope(group), gateway::kJournalKind);
}

/// The gaps of deleted buckets. One page is enough for the health list, and the others follow as these expire.
Task<std::vector<metadata::Entry>> list_final_gaps(metadata::Client& metadata, metadata::GroupId group) {
  const metadata::ListEntries query{.scope = metadata::group_scope(group),
                                    .kind = std::string(gateway::kJournalGapKind),
                                    .limit = metadata::kEntryChangesMax};
  CO_TRY_LET(auto page, co_await metadata.read(query));
  co_return std::move(page.rows);
}

Task<> forget_final_gaps(metadata::Client& metadata, metadata::GroupId group, UnixMs before) {
  metadata::ChangeEntries command{.scope = metadata::group_scope(group)};
  CO_TRY_LET(const auto gaps, co_await list_final_gaps(metadata, group));
  for (const metadata::Entry& gap : gaps) {
    if (gap.modified_ms >= before) continue;
    command.changes.push_back({.action = metadata::EntryChange::Action::remove,
                               .kind = std::string(gateway::kJournalGapKind),
                               .key = gap.key});
  }
  if (!command.changes.empty()) CO_TRY(co_await metadata.execute(std::move(command)));
  co_return Unit{};
}

}  // namespace

jobs::Job Journals::job() {
  gateway::missed_journal_changes();
  return {.name = "journal",
          .scope = jobs::Scope::group_leader,
          .interval = context_.options.commit_interval,
          .step = [this](jobs::Run& run) { return step(run); },
          .retry_max = std::chrono::seconds(5),
          .fenced = false};
}

Task<jobs::Outcome> Journals::step(jobs::Run& run) {
  CO_TRY_LET(const auto consumers, co_await list_journal_consumers(context_.store.metadata(), run.group()));
  Memories& memories = memories_[run.group()];
  Memories earlier = std::exchange(memories, {});
  std::size_t written = 0;
  bool is_more_left = false;
  for (const ConsumerStatus& listed : consumers) {
    if (run.stopping()) break;
    Memory& memory = memories[listed.consumer.bucket] = earlier[listed.consumer.bucket];
    // One bucket's failure is kept with its journal, and does not stop the others.
    const Result<bool> more = co_await serve(listed, memory);
    is_more_left |= more.value_or(false);
    if (more && listed.consumer.cursor != listed.head) ++written;
  }
  const UnixMs listed_since = context_.clock.now_unix_ms() - context_.options.day.count();
  CO_TRY(co_await forget_final_gaps(context_.store.metadata(), run.group(), listed_since));
  if (written == 0 && !is_more_left) co_return jobs::Outcome{};
  co_return jobs::Outcome{is_more_left ? jobs::Outcome::Kind::more : jobs::Outcome::Kind::worked,
                          fmt::format("journals written: {}", written)};
}

Task<bool> Journals::serve(const ConsumerStatus& listed, Memory& memory) {
  metadata::Client& metadata = context_.store.metadata();
  const BucketId bucket = listed.consumer.bucket;
  CO_TRY_LET(Journal journal, co_await gateway::read_journal(metadata, bucket));
  const std::optional<std::uint64_t> last = journal.configuration.last_sequence;
  if (!journal.consumer || (last && journal.consumer->consumer.cursor.sequence >= *last)) {
    CO_TRY(co_await end_journal(metadata, bucket, journal));
    co_return false;
  }
  if (const ConsumerStatus& status = *journal.consumer; status.consumer.lost) {
    const std::uint64_t missed = std::max<std::uint64_t>(lag_changes(status), 1);
    CO_TRY(co_await skip_gap(metadata, journal, context_.clock.now_unix_ms(), "a stall", missed));
    co_return true;
  }
  if (journal.configuration.bucket_id != bucket) {
    // The new bucket has a mark of its own, and the number of missed changes is unknown.
    const gateway::JournalProgress fresh{.has_table = true};
    CO_TRY(co_await store_progress(metadata, journal, journal.consumer->consumer.cursor, fresh));
    CO_TRY(co_await skip_gap(metadata, journal, context_.clock.now_unix_ms(), "a resync", 1));
    co_return true;
  }
  const Result<bool> more = co_await advance(journal, memory);
  memory.failures = more ? 0 : memory.failures + 1;
  // One failure is usual during an election.
  if (memory.failures < 2) co_return more;
  gateway::JournalProgress progress = journal.progress;
  progress.failure = describe(more.error()).substr(0, kFailureBytesMax);
  if (progress != journal.progress) {
    log::warn("cannot write the journal of bucket {}: {}", journal.configuration.bucket, progress.failure);
  }
  CO_TRY(co_await store_progress(metadata, journal, journal.consumer->consumer.cursor, std::move(progress)));
  co_return more;
}

Task<bool> Journals::advance(Journal& journal, Memory& memory) {
  metadata::Client& metadata = context_.store.metadata();
  const ConsumerStatus& status = journal.consumer.value();
  gateway::JournalProgress healthy{.has_table = true, .committed = journal.progress.committed};
  const std::chrono::milliseconds retention = journal.configuration.retention_days * context_.options.day;
  const auto now = context_.clock.steady_now();
  const auto period = retention.count() > 0 ? expiry_period(retention) : kGapCheckInterval;
  const bool is_due = memory.checked_at == decltype(now)() || now - memory.checked_at > period;
  if (status.consumer.cursor == status.head && journal.progress == healthy && !is_due) co_return false;

  const std::string source = fmt::format("bucket-{:x}", status.consumer.bucket.value);
  TableWriter writer(context_, journal_definition(journal.configuration), source);
  CO_TRY(co_await writer.open());
  const JournalMark written = JournalMark::parse(writer.mark());
  // A recovery can put the table's metadata group further back than the bucket's, even to before the table existed.
  if (written.sequence < healthy.committed) {
    CO_TRY(co_await skip_gap(metadata, journal, context_.clock.now_unix_ms(), "a recovery or a drop of its table",
                             healthy.committed - written.sequence));
    healthy.committed = written.sequence;
    CO_TRY(co_await store_progress(metadata, journal, status.consumer.cursor, healthy));
    co_return true;
  }
  healthy.committed = written.sequence;  // The table may have rows from an earlier configuration.
  CO_TRY_LET(JournalBatch batch, co_await read_batch(metadata, journal, written));
  if (!batch.rows.chunks.empty()) {
    const std::string mark = batch.mark.text();
    CO_TRY(co_await writer.append(batch.rows, mark));
    healthy.committed = batch.mark.sequence;
  }
  CO_TRY(co_await store_progress(metadata, journal, batch.cursor, healthy));
  if (is_due) {
    if (retention.count() > 0) CO_TRY(co_await writer.expire(retention));
    memory.checked_at = now;
  }
  co_return batch.is_cut;
}

Task<std::vector<SystemTables::Trouble>> Journals::list_troubles() const {
  metadata::Client& metadata = context_.store.metadata();
  const UnixMs now = context_.clock.now_unix_ms();
  std::vector<SystemTables::Trouble> troubles;
  for (std::uint16_t group = 0; group < metadata.groups(); ++group) {
    CO_TRY_LET(const auto consumers, co_await list_journal_consumers(metadata, metadata::GroupId{group}));
    for (const ConsumerStatus& status : consumers) {
      const Result<Journal> journal = co_await gateway::read_journal(metadata, status.consumer.bucket);
      if (journal.code() == Errc::no_such_bucket) continue;
      if (!journal) co_return journal.error();
      if (journal->revision == metadata::kAbsent) continue;
      const gateway::JournalConfiguration& configuration = journal->configuration;
      const std::string table = journal_definition(configuration).name.text();
      if (!journal->progress.failure.empty()) {
        troubles.push_back({table, journal->progress.failure});
      } else if (status.oldest_ms != 0 && now - status.oldest_ms > context_.lateness_max().count()) {
        troubles.push_back({table, fmt::format("It is {} seconds behind", (now - status.oldest_ms) / 1000)});
      }
      if (configuration.missed_changes > 0 && now - configuration.missed_ms < context_.options.day.count()) {
        troubles.push_back({table, "Changes are missing after a stall, a resync, a recovery or a drop", true});
      }
    }
    CO_TRY_LET(const auto gaps, co_await list_final_gaps(metadata, metadata::GroupId{group}));
    for (const metadata::Entry& gap : gaps) {
      CO_TRY_LET(const auto ended, metadata::decode_value<gateway::JournalConfiguration>(gap.value));
      troubles.push_back(
          {journal_definition(ended).name.text(), "The deleted bucket's last changes are missing", true});
    }
  }
  co_return troubles;
}

}  // namespace firn::iceberg::system
