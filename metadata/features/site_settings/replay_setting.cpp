#include "site_settings/replay_setting.h"

#include <optional>
#include <string>
#include <utility>

#include "apply/catalog.h"
#include "changes/change_rows.h"
#include "firn/metadata/due_keys.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/site_settings.h"
#include "versions/object_lock.h"

namespace firn::metadata {
namespace {

Error malformed(std::string_view what) {
  return client_error(Errc::invalid_argument, "The other site sent an invalid " + std::string(what) + ".");
}

/// Errc::corrupt would stop this site, although its own state is intact.
template <class Row>
Result<Row> parse_setting_row(std::string_view value, std::string_view what) {
  Result<Row> row = decode_value<Row>(value);
  if (row.code() == Errc::unsupported_version) {
    return client_error(Errc::not_implemented, "The other site sent a " + std::string(what) + " in a newer format.");
  }
  if (!row) return malformed(what);
  return row;
}

/// Apply reads this entry for each write. Version ids use the log's sequence from now on.
Result<> accept_versioning(Context& context, BucketId bucket, std::string_view value) {
  TRY_LET(const Versioning versioning, parse_setting_row<Versioning>(value, "versioning setting"));
  if (versioning.state > Versioning::State::suspended || !check_default_retention(versioning.default_retention)) {
    return malformed("versioning setting");
  }
  TRY_LET(LogHead head, load_head(context.state, bucket));
  if (!std::exchange(head.numbers_versions, true)) store_head(context.state, bucket, head);
  return {};
}

Result<> replay_entry(Context& context, BucketId bucket, const Change& change) {
  if (!is_replicated_kind(change.entry_kind)) return {};
  if (change.key.size() > kEntryKeyBytesMax || change.value.size() > kEntryValueBytesMax) return malformed("setting");
  const bool puts = change.kind == Change::Kind::entry_put;
  if (puts && change.entry_kind == kVersioningKind) TRY(accept_versioning(context, bucket, change.value));
  if (change.entry_kind == kLifecycleKind && change.key.empty()) TRY(reset_lifecycle_consumer(context, bucket, puts));
  const std::string suffix = entry_suffix(change.entry_kind, change.key);
  if (puts) {
    const Entry entry{.value = change.value, .revision = revision_of(context), .modified_ms = context.now_ms};
    kEntryRows.put(context.state, bucket, suffix, entry);
  } else {
    kEntryRows.erase(context.state, bucket, suffix);
  }
  return {};
}

Result<NamespaceName> split_levels(std::string_view key) {
  NamespaceName levels;
  for (std::size_t start = 0; start <= key.size() && levels.size() <= kNamespaceLevelsMax;) {
    start += levels.emplace_back(key.substr(start, key.find('\x1F', start) - start)).size() + 1;
  }
  if (!query::is_valid_namespace(levels)) return malformed("namespace");
  return levels;
}

/// During a scan, a change can arrive before the page with its namespace. That page then sets the properties.
Result<> create_missing_namespaces(Context& context, BucketId bucket, NamespaceName levels) {
  for (; !levels.empty(); levels.pop_back()) {
    const std::string suffix = namespace_suffix(levels);
    TRY_LET(const auto existing, kNamespaceRows.get<Namespace>(context.state, bucket, suffix));
    if (existing) break;
    kNamespaceRows.put(context.state, bucket, suffix, Namespace{.version = revision_of(context)});
  }
  return {};
}

Result<> replay_namespace(Context& context, BucketId bucket, const Change& change) {
  TRY_LET(const NamespaceName levels, split_levels(change.key));
  if (change.value.size() > kCatalogValueBytesMax + 1) return malformed("namespace");
  TRY_LET(Namespace row, parse_setting_row<Namespace>(change.value, "namespace"));
  TRY(create_missing_namespaces(context, bucket, levels));
  row.version = revision_of(context);
  kNamespaceRows.put(context.state, bucket, namespace_suffix(levels), row);
  return {};
}

Result<> replay_namespace_drop(Context& context, BucketId bucket, const Change& change) {
  TRY_LET(const NamespaceName levels, split_levels(change.key));
  for (const ScopedRows& rows : {kNameRows, kNamespaceRows}) {
    TRY_LET(const bool any, rows.any(context.state, bucket, within_namespace(levels)));
    if (any) return malformed("drop of a namespace that is not empty");
  }
  kNamespaceRows.erase(context.state, bucket, namespace_suffix(levels));
  return {};
}

Result<Table> parse_table(const Change& change) {
  TRY_LET(Table table, parse_setting_row<Table>(change.value, "table"));
  const bool has_state = table.state == TableState::dropped || (table.state == TableState::live && !table.purge);
  if (!has_state || table.kind > TableKind::view || table.id == TableId{} || to_string(table.id) != change.key ||
      !query::is_valid_namespace(table.name.levels) || !query::is_valid_name(table.name.name) ||
      table.policy.size() > kCatalogValueBytesMax || !check_pointer(table.pointer)) {
    return malformed("table");
  }
  return table;
}

/// Empty unless the location has the form "s3://BUCKET/KEY".
std::string metadata_key(const Table& table) {
  const std::string& location = table.pointer.metadata_location;
  const std::size_t scheme = location.find("://");
  const std::size_t slash = scheme == std::string::npos ? scheme : location.find('/', scheme + 3);
  return slash == std::string::npos ? std::string() : location.substr(slash + 1);
}

/// The source had one owner for each name and location after each of its changes, and so has a faithful replica.
Result<> list_table(Context& context, Table& table, const Table& theirs) {
  TRY(create_missing_namespaces(context, table.bucket, theirs.name.levels));
  table.pointer = {};
  Result<> listed = claim_name(context, table, theirs.name);
  if (listed) listed = move_pointer(context, table, theirs.pointer);
  if (listed.code() == Errc::already_exists || listed.code() == Errc::location_conflict) {
    return malformed("table, whose name or location belongs to another one");
  }
  return listed;
}

/// Pins are not replicated. Like a registration, this pins only the metadata file. A table's other files are pinned,
/// and its stale pins released, when this site becomes the writer.
Result<> reset_pins(Context& context, Table& table, const std::string& previous_key) {
  const std::string key = table.state == TableState::live || table.purge ? metadata_key(table) : std::string();
  if (key != previous_key) TRY(remove_pins(context, table, {previous_key}));
  if (!key.empty()) TRY(add_pin(context, table, key));
  if (table.kind != TableKind::table) return {};
  table.fully_pinned = false;
  unsettle(context, table);
  const std::string marker = entry_suffix(kReplayedTablesKind, {});
  TRY_LET(const auto marked, kEntryRows.get<Entry>(context.state, table.bucket, marker));
  if (!marked) kEntryRows.put(context.state, table.bucket, marker, Entry{.revision = revision_of(context)});
  return {};
}

Result<> replay_table(Context& context, BucketId bucket, const Change& change) {
  TRY_LET(const Table theirs, parse_table(change));
  TRY_LET(const auto stored, query::load_table(context.state, bucket, theirs.id));
  const bool ends = theirs.state == TableState::dropped && !theirs.purge;
  if (!stored && ends) return {};
  Table table = stored.value_or(new_table(context, bucket, theirs.id));
  const std::string previous_key = metadata_key(table);
  if (table.state == TableState::live) unlist_table(context, table);
  table.kind = theirs.kind;
  table.state = theirs.state;
  if (table.state == TableState::live) TRY(list_table(context, table, theirs));
  table.name = theirs.name;
  table.pointer = theirs.pointer;
  table.version = revision_of(context);
  table.modified_ms = theirs.modified_ms;
  table.guard_off = theirs.guard_off;
  table.purge = theirs.purge;
  table.policy = theirs.policy;
  if (table.state == TableState::dropped) TRY(note_dropped(context, table));
  TRY(reset_pins(context, table, previous_key));
  store_table(context, table);
  if (ends) TRY(forget_table(context, table));
  return {};
}

}  // namespace

Result<> replay_setting(Context& context, BucketId bucket, const Change& change) {
  if (change.kind == Change::Kind::entry_put || change.kind == Change::Kind::entry_removed) {
    return replay_entry(context, bucket, change);
  }
  if (change.kind != Change::Kind::catalog_changed) return malformed("setting");
  if (change.entry_kind == kNamespaceChange) return replay_namespace(context, bucket, change);
  if (change.entry_kind == kNamespaceDropped) return replay_namespace_drop(context, bucket, change);
  if (change.entry_kind == kTableChange) return replay_table(context, bucket, change);
  return client_error(Errc::not_implemented, "The other site sent an unknown kind of catalog change.");
}

Result<> forget_pins(Context& context, BucketId bucket, std::string_view key) {
  TRY_LET(const auto pin, kPinRows.get<Pin>(context.state, bucket, key));
  if (!pin) return {};
  for (const TableId& id : pin->tables) {
    TRY_LET(auto table, query::load_table(context.state, bucket, id));
    if (!table) return corrupt_row(kPinRows.family, kPinRows.key(bucket, key), "pin of a table without a row");
    TRY(remove_pins(context, *table, {std::string(key)}));
    // The key may be written again while the table still names it.
    if (table->kind != TableKind::table || table->state != TableState::live || !table->fully_pinned) continue;
    table->fully_pinned = false;
    store_table(context, *table);
  }
  return {};
}

}  // namespace firn::metadata
