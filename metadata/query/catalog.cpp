#include "query/catalog.h"

#include <algorithm>

#include "changes/change_rows.h"
#include "firn/metadata/table_queue.h"
#include "typed/define.h"

namespace firn::metadata {
namespace query {

bool is_valid_name(std::string_view name) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
  return !name.empty() && name.size() <= kCatalogNameBytesMax && std::ranges::none_of(name, is_control);
}

bool is_valid_namespace(const NamespaceName& levels) {
  return !levels.empty() && levels.size() <= kNamespaceLevelsMax && std::ranges::all_of(levels, is_valid_name);
}

std::string display_name(const NamespaceName& levels, std::string_view name) {
  std::string out;
  for (const std::string& level : levels) out.append(level).push_back('.');
  if (name.empty() && !out.empty()) out.pop_back();
  return out.append(name);
}

Error no_such(TableKind kind, const TableName& name) {
  const std::string which = name.name.empty() ? "" : ": " + display_name(name.levels, name.name);
  if (kind == TableKind::view) return client_error(Errc::no_such_view, "View does not exist" + which);
  return client_error(Errc::no_such_table, "Table does not exist" + which);
}

Result<Namespace> find_namespace(const Reader& state, BucketId bucket, const NamespaceName& levels) {
  if (is_valid_namespace(levels)) {
    TRY_LET(auto found, kNamespaceRows.get<Namespace>(state, bucket, namespace_suffix(levels)));
    if (found) return *std::move(found);
  }
  return client_error(Errc::no_such_namespace, "Namespace does not exist: " + display_name(levels));
}

Result<std::optional<Table>> load_table(const Reader& state, BucketId bucket, const TableId& id) {
  return kTableRows.get<Table>(state, bucket, encode(id));
}

Result<std::optional<Table>> load_named(const Reader& state, BucketId bucket, TableKind kind, const TableName& name) {
  TRY_LET(const auto id, kNameRows.get<TableId>(state, bucket, name_suffix(kind, name)));
  if (!id) return std::optional<Table>();
  TRY_LET(auto table, load_table(state, bucket, *id));
  // Without a snapshot, the table may have been renamed or dropped between the reads. The name was then free.
  if (table && (table->state != TableState::live || table->name != name)) table.reset();
  return table;
}

}  // namespace query

namespace {

// Queries without a snapshot check the bucket last: if it still exists, its deletion had not removed any row.

Result<Namespace> get_namespace(const Reader& state, const GetNamespace& get) {
  Result<Namespace> found = query::find_namespace(state, get.bucket, get.levels);
  TRY(expect_scope(state, get.bucket));
  return found;
}

Result<Table> get_table(const Reader& state, const GetTable& get) {
  for (const TableKind kind : {TableKind::table, TableKind::view}) {
    if (get.kind.value_or(kind) != kind) continue;
    TRY_LET(auto table, query::load_named(state, get.bucket, kind, get.name));
    if (table) return *std::move(table);
  }
  TRY(expect_scope(state, get.bucket));
  return query::no_such(get.kind.value_or(TableKind::table), get.name);
}

Result<Table> get_table_by_id(const Reader& state, const GetTableById& get) {
  TRY_LET(auto table, query::load_table(state, get.bucket, get.id));
  TRY(expect_scope(state, get.bucket));
  if (!table) return query::no_such(TableKind::table);
  return *std::move(table);
}

Result<std::optional<std::string>> get_outcome(const Reader& state, const GetOutcome& get) {
  TRY_LET(auto receipt, kReceiptRows.get<Receipt>(state, get.bucket, receipt_suffix(Receipt::Kind::catalog, get.key)));
  TRY(expect_scope(state, get.bucket));
  return receipt ? std::optional(std::move(receipt->outcome)) : std::nullopt;
}

/// Lists the part of each key after `prefix`.
Result<Page<std::string>> list_key_ends(const Reader& state, Family family, const std::string& prefix,
                                        const std::string& start_after, std::uint32_t limit) {
  const auto take = [&](std::string_view key, std::string_view value,
                        std::vector<std::string>& rows) -> Result<std::size_t> {
    TRY(unseal(family, key, value));
    return rows.emplace_back(key.substr(prefix.size())).size();
  };
  return scan_page<std::string>(state, {family, prefix, prefix + start_after, limit}, take);
}

Result<Page<std::string>> list_namespaces(const Reader& state, const ListNamespaces& list) {
  TRY(expect_scope(state, list.bucket));
  if (!list.parent.empty()) TRY(query::find_namespace(state, list.bucket, list.parent));
  const std::string prefix = kNamespaceRows.key(list.bucket, within_namespace(list.parent));
  return list_key_ends(state, kNamespaceRows.family, prefix, list.start_after, list.limit);
}

Result<Page<std::string>> list_pins(const Reader& state, const ListPins& list) {
  TRY(expect_scope(state, list.bucket));
  const std::string prefix = kTablePinRows.key(list.bucket, encode(list.id));
  return list_key_ends(state, kTablePinRows.family, prefix, list.start_after, list.limit);
}

/// Appends the table that an index row refers to.
Result<std::size_t> append_table(const Reader& state, BucketId bucket, std::string_view id, std::vector<Table>& rows) {
  TRY_LET(auto table, kTableRows.get<Table>(state, bucket, id));
  if (!table) return corrupt_row(kTableRows.family, kTableRows.key(bucket, id), "missing");
  const Table& added = rows.emplace_back(*std::move(table));
  return sizeof added + added.policy.size() + added.pointer.metadata_location.size();
}

Result<Page<Table>> list_tables(const Reader& state, const ListTables& list) {
  TRY(expect_scope(state, list.bucket));
  TRY(query::find_namespace(state, list.bucket, list.levels));
  const std::string prefix = kNameRows.key(list.bucket, name_suffix(list.kind, {list.levels, {}}));
  const auto take = [&](std::string_view key, std::string_view value, std::vector<Table>& rows) -> Result<std::size_t> {
    TRY_LET(const std::string_view id, unseal(kNameRows.family, key, value));
    return append_table(state, list.bucket, id, rows);
  };
  return scan_page<Table>(state, {kNameRows.family, prefix, prefix + list.start_after, list.limit}, take);
}

/// The range of a listing over rows whose suffix is a table's id.
template <class Listing>
PageRange range_by_id(const ScopedRows& rows, const Listing& list, std::uint32_t limit) {
  return {.family = rows.family,
          .prefix = within_group(list.scope.value) == 0 ? rows.prefix() : rows.key(list.scope),
          .after = rows.key(list.after_bucket, encode(list.after_id)),
          .limit = limit};
}

/// A deleted bucket has no live tables, so rows that are being swept need no check.
Result<Page<Table>> list_all_tables(const Reader& state, const ListAllTables& list) {
  TRY(expect_scope(state, list.scope));
  const auto take = [](std::string_view key, std::string_view value, std::vector<Table>& rows) -> Result<std::size_t> {
    TRY_LET(Table table, unseal_row<Table>(kTableRows.family, key, value));
    if (table.state != TableState::live || table.kind != TableKind::table) return std::size_t{0};
    rows.push_back(std::move(table));
    return value.size();
  };
  return scan_page<Table>(state, range_by_id(kTableRows, list, kPageRowsMax), take);
}

/// Pinning and purging are left to the writer. A replica only releases the pins of its staged and dropped tables.
Result<Page<Table>> list_pending_tables(const Reader& state, const ListPendingTables& list) {
  TRY(expect_scope(state, list.scope));
  const PageRange range = range_by_id(kPendingRows, list, list.limit);
  BucketId last_bucket;
  LogMode mode = LogMode::local;
  const auto take = [&](std::string_view key, std::string_view, std::vector<Table>& rows) -> Result<std::size_t> {
    const BucketId bucket = ScopedRows::scope_of(key);
    const Result<> exists = expect_scope(state, bucket);
    if (exists.code() == Errc::no_such_bucket) return std::size_t{0};  // Its rows are being swept.
    if (!exists) return exists.error();
    if (bucket != last_bucket) {
      TRY_LET(const LogHead head, load_head(state, bucket));
      mode = head.mode;
      last_bucket = bucket;
    }
    if (mode == LogMode::silent) return std::size_t{0};
    TRY_LET(const std::size_t bytes, append_table(state, bucket, ScopedRows::suffix_of(key), rows));
    if (mode != LogMode::replica || (rows.back().state != TableState::live && !rows.back().purge)) return bytes;
    rows.pop_back();
    return std::size_t{0};
  };
  return scan_page<Table>(state, range, take);
}

Result<GetPins::Response> get_pins(const Reader& state, const GetPins& get) {
  TRY(expect_scope(state, get.bucket));
  if (get.keys.size() > kPinFilesMax) return error(Errc::invalid_argument, "too many keys in one query");
  GetPins::Response all;
  for (const std::string& key : get.keys) {
    TRY_LET(const auto pin, kPinRows.get<Pin>(state, get.bucket, key));
    all.push_back(pin.value_or(Pin{}).tables);
  }
  return all;
}

}  // namespace

extern const QueryType kGetNamespace = query_type<get_namespace>(2, Snapshot::no);
extern const QueryType kListNamespaces = query_type<list_namespaces>(2, Snapshot::yes);
extern const QueryType kGetTable = query_type<get_table>(2, Snapshot::no);
extern const QueryType kGetTableById = query_type<get_table_by_id>(2, Snapshot::no);
extern const QueryType kListTables = query_type<list_tables>(2, Snapshot::yes);
extern const QueryType kListPendingTables = query_type<list_pending_tables>(2, Snapshot::yes);
extern const QueryType kListAllTables = query_type<list_all_tables>(2, Snapshot::yes);
extern const QueryType kListPins = query_type<list_pins>(2, Snapshot::yes);
extern const QueryType kGetPins = query_type<get_pins>(2, Snapshot::yes);
extern const QueryType kGetOutcome = query_type<get_outcome>(2, Snapshot::no);

}  // namespace firn::metadata
