#include "journal.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <utility>

#include "firn/base/digest.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sealed.h"
#include "firn/metadata/table_queue.h"

namespace firn::identity {
namespace {

using metadata::Client;
using metadata::Entry;
using metadata::EntryChange;
using metadata::Revision;
using Action = EntryChange::Action;

constexpr const char* kHeadKind = "iam-head";
constexpr const char* kLogKind = "iam-log";
constexpr const char* kRecordKind = "iam-record";
constexpr const char* kRestoredKind = "iam-restored";

/// A node or site that is further behind reads all records.
constexpr std::uint64_t kLogRowsKept = 4096;
/// One command writes a row's records, the row and the head, trims the log, and has two more conditions.
constexpr std::size_t kRowChangesMax = metadata::kEntryChangesMax - 5;
/// Leaves room for the framing and the seal.
constexpr std::size_t kRowBytesMax = metadata::kEntryValueBytesMax - (12 << 10);
/// Keeps a command below 4 MiB.
constexpr std::size_t kRowsStagedAtOnce = 12;
constexpr int kLoadAttemptsMax = 5;

std::string log_key(std::uint64_t sequence) { return fmt::format("{:016x}", sequence); }

bool is_secret(std::string_view key) {
  return has_type(key, RecordType::key) || has_type(key, RecordType::shared) || has_type(key, RecordType::local);
}

EntryChange put_entry(const char* kind, std::string key, std::string value) {
  return {.action = Action::put, .kind = kind, .key = std::move(key), .value = std::move(value)};
}

EntryChange remove_entry(const char* kind, std::string key) {
  return {.action = Action::remove, .kind = kind, .key = std::move(key)};
}

// --- reading ---

/// The head and a page of the log, from one snapshot.
struct LogPage {
  Head head;
  Revision revision = metadata::kAbsent, restored = metadata::kAbsent;
  std::vector<Entry> rows;
};

Task<LogPage> read_page(Client& client, std::uint64_t after, std::uint32_t limit = metadata::kPageRowsMax) {
  metadata::ListEntriesTogether query;
  query.listings.push_back({.kind = kHeadKind, .limit = 1});
  query.listings.push_back({.kind = kLogKind, .start_after = log_key(after), .limit = limit});
  query.listings.push_back({.kind = kRestoredKind, .limit = 1});
  CO_TRY_LET(auto pages, co_await client.read(query));
  LogPage page{.rows = std::move(pages[1].rows)};
  if (!pages[2].rows.empty()) page.restored = pages[2].rows.front().revision;
  if (pages[0].rows.empty()) co_return page;
  CO_TRY_LET(page.head, metadata::decode_value<Head>(pages[0].rows.front().value));
  page.revision = pages[0].rows.front().revision;
  co_return page;
}

Task<LogRow> open_row(Client& client, std::string sealed) {
  const Result<std::string> value = co_await metadata::open_value(client, std::move(sealed));
  // During a rolling restart, another node may have a new master key already.
  if (value.code() == Errc::kms_not_configured) co_return error(Errc::kms_unavailable, value.error().detail);
  if (!value) co_return value.error();
  co_return metadata::decode_value<LogRow>(*value);
}

/// Applies the log from `at` to the head. False if the log does not continue from there. The stamp of `at` is unknown
/// unless `knows_stamp`.
Task<bool> replay(Client& client, Stored& stored, Position at, bool knows_stamp) {
  while (true) {
    CO_TRY_LET(LogPage page, co_await read_page(client, at.sequence));
    const std::uint64_t first = at.sequence;
    // Rows beyond the head belong to a transaction that has not committed.
    for (std::size_t i = 0; i < page.rows.size() && at.sequence < page.head.position.sequence; ++i) {
      if (page.rows[i].key != log_key(at.sequence + 1)) co_return false;
      CO_TRY_LET(const LogRow row, co_await open_row(client, std::move(page.rows[i].value)));
      if (knows_stamp && row.previous_stamp != at.stamp) co_return false;
      for (const RecordChange& change : row.changes) CO_TRY(stored.records.apply(change.key, change.after));
      at = {at.sequence + 1, row.stamp};
      knows_stamp = true;
    }
    if (at.sequence == page.head.position.sequence) {
      stored.head = std::move(page.head);
      stored.revision = page.revision;
      stored.restored = page.restored;
      co_return !knows_stamp || at == stored.head.position;
    }
    if (at.sequence == first) co_return false;
  }
}

/// The pages may be from different moments. The log repairs that.
Task<> read_records(Client& client, Records& records) {
  metadata::ListEntries query{.kind = kRecordKind};
  for (bool more = true; more;) {
    CO_TRY_LET(auto page, co_await client.read(query));
    for (Entry& entry : page.rows) {
      if (is_secret(entry.key)) {
        Result<std::string> opened = co_await metadata::open_value(client, std::move(entry.value));
        if (opened.code() == Errc::kms_not_configured) {
          if (const RecordPtr stand_in = make_stand_in(entry.key)) records.put(stand_in);
          continue;
        }
        CO_TRY_LET(entry.value, std::move(opened));
      }
      CO_TRY(records.apply(entry.key, entry.value));
    }
    more = page.truncated;
    if (more) query.start_after = page.rows.back().key;
  }
  co_return Unit{};
}

// --- writing ---

std::vector<LogRow> split_into_rows(std::vector<RecordChange> changes, std::uint64_t stamp, UnixMs now) {
  std::vector<LogRow> rows;
  std::size_t row_bytes = 0;
  for (RecordChange& change : changes) {
    const std::size_t bytes = change.key.size() + change.after.size() + change.before.size();
    if (rows.empty() || rows.back().changes.size() == kRowChangesMax || row_bytes + bytes > kRowBytesMax) {
      LogRow& row = rows.emplace_back(LogRow{.previous_stamp = stamp, .time_ms = now});
      fill_random(std::as_writable_bytes(std::span(&row.stamp, 1)));
      stamp = row.stamp;
      row_bytes = 0;
    }
    row_bytes += bytes;
    rows.back().changes.push_back(std::move(change));
  }
  return rows;
}

/// Collects entry changes, and commits them together with the head.
class Batch {
 public:
  Batch(Client& client, const Stored& base) : client_(client), head_(base.head), revision_(base.revision) {}

  Head& head() { return head_; }
  void add(EntryChange change) { changes_.push_back(std::move(change)); }

  Task<> add_row(std::uint64_t sequence, const LogRow& row) {
    CO_TRY_LET(std::string sealed, co_await metadata::seal_value(client_, metadata::encode_value(row)));
    changes_.push_back(put_entry(kLogKind, log_key(sequence), std::move(sealed)));
    co_return Unit{};
  }

  /// `row` is the first that the record entries lack.
  Task<> add_records(const LogRow& row) {
    for (const RecordChange& change : row.changes) {
      if (change.after.empty()) {
        changes_.push_back(remove_entry(kRecordKind, change.key));
        continue;
      }
      std::string value = change.after;
      if (is_secret(change.key)) {
        CO_TRY_LET(value, co_await metadata::seal_value(client_, std::move(value)));
      }
      changes_.push_back(put_entry(kRecordKind, change.key, std::move(value)));
    }
    ++head_.materialized;
    if (head_.materialized > kLogRowsKept) {
      changes_.push_back(remove_entry(kLogKind, log_key(head_.materialized - kLogRowsKept)));
    }
    co_return Unit{};
  }

  Task<> flush() {
    metadata::ChangeEntries command{.changes = std::exchange(changes_, {})};
    command.changes.push_back(put_entry(kHeadKind, {}, metadata::encode_value(head_)));
    command.changes.back().expected = revision_;
    CO_TRY_LET(revision_, co_await metadata::change_entries(client_, std::move(command)));
    co_return Unit{};
  }

  /// Writes the record entries of all committed rows.
  Task<> materialize() {
    while (head_.materialized < head_.position.sequence) {
      CO_TRY_LET(LogPage page, co_await read_page(client_, head_.materialized, 1));
      if (page.revision != revision_) co_return Errc::revision_mismatch;
      if (page.rows.empty() || page.rows.front().key != log_key(head_.materialized + 1)) {
        co_return error(Errc::corrupt, "a row of the identity log is missing");
      }
      CO_TRY_LET(const LogRow row, co_await open_row(client_, std::move(page.rows.front().value)));
      CO_TRY(co_await add_records(row));
      CO_TRY(co_await flush());
    }
    co_return Unit{};
  }

 private:
  Client& client_;
  Head head_;
  Revision revision_;
  std::vector<EntryChange> changes_;
};

}  // namespace

Task<Stored> load_directory(Client& client) {
  for (int attempt = 0; attempt < kLoadAttemptsMax; ++attempt) {
    CO_TRY_LET(const LogPage start, co_await read_page(client, UINT64_MAX, 1));
    Stored stored;
    if (start.revision == metadata::kAbsent) co_return stored;
    CO_TRY(co_await read_records(client, stored.records));
    const Position from{.sequence = start.head.materialized};
    CO_TRY_LET(const bool is_complete, co_await replay(client, stored, from, false));
    if (is_complete) co_return stored;
  }
  co_return error(Errc::slow_down, "identities change faster than this node can load them");
}

Task<Stored> follow_directory(Client& client, Stored known) {
  const Position from = known.head.position;
  CO_TRY_LET(const bool is_complete, co_await replay(client, known, from, true));
  if (is_complete) co_return known;
  co_return co_await load_directory(client);
}

Task<std::vector<LogRow>> read_log(Client& client, Position from, std::uint64_t to, std::size_t bytes_max) {
  std::vector<LogRow> rows;
  for (std::size_t bytes = 0; from.sequence < to && bytes < bytes_max;) {
    CO_TRY_LET(LogPage page, co_await read_page(client, from.sequence));
    if (page.rows.empty()) co_return std::vector<LogRow>();
    for (std::size_t i = 0; i < page.rows.size() && from.sequence < to && bytes < bytes_max; ++i) {
      if (page.rows[i].key != log_key(from.sequence + 1)) co_return std::vector<LogRow>();
      bytes += page.rows[i].value.size();
      CO_TRY_LET(LogRow row, co_await open_row(client, std::move(page.rows[i].value)));
      if (row.previous_stamp != from.stamp) co_return std::vector<LogRow>();
      from = {from.sequence + 1, row.stamp};
      rows.push_back(std::move(row));
    }
  }
  co_return rows;
}

Task<> commit(Client& client, Stored base, Commit transaction) {
  Batch batch(client, base);
  CO_TRY(co_await batch.materialize());
  const Position start = base.head.position;
  const std::vector<LogRow> rows = split_into_rows(std::move(transaction.changes), start.stamp, transaction.now);
  // Readers ignore these rows until the head names them. Each command replaces the head, so that of two concurrent
  // writers only one gets to its last command.
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (i != 0 && i % kRowsStagedAtOnce == 0) CO_TRY(co_await batch.flush());
    CO_TRY(co_await batch.add_row(start.sequence + 1 + i, rows[i]));
  }
  if (!rows.empty()) batch.head().position = {start.sequence + rows.size(), rows.back().stamp};
  batch.head().source = std::move(transaction.source);
  for (EntryChange& condition : transaction.conditions) batch.add(std::move(condition));
  if (base.restored != metadata::kAbsent) {
    batch.add({.action = Action::remove, .kind = kRestoredKind, .expected = base.restored});
  }
  if (rows.size() == 1) CO_TRY(co_await batch.add_records(rows.front()));
  CO_TRY(co_await batch.flush());
  // The transaction has committed. If this step fails, the next writer completes it.
  [[maybe_unused]] const Result<> materialized = co_await batch.materialize();
  co_return Unit{};
}

}  // namespace firn::identity
