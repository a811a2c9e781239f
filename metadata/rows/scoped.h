#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/try.h"
#include "firn/metadata/catalog.h"
#include "rows/rows.h"

/// The rows of feature level 2: docs/internals/formats/metadata-keys.md.
namespace firn::metadata {

/// One kind of row whose key is a letter, a scope (mostly a bucket), and a suffix.
struct ScopedRows {
  Family family;
  char letter;

  /// The prefix of the rows of all scopes.
  std::string prefix() const { return {letter}; }
  std::string key(BucketId scope, std::string_view suffix = {}) const;
  static BucketId scope_of(std::string_view key);
  static std::string_view suffix_of(std::string_view key);

  template <class Row>
  Result<std::optional<Row>> get(const Reader& state, BucketId scope, std::string_view suffix) const {
    return load<Row>(state, family, key(scope, suffix));
  }
  template <class Row>
  void put(KeyValues& state, BucketId scope, std::string_view suffix, const Row& row) const {
    store(state, family, key(scope, suffix), row);
  }
  void erase(KeyValues& state, BucketId scope, std::string_view suffix) const {
    state.erase(family, key(scope, suffix));
  }
  /// Whether a row's suffix begins with `suffix_prefix`.
  Result<bool> any(const Reader& state, BucketId scope, std::string_view suffix_prefix) const;
};

inline constexpr ScopedRows kEntryRows{Family::buckets, 'e'};      ///< `entry_suffix`: Entry
inline constexpr ScopedRows kNamespaceRows{Family::buckets, 's'};  ///< `namespace_suffix`: Namespace
inline constexpr ScopedRows kNameRows{Family::buckets, 'm'};       ///< `name_suffix`: TableId
inline constexpr ScopedRows kTableRows{Family::buckets, 't'};      ///< id: Table
inline constexpr ScopedRows kLocationRows{Family::buckets, 'l'};   ///< key prefix: TableId
inline constexpr ScopedRows kPendingRows{Family::buckets, 'w'};    ///< id: empty
inline constexpr ScopedRows kReceiptRows{Family::buckets, 'k'};    ///< `receipt_suffix`: Receipt
inline constexpr ScopedRows kPinRows{Family::extents, 'p'};        ///< object key: Pin
inline constexpr ScopedRows kTablePinRows{Family::extents, 't'};   ///< id, object key: empty

/// The tables that reach an object.
struct Pin {
  std::vector<TableId> tables;
};

/// The stored outcome of a command that may be repeated.
struct Receipt {
  enum class Kind : char { entries = 'e', catalog = 'c' };
  std::uint64_t expires_ms = 0;
  std::string outcome;
};

std::string entry_suffix(std::string_view kind, std::string_view key);
/// The common start of the suffixes of a namespace's children and names.
std::string within_namespace(const NamespaceName& levels);
/// `levels` is not empty.
std::string namespace_suffix(const NamespaceName& levels);
std::string name_suffix(TableKind kind, const TableName& name);
std::string receipt_suffix(Receipt::Kind kind, std::string_view key);

namespace keys {
/// Receipts in the order of their expiry. Family `buckets`.
std::string receipt_by_expiry(std::uint64_t expires_ms, std::string_view receipt_key);
/// A number: no receipt expires before it. Family `buckets`.
std::string first_receipt_expiry();
}  // namespace keys

/// An entry's key is not in its payload.
std::string encode(const Entry& row);
bool decode(std::string_view payload, Entry& row);
std::string encode(const Namespace& row);
bool decode(std::string_view payload, Namespace& row);
std::string encode(const Table& row);
bool decode(std::string_view payload, Table& row);
std::string encode(const Pin& row);
bool decode(std::string_view payload, Pin& row);
std::string encode(const Receipt& row);
bool decode(std::string_view payload, Receipt& row);

/// Errc::no_such_bucket, unless `scope` is a bucket that exists or the scope of a group.
Result<> expect_scope(const Reader& state, BucketId scope);
/// Erases at most `limit` rows of a deleted bucket, and returns how many. Receipts expire by themselves.
Result<std::uint32_t> drop_scoped_rows(KeyValues& state, BucketId bucket, std::uint32_t limit);

/// The range of rows for a page. `prefix` and `after` are full keys.
struct PageRange {
  Family family;
  std::string prefix, after;
  std::uint32_t limit = 0;
};

/// One page. `take(key, value, rows)` appends a row, or skips it, and returns how many bytes it added.
template <class Row, class Take>
Result<Page<Row>> scan_page(const Reader& state, const PageRange& range, Take take) {
  Page<Row> page;
  const std::string from = std::max(range.prefix, range.after + '\0');
  const std::string to = end_of_prefix(range.prefix);
  if (from >= to) return page;
  const auto cursor = state.scan(range.family, from, to);
  const std::size_t limit = std::clamp(range.limit, 1U, kPageRowsMax);
  for (std::size_t bytes = 0; cursor->valid(); cursor->next()) {
    page.truncated = page.rows.size() >= limit || bytes >= kPageBytesMax;
    if (page.truncated) break;
    TRY_LET(const std::size_t added, take(cursor->key(), cursor->value(), page.rows));
    bytes += added;
  }
  TRY(cursor->status());
  return page;
}

}  // namespace firn::metadata
