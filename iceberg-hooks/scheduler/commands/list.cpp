// `firn table list`. A page holds built-in tables of one metadata group, or all tables of one remote catalog.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <map>

#include "due_times.h"
#include "firn/iceberg/table_commands.h"
#include "firn/metadata/table_queue.h"
#include "job_kinds.h"
#include "site_duties.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

namespace json = boost::json;
using Rows = std::map<std::string, json::object>;  // By table key.

/// A cursor is a table's key, or this and the name of the last catalog that was listed.
constexpr char kCatalogCursor = 'c';

/// The automatic jobs that would delete now, each with the `older_than` of an equivalent request.
json::object due_deletions(TableSchedule& schedule, UnixMs now_ms) {
  json::object due;
  for (const JobKind& kind : job_kinds()) {
    const bool is_enabled = kind.enabled_by == nullptr || is_on(schedule.policy.*kind.enabled_by);
    const bool deletes = kind.older_than != nullptr || kind.id == JobId::retain;
    if (!deletes || !is_enabled || schedule.of(kind.id).due_ms.value_or(now_ms + 1) > now_ms) continue;
    if (kind.id == JobId::orphans && orphan_wait_end(schedule) > now_ms) continue;
    const Policy::Value seconds = kind.older_than ? schedule.policy.*kind.older_than : std::nullopt;
    due[kind.name] = seconds ? json::value(*seconds) : json::value();
  }
  return due;
}

void add_schedule(json::object& row, TableSchedule schedule, UnixMs now_ms) {
  if (json::object due = due_deletions(schedule, now_ms); !due.empty()) row["deletions_due"] = std::move(due);
  if (const TableSpace& space = schedule.space.space; !schedule.space.bucket.empty()) {
    row["space"] = json::object{{"live_bytes", space.live_bytes},
                                {"history_bytes", space.history_bytes},
                                {"metadata_bytes", space.metadata_bytes},
                                {"trash_bytes", space.trash_bytes}};
  }
  const JobRecord* last = nullptr;
  for (const JobSchedule& job : schedule.jobs) {
    if (job.last && (last == nullptr || job.last->finished_ms > last->finished_ms)) last = &*job.last;
  }
  if (last != nullptr) row["last"] = to_json(*last);
  if (!schedule.held.hold.empty() && schedule.obstacle.empty()) row["waiting_for"] = schedule.held.hold;
  if (schedule.timer_ms) row["due_unix_ms"] = *schedule.timer_ms;
  // The stored obstacle is that of the last check. These two are read from the present state of a built-in table.
  const bool is_derived = schedule.obstacle == kReplicaObstacle || schedule.obstacle == kUnpinnedObstacle;
  if (schedule.obstacle.empty() || (is_derived && row["built_in"].as_bool())) return;
  if (row["obstacle"].is_null()) row["obstacle"] = schedule.obstacle;
}

/// A job that has begun knows better than the stored schedule whether the table waits.
void add_running_job(json::object& row, const JobProgress& progress) {
  if (!progress.job) return;
  row["running_job"] = kind_of(*progress.job).name;
  if (*progress.job == JobId::compact) row.erase("waiting_for");
  if (!progress.waiting_for.empty()) row["waiting_for"] = progress.waiting_for;
}

/// `row` is null for a table of a remote catalog.
json::object new_row(const std::string& name, const metadata::Table* row) {
  return {{"table", name},   {"built_in", row != nullptr}, {"guard", row != nullptr && !row->guard_off},
          {"last", nullptr}, {"due_unix_ms", nullptr},     {"obstacle", nullptr}};
}

/// `start_after` sorts just before the first row.
Task<json::object> make_page(SchedulerContext& context, BucketId scope, std::string start_after, Rows rows) {
  const metadata::ListEntries query{
      .scope = scope, .kind = std::string(TableSchedule::kKind), .start_after = std::move(start_after)};
  const std::function<bool(const metadata::Entry&)> add = [&](const metadata::Entry& entry) {
    if (const auto row = rows.find(entry.key); row != rows.end()) {
      add_schedule(row->second, metadata::decode_value<TableSchedule>(entry.value).value_or({}), context.now());
    }
    return entry.key < rows.rbegin()->first;
  };
  const metadata::ListEntries heartbeats{.scope = scope, .kind = std::string(Heartbeat::kKind)};
  const std::function<bool(const metadata::Entry&)> add_running = [&](const metadata::Entry& entry) {
    const Heartbeat heartbeat = metadata::decode_value<Heartbeat>(entry.value).value_or({});
    if (const auto row = rows.find(heartbeat.claim_key); row != rows.end()) {
      add_running_job(row->second, heartbeat.progress);
    }
    return true;
  };
  if (!rows.empty()) {
    CO_TRY(co_await for_each_entry(context.metadata, query, add));
    CO_TRY(co_await for_each_entry(context.metadata, heartbeats, add_running));
  }
  json::array tables;
  for (auto& [key, row] : rows) tables.push_back(std::move(row));
  json::object page;
  page["tables"] = std::move(tables);
  page["now_unix_ms"] = context.now();
  co_return page;
}

/// `scope` is a bucket or a group.
Task<json::object> built_in_page(SchedulerContext& context, BucketId scope, const TableKey& after) {
  const metadata::ListAllTables query{scope, after.bucket, after.id};
  CO_TRY_LET(const auto listed, co_await context.metadata.read(query));
  Rows rows;
  std::map<BucketId, bool> is_replica;
  for (const metadata::Table& row : listed.rows) {
    if (!is_replica.contains(row.bucket)) {
      const auto duties = co_await metadata::read_duties(context.metadata, row.bucket);
      if (!duties && duties.code() != Errc::no_such_bucket) co_return duties.error();
      is_replica[row.bucket] = duties && !duties->writes;
    }
    json::object& described = rows[metadata::table_key(row.bucket, row.id)];
    described = new_row(qualified_name(warehouse_of(row), row.name), &row);
    if (!row.fully_pinned) described["obstacle"] = kUnpinnedObstacle;
    if (is_replica[row.bucket]) described["obstacle"] = kReplicaObstacle;
  }
  const std::string last = rows.empty() ? std::string() : rows.rbegin()->first;
  const BucketId group = metadata::group_scope(metadata::group_of(scope));
  CO_TRY_LET(json::object page, co_await make_page(context, group, after.text(), std::move(rows)));
  if (listed.truncated) page["next"] = last;
  co_return page;
}

Task<json::object> catalog_page(SchedulerContext& context, const RemoteCatalog& catalog) {
  CO_TRY_LET(const RemoteListing listing, co_await context.remotes.list_tables(catalog.name));
  Rows rows;
  for (const metadata::TableName& name : listing.tables) {
    rows[TableKey{.catalog_id = catalog.id, .name = name}.text()] =
        new_row(qualified_name(catalog.name, name), nullptr);
  }
  CO_TRY_LET(json::object page,
             co_await make_page(context, metadata::kClusterScope, catalog_key(catalog.id), std::move(rows)));
  if (!listing.skipped.empty()) page["skipped"] = json::array(listing.skipped.begin(), listing.skipped.end());
  co_return page;
}

/// The page of the first catalog whose name follows `after`. An unreachable catalog does not end the listing.
Task<json::object> next_catalog_page(SchedulerContext& context, std::string after) {
  CO_TRY_LET(const auto catalogs, co_await context.remotes.list());
  const auto catalog = std::ranges::upper_bound(catalogs, after, {}, &RemoteCatalog::name);
  json::object page;
  page["tables"] = json::array();
  if (catalog == catalogs.end()) co_return page;
  auto listed = co_await catalog_page(context, *catalog);
  if (listed) {
    page = *std::move(listed);
  } else {
    page["error"] = fmt::format("Cannot list the catalog {}. {}", catalog->name, reason_of(listed.error()));
  }
  page["next"] = kCatalogCursor + catalog->name;
  co_return page;
}

}  // namespace

Task<json::object> TableCommands::list(std::string scope, std::string after) {
  if (scope.empty() && after.starts_with(kCatalogCursor))
    co_return co_await next_catalog_page(context_, after.substr(1));
  std::optional<TableKey> cursor = after.empty() ? TableKey() : TableKey::parse(after);
  if (!cursor || cursor->is_remote() || metadata::group_of(cursor->bucket).value >= context_.metadata.groups()) {
    co_return client_error(Errc::invalid_argument, "after must be the value of next in an earlier response.");
  }
  if (!scope.empty()) {
    CO_TRY_LET(const TableScope found, co_await find_scope(context_, scope));
    if (found.catalog) co_return co_await catalog_page(context_, *found.catalog);
    if (after.empty()) cursor->bucket = found.warehouse.value().id;
    co_return co_await built_in_page(context_, found.warehouse.value().id, *cursor);
  }
  CO_TRY_LET(json::object page, co_await built_in_page(context_, cursor->scope(), *cursor));
  if (page.contains("next")) co_return page;
  const metadata::GroupId next{static_cast<std::uint16_t>(metadata::group_of(cursor->bucket).value + 1)};
  page["next"] = next.value < context_.metadata.groups() ? metadata::table_key(metadata::group_scope(next), {})
                                                         : std::string(1, kCatalogCursor);
  co_return page;
}

}  // namespace firn::iceberg
