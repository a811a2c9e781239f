#include "table_editor.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <limits>
#include <map>
#include <utility>

#include "document.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/iceberg/expired_history.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/hold_property.h"
#include "firn/iceberg/snapshot_index.h"
#include "partitioning.h"
#include "table_document.h"

namespace firn::iceberg {
namespace {

/// Each of these updates reads a whole schema or all partition specs.
constexpr std::size_t kLayoutUpdatesMax = 256;

bool changes_layout(std::string_view action) {
  return action.ends_with("-schema") || action.ends_with("-spec") || action.ends_with("-sort-order");
}

void remove_by_id(json::array& list, std::string_view id_name, const std::set<std::int64_t>& ids) {
  remove_items(list, [&](const json::object& item) { return ids.contains(number(item, id_name)); });
}

/// Removes kRepairTimesProperty. If it asks for a repair, returns the time since which the clock is right.
Result<std::optional<UnixMs>> take_repair_request(json::object& table, UnixMs now) {
  const auto stored = optional_text(child(table, "properties"), kRepairTimesProperty);
  if (!stored) return std::optional<UnixMs>();
  const std::string value(*stored);
  map_in(table, "properties").erase(kRepairTimesProperty);
  if (boost::algorithm::iequals(value, "false")) return std::optional<UnixMs>();
  const std::optional<UnixMs> corrected = boost::algorithm::iequals(value, "true") ? now : parse_rfc3339(value);
  if (corrected && !is_future(*corrected, now)) return corrected;
  return invalid("{} must be true, or a past time such as 2026-01-31T09:00:00Z", kRepairTimesProperty);
}

/// Refuses a change at `time` that must follow one at `earlier` in the future: either that or the clock is wrong, and
/// so would be any date.
Result<> check_order(const json::object& table, UnixMs time, UnixMs earlier, UnixMs now) {
  if (time >= earlier || earlier <= now) return {};
  if (is_future(earlier, now)) {
    return invalid(
        "The table has a time {} s ahead of the catalog's clock. Correct that clock. If it is right, set the table "
        "property {} to the time of its correction",
        (earlier - now) / 1000, kRepairTimesProperty);
  }
  // Writers may differ from each other by the usual minute, unless the catalog's own clock has gone back.
  if (table_time(table, now) == now) return {};
  return conflict("Commit again later: the table has a time {} ms ahead of the catalog's clock", earlier - now);
}

Result<> check_time(const json::object& table, const json::object& snapshot, UnixMs now) {
  const UnixMs time = number(snapshot, "timestamp-ms");
  // Firn's own snapshots follow the table's times even if this clock is behind them.
  if (!is_future(time, is_by_firn(snapshot) ? table_time(table, now) : now)) return {};
  return invalid("Snapshot {} is dated {} s ahead of the catalog's clock", number(snapshot, "snapshot-id"),
                 (time - now) / 1000);
}

/// Checks the order of each added snapshot whose parent is dated after `now`.
Result<> check_parents(const json::object& table, const HistoryList& unedited, const std::set<std::int64_t>& added,
                       UnixMs now) {
  if (added.empty()) return {};
  std::map<std::int64_t, UnixMs> ahead;
  for (const HistoryItem& snapshot : unedited) {
    if (snapshot.time() > now) ahead[snapshot.snapshot_id()] = snapshot.time();
  }
  // One pass is enough: a snapshot is added to the list after its parent.
  for (const json::value& item : items(table, "snapshots")) {
    const json::object& snapshot = item.as_object();
    const std::int64_t id = number(snapshot, "snapshot-id");
    const UnixMs time = number(snapshot, "timestamp-ms");
    if (time > now) ahead[id] = time;
    if (ahead.empty() || !added.contains(id) || is_by_firn(snapshot)) continue;
    const auto parent = optional_number(snapshot, "parent-snapshot-id");
    if (parent && ahead.contains(*parent)) TRY(check_order(table, time, ahead[*parent], now));
  }
  return {};
}

Result<std::set<std::int64_t>> ids_in(const json::object& update, std::string_view name) {
  TRY(check_shape(update, text(update, "action"), {{name, Shape::int64_list}}));
  std::set<std::int64_t> ids;
  for (const json::value& id : items(update, name)) ids.insert(id.as_int64());
  return ids;
}

Result<std::int64_t> id_in(const json::object& update, std::string_view name) {
  TRY(check_shape(update, text(update, "action"), {{name, Shape::int64}}));
  return number(update, name);
}

/// A normalized copy of the object that an update carries.
Result<json::object> item_in(const json::object& update, std::string_view name, Result<> (*normalize)(json::object&)) {
  TRY(check_shape(update, text(update, "action"), {{name, Shape::object}}));
  json::object item = child(update, name);
  TRY(normalize(item));
  return item;
}

std::vector<std::int64_t> sorted_snapshot_ids(const json::object& table, const HistoryList& unedited) {
  std::vector<std::int64_t> ids;
  for (const HistoryItem& snapshot : unedited) ids.push_back(snapshot.snapshot_id());
  for (const json::value& item : items(table, "snapshots")) ids.push_back(number(item.as_object(), "snapshot-id"));
  std::ranges::sort(ids);
  return ids;
}

/// A snapshot has at most one statistics file of each kind.
void put_statistics(json::array& files, json::object file) {
  remove_by_id(files, "snapshot-id", {number(file, "snapshot-id")});
  files.push_back(std::move(file));
}

}  // namespace

TableEditor::TableEditor(json::object& table, SnapshotHistory& unedited, UnixMs now, bool is_by_job)
    : table_(table),
      unedited_(unedited),
      now_(now),
      is_by_job_(is_by_job),
      main_before_(ref_snapshot_id(table, kMainBranch)),
      earlier_(sorted_snapshot_ids(table, unedited.snapshots)) {}

void TableEditor::make_history_editable() { std::exchange(unedited_, {}).copy_into(table_); }

UnixMs TableEditor::last_logged_time() const {
  const json::array& log = items(table_, "snapshot-log");
  if (!log.empty()) return number(log.back().as_object(), "timestamp-ms");
  return unedited_.log.empty() ? 0 : unedited_.log.back().time();
}

const json::object* TableEditor::find_snapshot(std::int64_t id) const {
  if (const json::object* edited = find_by_id(items(table_, "snapshots"), "snapshot-id", id)) return edited;
  const HistoryItem* const item = unedited_.find_snapshot(id);
  return item ? &item->as_object() : nullptr;
}

bool TableEditor::has_snapshot(std::int64_t id) const {
  return (std::ranges::binary_search(earlier_, id) || added_.contains(id)) && !removed_.contains(id);
}

Result<> TableEditor::apply(const json::array& updates) {
  std::size_t counted = 0;
  std::size_t layout_updates = 0;
  for (const json::value& update : updates) {
    TRY_LET(const std::string_view action, action_of(update));
    if (action != "remove-snapshots" && action != "remove-snapshot-ref" && ++counted > kUpdatesMax) {
      return invalid("A commit may have at most {} updates", kUpdatesMax);
    }
    if (changes_layout(action) && ++layout_updates > kLayoutUpdatesMax) {
      return invalid("A commit may have at most {} updates of schemas, specs and sort orders", kLayoutUpdatesMax);
    }
    TRY(apply_one(action, update.get_object()));
  }
  return finish();
}

Result<> TableEditor::apply_one(std::string_view action, const json::object& update) {
  struct Action {
    std::string_view name;
    Result<> (TableEditor::*apply)(const json::object&);
  };
  static constexpr auto kActions = std::to_array<Action>({
      {"add-snapshot", &TableEditor::add_snapshot},
      {"set-snapshot-ref", &TableEditor::set_snapshot_ref},
      {"remove-snapshots", &TableEditor::remove_snapshots},
      {"remove-snapshot-ref", &TableEditor::remove_snapshot_ref},
      {"upgrade-format-version", &TableEditor::upgrade_format_version},
      {"add-schema", &TableEditor::add_schema},
      {"set-current-schema", &TableEditor::set_current_schema},
      {"remove-schemas", &TableEditor::remove_schemas},
      {"add-spec", &TableEditor::add_spec},
      {"set-default-spec", &TableEditor::set_default_spec},
      {"remove-partition-specs", &TableEditor::remove_partition_specs},
      {"add-sort-order", &TableEditor::add_sort_order},
      {"set-default-sort-order", &TableEditor::set_default_sort_order},
      {"set-statistics", &TableEditor::set_statistics},
      {"remove-statistics", &TableEditor::remove_statistics},
      {"set-partition-statistics", &TableEditor::set_partition_statistics},
      {"remove-partition-statistics", &TableEditor::remove_partition_statistics},
      {"add-encryption-key", &TableEditor::add_encryption_key},
      {"remove-encryption-key", &TableEditor::remove_encryption_key},
  });
  const auto* found = std::ranges::find(kActions, action, &Action::name);
  if (found != kActions.end()) return (this->*found->apply)(update);
  if (action == kRestoreHistoryAction && is_by_job_) return restore_history(update);
  if (action == "assign-uuid") return assign_uuid(table_, "table-uuid", update);
  if (action == "set-location") return set_location(table_, update);
  if (action == "set-properties") {
    TRY(set_properties(table_, update));
    return resolve_hold_property(table_, update, now_);
  }
  if (action == "remove-properties") return remove_properties(table_, update);
  return invalid("Unknown table update: {}", action);
}

Result<> TableEditor::finish() {
  TRY(check_defaults());
  TRY(finish_removals());
  TRY_LET(const std::optional<UnixMs> corrected, take_repair_request(table_, now_));
  if (!corrected) TRY(check_parents(table_, unedited_.snapshots, added_, now_));
  TRY(log_main_branch(corrected.has_value()));
  if (corrected) {
    make_history_editable();
    repair_future_times(table_, now_, *corrected);
    has_edited_snapshots_ = true;
  }
  derive_members(table_);
  return {};
}

Result<> TableEditor::check_defaults() {
  TRY_LET(const Schema* schema, current_schema());
  const json::object no_fields{{"fields", json::array()}};
  if (items(table_, "partition-specs").empty()) TRY(add_spec_to(table_, no_fields));
  if (items(table_, "sort-orders").empty()) TRY(add_sort_order_to(table_, no_fields));
  const auto* spec = find_by_id(items(table_, "partition-specs"), "spec-id", number(table_, "default-spec-id"));
  const auto* order = find_by_id(items(table_, "sort-orders"), "order-id", number(table_, "default-sort-order-id"));
  if (!spec || !order) return invalid("The table has no default partition spec or sort order");
  TRY(check_spec(*spec, *schema));
  return check_sort_order(*order, *schema);
}

Result<> TableEditor::finish_removals() {
  if (removed_.empty()) return {};
  // Java's expiry asserts only the table's UUID. A tag created since it read the table must not vanish.
  for (const auto& ref : child(table_, "refs")) {
    const std::int64_t id = number(ref.value().as_object(), "snapshot-id");
    if (removed_.contains(id)) {
      return conflict("Cannot remove snapshot {}: the ref {} names it", id, std::string_view(ref.key()));
    }
  }
  make_history_editable();
  for (const std::string_view list : {"snapshots", "statistics", "partition-statistics"}) {
    remove_by_id(list_in(table_, list), "snapshot-id", removed_);
  }
  // A gap in the log would send time travel to the wrong snapshot, so everything before the gap goes too.
  json::array& log = list_in(table_, "snapshot-log");
  const auto gap = std::find_if(log.rbegin(), log.rend(), [this](const json::value& entry) {
    return !has_snapshot(number(entry.as_object(), "snapshot-id"));
  });
  log.erase(log.begin(), gap.base());
  return {};
}

/// Logs only where the commit leaves the main branch: no reader saw the snapshots in between.
Result<> TableEditor::log_main_branch(bool is_clock_confirmed) {
  const auto current = ref_snapshot_id(table_, kMainBranch);
  if (!current || current == main_before_) return {};
  const bool is_new = added_.contains(*current);
  const UnixMs previous = last_logged_time();
  const json::object& snapshot = *find_snapshot(*current);
  UnixMs time = is_new ? number(snapshot, "timestamp-ms") : now_;
  const bool is_own = is_new && is_by_firn(snapshot);
  // Only the clock dates a rollback or a fast-forward, so any time of the table can show that it is behind.
  const UnixMs latest = is_new ? previous : latest_time(table_, unedited_);
  const UnixMs earlier = is_future(latest, now_) ? latest : std::max(previous, number(snapshot, "timestamp-ms"));
  if (!is_clock_confirmed && !is_own) TRY(check_order(table_, time, earlier, now_));
  if (is_new && time < previous - kClockSkewMaxMs) time = time_after(previous);
  if (is_own) forget_doubtful_log(table_, unedited_, snapshot);
  list_in(table_, "snapshot-log").push_back(json::object{{"timestamp-ms", time}, {"snapshot-id", *current}});
  return {};
}

Result<const Schema*> TableEditor::current_schema() {
  if (!current_schema_) {
    const auto* found = find_by_id(items(table_, "schemas"), "schema-id", number(table_, "current-schema-id"));
    if (!found) return invalid("The table has no current schema");
    TRY_LET(current_schema_, Schema::parse(*found));
  }
  return &*current_schema_;
}

Result<> TableEditor::upgrade_format_version(const json::object& update) {
  TRY_LET(const std::int64_t version, id_in(update, "format-version"));
  TRY(check_format_version(version));
  const std::int64_t before = number(table_, "format-version");
  if (version < before) return invalid("Cannot downgrade v{} table to v{}", before, version);
  table_["format-version"] = version;
  if (before < 2 && version >= 2) table_["last-sequence-number"] = 0;
  if (before < 3 && version >= 3) table_["next-row-id"] = 0;
  return {};
}

Result<> TableEditor::add_schema(const json::object& update) {
  TRY(check_shape(update, "add-schema", {{"schema", Shape::object}, {"last-column-id", Shape::int32, kOptional}}));
  TRY_LET(const Schema schema, Schema::parse(child(update, "schema")));
  TRY(schema.check_format(static_cast<int>(number(table_, "format-version"))));
  TRY_LET(last_schema_, schema.add_to(list_in(table_, "schemas")));
  const std::int64_t stated = optional_number(update, "last-column-id").value_or(0);
  table_["last-column-id"] = std::max({number(table_, "last-column-id"), schema.highest_id(), stated});
  return {};
}

Result<> TableEditor::set_current_schema(const json::object& update) {
  TRY_LET(const std::int64_t given, id_in(update, "schema-id"));
  TRY_LET(table_["current-schema-id"], resolve_id(items(table_, "schemas"), "schema-id", given, last_schema_));
  current_schema_.reset();
  return {};
}

Result<> TableEditor::remove_schemas(const json::object& update) {
  TRY_LET(const auto ids, ids_in(update, "schema-ids"));
  if (ids.contains(number(table_, "current-schema-id"))) return invalid("Cannot remove the current schema");
  remove_by_id(list_in(table_, "schemas"), "schema-id", ids);
  return {};
}

Result<> TableEditor::add_spec(const json::object& update) {
  TRY_LET(json::object spec, item_in(update, "spec", normalize_spec));
  TRY(check_transforms_known(spec));
  TRY_LET(const Schema* schema, current_schema());
  TRY(check_spec(spec, *schema));
  TRY_LET(last_spec_, add_spec_to(table_, std::move(spec)));
  return {};
}

Result<> TableEditor::set_default_spec(const json::object& update) {
  TRY_LET(const std::int64_t given, id_in(update, "spec-id"));
  TRY_LET(table_["default-spec-id"], resolve_id(items(table_, "partition-specs"), "spec-id", given, last_spec_));
  return {};
}

Result<> TableEditor::remove_partition_specs(const json::object& update) {
  TRY_LET(const auto ids, ids_in(update, "spec-ids"));
  if (ids.contains(number(table_, "default-spec-id"))) return invalid("Cannot remove the default partition spec");
  remove_by_id(list_in(table_, "partition-specs"), "spec-id", ids);
  return {};
}

Result<> TableEditor::add_sort_order(const json::object& update) {
  TRY_LET(json::object order, item_in(update, "sort-order", normalize_sort_order));
  TRY(check_transforms_known(order));
  TRY_LET(const Schema* schema, current_schema());
  TRY(check_sort_order(order, *schema));
  TRY_LET(last_order_, add_sort_order_to(table_, std::move(order)));
  return {};
}

Result<> TableEditor::set_default_sort_order(const json::object& update) {
  TRY_LET(const std::int64_t given, id_in(update, "sort-order-id"));
  TRY_LET(table_["default-sort-order-id"], resolve_id(items(table_, "sort-orders"), "order-id", given, last_order_));
  return {};
}

Result<> TableEditor::add_snapshot(const json::object& update) {
  TRY_LET(json::object snapshot, item_in(update, "snapshot", normalize_snapshot));
  const std::int64_t id = number(snapshot, "snapshot-id");
  if (has_snapshot(id) || removed_.contains(id)) return invalid("Snapshot already exists for id: {}", id);
  TRY(assign_sequence_and_rows(snapshot));
  // A compaction or a removal of rows that is not dated before its child would hide the child from time travel.
  const HistoryItem* const parent = unedited_.find_snapshot(optional_number(snapshot, "parent-snapshot-id"));
  const bool follows_job = parent && (is_own_compaction(parent->as_object()) || is_own_retention(parent->as_object()));
  if (follows_job && !is_future(time_after(parent->time()), now_)) {
    snapshot["timestamp-ms"] = std::max(number(snapshot, "timestamp-ms"), time_after(parent->time()));
  }
  if (!is_by_job_ || !is_own_compaction(snapshot)) TRY(check_time(table_, snapshot, now_));
  list_in(table_, "snapshots").push_back(std::move(snapshot));
  added_.insert(id);
  return {};
}

Result<> TableEditor::assign_sequence_and_rows(json::object& snapshot) {
  const std::int64_t version = number(table_, "format-version");
  const std::int64_t sequence = optional_number(snapshot, "sequence-number").value_or(0);
  if (version == 1) {
    if (sequence != 0) return invalid("A snapshot of a v1 table cannot have a sequence number");
    snapshot.erase("sequence-number");
    return {};
  }
  // A snapshot without a parent replaces the table, so its number need not follow the others.
  const std::int64_t last = number(table_, "last-sequence-number");
  if (sequence <= last && snapshot.contains("parent-snapshot-id")) {
    return conflict("Cannot add snapshot with sequence number {} older than last sequence number {}", sequence, last);
  }
  TRY(check_shape(snapshot, "snapshot", {{"manifest-list", Shape::string}}));
  table_["last-sequence-number"] = std::max(last, sequence);
  if (version == 2) return {};

  TRY(check_shape(snapshot, "snapshot", {{"first-row-id", Shape::count}}));
  const std::int64_t first = number(snapshot, "first-row-id");
  const std::int64_t rows = number(snapshot, "added-rows");
  const std::int64_t next = number(table_, "next-row-id");
  if (first < next) return conflict("Cannot add snapshot: first-row-id {} is behind next-row-id {}", first, next);
  if (rows > std::numeric_limits<std::int64_t>::max() - first) return invalid("Invalid snapshot: row ids overflow");
  table_["next-row-id"] = first + rows;
  return {};
}

Result<> TableEditor::remove_snapshots(const json::object& update) {
  TRY_LET(const auto ids, ids_in(update, "snapshot-ids"));
  for (const std::int64_t id : ids) {
    if (has_snapshot(id)) removed_.insert(id);
  }
  return {};
}

Result<> TableEditor::restore_history(const json::object& update) {
  TRY(check_shape(update, kRestoreHistoryAction, {{"histories", Shape::object_list}}));
  has_edited_snapshots_ = true;
  make_history_editable();
  TRY(restore_histories(table_, items(update, "histories")));
  earlier_ = sorted_snapshot_ids(table_, unedited_.snapshots);
  return {};
}

Result<> TableEditor::set_snapshot_ref(const json::object& update) {
  TRY(check_shape(update, "set-snapshot-ref", {{"ref-name", Shape::string}}));
  const std::string_view name = text(update, "ref-name");
  json::object ref = update;
  ref.erase("action");
  ref.erase("ref-name");
  TRY(normalize_ref(name, ref));
  const std::int64_t id = number(ref, "snapshot-id");
  if (!has_snapshot(id)) return invalid("Cannot set {} to unknown snapshot: {}", name, id);
  map_in(table_, "refs")[name] = std::move(ref);
  return {};
}

Result<> TableEditor::remove_snapshot_ref(const json::object& update) {
  TRY(check_shape(update, "remove-snapshot-ref", {{"ref-name", Shape::string}}));
  map_in(table_, "refs").erase(text(update, "ref-name"));
  return {};
}

Result<> TableEditor::set_statistics(const json::object& update) {
  TRY_LET(json::object file, item_in(update, "statistics", normalize_statistics));
  put_statistics(list_in(table_, "statistics"), std::move(file));
  return {};
}

Result<> TableEditor::remove_statistics(const json::object& update) {
  TRY_LET(const std::int64_t id, id_in(update, "snapshot-id"));
  remove_by_id(list_in(table_, "statistics"), "snapshot-id", {id});
  return {};
}

Result<> TableEditor::set_partition_statistics(const json::object& update) {
  TRY_LET(json::object file, item_in(update, "partition-statistics", normalize_partition_statistics));
  put_statistics(list_in(table_, "partition-statistics"), std::move(file));
  return {};
}

Result<> TableEditor::remove_partition_statistics(const json::object& update) {
  TRY_LET(const std::int64_t id, id_in(update, "snapshot-id"));
  remove_by_id(list_in(table_, "partition-statistics"), "snapshot-id", {id});
  return {};
}

Result<> TableEditor::add_encryption_key(const json::object& update) {
  TRY_LET(json::object key, item_in(update, "encryption-key", normalize_encryption_key));
  json::array& keys = list_in(table_, "encryption-keys");
  const auto same_id = [&key](const json::value& other) { return other.at("key-id") == key.at("key-id"); };
  if (std::ranges::none_of(keys, same_id)) keys.push_back(std::move(key));
  return {};
}

Result<> TableEditor::remove_encryption_key(const json::object& update) {
  TRY(check_shape(update, "remove-encryption-key", {{"key-id", Shape::string}}));
  if (!table_.contains("encryption-keys")) return {};
  remove_items(list_in(table_, "encryption-keys"),
               [&update](const json::object& key) { return text(key, "key-id") == text(update, "key-id"); });
  return {};
}

}  // namespace firn::iceberg
