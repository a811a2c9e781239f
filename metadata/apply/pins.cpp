// Pins and the guard that enforces them: docs/internals/decisions/0034-table-rows-and-pins.md.
#include <algorithm>

#include "apply/catalog.h"
#include "apply/table_queue.h"
#include "changes/catalog_changes.h"
#include "lifecycle/due_rows.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

/// The guard reads the row of each.
constexpr std::size_t kTablesPerPinMax = 1000;

Result<bool> exists(const Context& context, BucketId bucket, const PinnedFile& file) {
  TRY_LET(const std::optional<Object> object, load_object(context, bucket, file.key));
  return object && file.order.value_or(object->order) == object->order;
}

Result<Table> pin_files(Context& context, const PinFiles& pin) {
  TRY(expect_bucket(context, pin.bucket));
  TRY(check_limit(pin.files.size(), kPinFilesMax, "files in one command"));
  TRY(check_fence(context, pin.fence));
  TRY_LET(auto table, query::load_table(context.state, pin.bucket, pin.id));
  if (!table && pin.stage && pin.id != TableId{}) table = new_table(context, pin.bucket, pin.id);
  if (!table || table->state == TableState::dropped) return query::no_such(TableKind::table);
  TRY(add_pins(context, *table, pin.files, pin.skip_missing));
  unsettle(context, *table);
  store_table(context, *table);
  return *std::move(table);
}

Result<Table> release_files(Context& context, const ReleaseFiles& release) {
  TRY(expect_bucket(context, release.bucket));
  TRY(check_limit(release.keys.size(), kPinFilesMax, "files in one command"));
  TRY(check_fence(context, release.fence));
  TRY_LET(auto table, query::load_table(context.state, release.bucket, release.id));
  if (!table) return query::no_such(TableKind::table);
  if (table->version != release.version) return error(Errc::revision_mismatch, "the table's version moved");
  TRY(remove_pins(context, *table, release.keys));
  if (!release.keys.empty()) table->releases = revision_of(context);
  const bool live = table->state == TableState::live;
  if (live && release.settles == table->unsettled) table->unsettled = kAbsent;
  if (live && release.fully_pinned && !table->fully_pinned) TRY(queue_table(context, *table));
  if (release.fully_pinned) table->fully_pinned = true;
  store_table(context, *table);
  if (live || !release.forget) return *std::move(table);
  TRY_LET(const bool forgotten, forget_table(context, *table));
  if (forgotten && table->purge) {
    // Replicas keep the row until they learn that the purge has finished.
    Table purged = *table;
    purged.purge = false;
    TRY(record_table(context, purged));
  }
  return *std::move(table);
}

Error pinned_by(const Table& table) {
  const std::string name = query::display_name(table.name.levels, table.name.name);
  if (table.unsettled == kAbsent) {
    return client_error(Errc::object_pinned, "The object is a live file of the Iceberg table " + name + ".");
  }
  const std::string which = name.empty() ? "a new Iceberg table" : "the Iceberg table " + name;
  return client_error(Errc::table_unsettled, "The object may be a live file of " + which + ". Try again.");
}

}  // namespace

extern const CommandType kPinFiles = command_type<pin_files>(2, always_grows);
extern const CommandType kReleaseFiles = command_type<release_files>(2, never_grows);

Result<> check_unpinned(const Context& context, BucketId bucket, std::string_view key) {
  if (context.progress.feature_level < 2) return {};
  TRY_LET(const auto pin, kPinRows.get<Pin>(context.state, bucket, key));
  if (!pin) return {};
  Result<> allowed;
  for (const TableId& id : pin->tables) {
    TRY_LET(const auto table, query::load_table(context.state, bucket, id));
    if (!table) return corrupt_row(kPinRows.family, kPinRows.key(bucket, key), "pin of a table without a row");
    if (table->state == TableState::dropped || table->guard_off) continue;
    allowed = pinned_by(*table);
    // A settled table's pin is final: there is no release to wait for.
    if (table->unsettled == kAbsent) break;
  }
  return allowed;
}

Table new_table(const Context& context, BucketId bucket, const TableId& id) {
  // `releases` is a revision, not a count, so that a row that is forgotten and staged again never repeats a value.
  return {.bucket = bucket,
          .id = id,
          .state = TableState::staged,
          .version = revision_of(context),
          .releases = revision_of(context),
          .modified_ms = context.now_ms};
}

void store_table(Context& context, const Table& table) {
  const std::string id = encode(table.id);
  kTableRows.put(context.state, table.bucket, id, table);
  if (table.is_pending()) {
    put_row(context.state, kPendingRows.family, kPendingRows.key(table.bucket, id), {});
    return;
  }
  // Erasing a missing row would leave a tombstone, and every listing of pending tables would step over it.
  std::string ignored;
  if (context.state.get(kPendingRows.family, kPendingRows.key(table.bucket, id), ignored).value_or(true)) {
    kPendingRows.erase(context.state, table.bucket, id);
  }
}

Result<bool> forget_table(Context& context, const Table& table) {
  const std::string id = encode(table.id);
  TRY_LET(const bool has_pins, kTablePinRows.any(context.state, table.bucket, id));
  if (has_pins) return false;
  kTableRows.erase(context.state, table.bucket, id);
  kPendingRows.erase(context.state, table.bucket, id);
  return true;
}

void unsettle(const Context& context, Table& table) {
  table.unsettled = revision_of(context);
  table.unsettled_ms = context.now_ms;
}

Result<> add_pins(Context& context, const Table& table, const std::vector<PinnedFile>& files, bool skip_missing) {
  for (const PinnedFile& file : files) {
    TRY(check_limit(file.key.size(), kCatalogPathBytesMax, "bytes in a file's key"));
    TRY_LET(const bool found, exists(context, table.bucket, file));
    if (!found && skip_missing) continue;
    if (!found) return client_error(Errc::missing_table_file, "The file does not exist or was replaced: " + file.key);
    TRY(add_pin(context, table, file.key));
  }
  return {};
}

Result<> add_pin(Context& context, const Table& table, const std::string& key) {
  TRY_LET(const auto stored, kPinRows.get<Pin>(context.state, table.bucket, key));
  Pin pin = stored.value_or(Pin{});
  if (std::ranges::count(pin.tables, table.id) != 0) return {};
  pin.tables.push_back(table.id);
  TRY(check_limit(pin.tables.size(), kTablesPerPinMax, "tables share one file"));
  kPinRows.put(context.state, table.bucket, key, pin);
  put_row(context.state, kTablePinRows.family, kTablePinRows.key(table.bucket, encode(table.id) + key), {});
  return {};
}

Result<> remove_pins(Context& context, const Table& table, const std::vector<std::string>& keys) {
  for (const std::string& key : keys) {
    TRY_LET(auto pin, kPinRows.get<Pin>(context.state, table.bucket, key));
    if (!pin || std::erase(pin->tables, table.id) == 0) continue;
    kTablePinRows.erase(context.state, table.bucket, encode(table.id) + key);
    if (pin->tables.empty()) {
      kPinRows.erase(context.state, table.bucket, key);
      TRY(make_due(context, table.bucket, key));
    } else {
      kPinRows.put(context.state, table.bucket, key, *pin);
    }
  }
  return {};
}

}  // namespace firn::metadata
