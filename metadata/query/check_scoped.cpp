#include <algorithm>

#include "query/catalog.h"
#include "query/checker.h"
#include "rows/keys.h"

namespace firn::metadata::query {
namespace {

/// Each row names the index rows that must exist for it. The index rows are then counted, so none is left over.
class ScopedCheck : Checker {
 public:
  using Checker::Checker;

  Result<> run() {
    TRY(each_row(kEntryRows, &ScopedCheck::check_entry));
    TRY(each_row(kNamespaceRows, &ScopedCheck::check_namespace));
    TRY(each_row(kTableRows, &ScopedCheck::check_table));
    TRY(each_row(kPinRows, &ScopedCheck::check_pin));
    TRY(expect_count(kNameRows, names_, "table names miscounted"));
    TRY(expect_count(kLocationRows, locations_, "table locations miscounted"));
    TRY(expect_count(kPendingRows, pending_, "pending tables miscounted"));
    TRY(expect_count(kTablePinRows, pins_, "pins of tables miscounted"));
    return check_receipts();
  }

 private:
  using CheckRow = Result<> (ScopedCheck::*)(std::string_view key, std::string_view payload);

  /// Skips the rows of deleted buckets that are still being swept.
  Result<> each_row(const ScopedRows& rows, CheckRow check_row) {
    return each(rows.family, rows.prefix(), [&](std::string_view key, std::string_view value) -> Result<> {
      TRY_LET(const std::string_view payload, unseal(rows.family, key, value));
      const BucketId scope = ScopedRows::scope_of(key);
      const Result<> exists = expect_scope(state_, scope);
      if (exists.code() != Errc::no_such_bucket) return exists ? (this->*check_row)(key, payload) : exists;
      TRY_LET(const bool deleted, has(Family::buckets, keys::deleted_bucket(scope)));
      expect(deleted, "a row of no bucket", key);
      return {};
    });
  }

  Result<> count_row(std::string_view, std::string_view) {
    ++counted_;
    return {};
  }

  Result<> expect_count(const ScopedRows& rows, std::uint64_t expected, const char* what) {
    counted_ = 0;
    TRY(each_row(rows, &ScopedCheck::count_row));
    expect(counted_ == expected, what, {});
    return {};
  }

  Result<> check_entry(std::string_view key, std::string_view payload) {
    Entry entry;
    expect(decode(payload, entry) && entry.revision != kAbsent, "an entry without a revision", key);
    return {};
  }

  Result<> check_namespace(std::string_view key, std::string_view payload) {
    Namespace row;
    expect(decode(payload, row) && row.version != kAbsent, "a namespace without a version", key);
    return {};
  }

  Result<> expect_index(const ScopedRows& rows, const Table& table, std::string_view suffix, const char* what) {
    TRY_LET(const auto id, rows.get<TableId>(state_, table.bucket, suffix));
    expect(id == table.id, what, rows.key(table.bucket, suffix));
    return {};
  }

  Result<> check_table(std::string_view key, std::string_view payload) {
    Table table;
    if (!decode(payload, table)) return corrupt_row(kTableRows.family, key, "payload");
    expect(key == kTableRows.key(table.bucket, encode(table.id)), "a table under another key", key);
    TRY_LET(const bool listed, has(kPendingRows.family, kPendingRows.key(table.bucket, encode(table.id))));
    expect(listed == table.is_pending(), "a table wrongly listed as pending or not", key);
    pending_ += listed ? 1 : 0;
    if (table.state != TableState::live) return {};
    ++names_;
    TRY(expect_index(kNameRows, table, name_suffix(table.kind, table.name), "a table without its name"));
    TRY(find_namespace(state_, table.bucket, table.name.levels));
    if (!table.pointer.location) return {};
    ++locations_;
    return expect_index(kLocationRows, table, *table.pointer.location, "a table without its location");
  }

  /// The object may be missing: the guard of each of its tables may have been off at some time.
  Result<> check_pin(std::string_view key, std::string_view payload) {
    Pin pin;
    expect(decode(payload, pin) && !pin.tables.empty(), "a pin without tables", key);
    const BucketId bucket = ScopedRows::scope_of(key);
    for (const TableId& id : pin.tables) {
      ++pins_;
      TRY_LET(const bool table, has(kTableRows.family, kTableRows.key(bucket, encode(id))));
      const std::string of_table = kTablePinRows.key(bucket, encode(id).append(ScopedRows::suffix_of(key)));
      TRY_LET(const bool listed, has(kTablePinRows.family, of_table));
      expect(table && listed, "a pin that its table does not list", key);
    }
    return {};
  }

  Result<> check_receipts() {
    constexpr Family kFamily = kReceiptRows.family;
    TRY_LET(const auto first, load<std::uint64_t>(state_, kFamily, keys::first_receipt_expiry()));
    std::uint64_t receipts = 0, by_expiry = 0;
    TRY(each(kFamily, kReceiptRows.prefix(), [&](std::string_view key, std::string_view value) -> Result<> {
      ++receipts;
      return check_receipt(key, value, first.value_or(UINT64_MAX));
    }));
    const auto count = [&](std::string_view, std::string_view) { return ++by_expiry, Result<>(); };
    TRY(each(kFamily, keys::receipt_by_expiry(0, {}).substr(0, 1), count));
    expect(receipts == by_expiry, "receipts miscounted", {});
    return {};
  }

  Result<> check_receipt(std::string_view key, std::string_view value, std::uint64_t first_expiry) {
    TRY_LET(const Receipt receipt, unseal_row<Receipt>(kReceiptRows.family, key, value));
    TRY_LET(const bool listed, has(kReceiptRows.family, keys::receipt_by_expiry(receipt.expires_ms, key)));
    expect(listed && receipt.expires_ms >= first_expiry, "a receipt that never expires", key);
    return {};
  }

  std::uint64_t names_ = 0, locations_ = 0, pending_ = 0, pins_ = 0, counted_ = 0;
};

}  // namespace

Result<> check_scoped_rows(const Reader& state, CheckReport& report) { return ScopedCheck(state, report).run(); }

}  // namespace firn::metadata::query
