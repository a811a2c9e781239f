// Repairs the times that a clock which was ahead has left in tables.
#include <algorithm>
#include <functional>
#include <iterator>

#include "firn/base/log.h"
#include "firn/gateway/system_tables.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_commands.h"
#include "firn/metadata/sites.h"
#include "firn/metadata/system_prefix.h"
#include "records.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

bool has_system_location(const metadata::Table& row) {
  return row.kind == metadata::TableKind::table && row.name.levels.size() == 1 &&
         row.pointer.location.value_or("").starts_with(metadata::kSystemTablePrefix);
}

/// Whether this site writes the table, and it had future times. With `repairs`, repairs them.
Task<bool> check_table_times(SchedulerContext& context, const metadata::Table& row, bool repairs) {
  const std::string warehouse = warehouse_of(row);
  CO_TRY_LET(const metadata::BucketDuties duties, co_await metadata::read_duties(context.metadata, row.bucket));
  if (!duties.writes) co_return false;
  Caller firn;
  CO_TRY_LET(firn.warehouse, co_await context.metadata.find_bucket(warehouse));
  CO_TRY_LET(const Loaded loaded, co_await context.catalog.load(firn, row.id));
  if (!is_future(latest_time(loaded.document->table.value()), context.now())) co_return false;
  if (!repairs) co_return true;
  const boost::json::array requirements, updates = repair_updates();
  std::vector<TableCommit> commits;
  commits.push_back({.name = row.name, .requirements = &requirements, .updates = &updates, .id = row.id});
  CO_TRY(co_await context.catalog.commit(firn, commits));
  log::info("table {}: moved its future times to the past", qualified_name(warehouse, row.name));
  co_return true;
}

void note_times(const metadata::Table& row, const Result<bool>& misdated, TableCommands::SystemTimes& times) {
  const std::string name = qualified_name(warehouse_of(row), row.name);
  if (misdated && *misdated) times.misdated.push_back(name);
  if (misdated || misdated.code() == Errc::no_such_table) return;
  times.errors.push_back("Cannot check or repair the times of table " + name + ": " + reason_of(misdated.error()));
}

}  // namespace

Task<json::object> TableCommands::repair_times(std::string target, bool dry_run) {
  CO_TRY_LET(const QualifiedName parsed, parse_target(target));
  CO_TRY_LET(const TableScope scope, co_await find_scope(context_, parsed.scope));
  if (!scope.warehouse) co_return invalid("Firn can repair only the tables of the built-in catalog.");
  CO_TRY(co_await metadata::check_writable(context_.metadata, *scope.warehouse));
  const jobs::Brake& brake = context_.options.brake;
  if (!dry_run && (!brake.clock_agrees() || brake.clock_set_back().count() > 0)) {
    co_return invalid("This node's clock may be wrong. Correct it, or confirm it with `firn deletion resume`.");
  }
  std::vector<metadata::Table> rows;
  const std::function<void(const std::vector<metadata::Table>&)> note = [&](const auto& page) {
    std::ranges::copy_if(page, std::back_inserter(rows),
                         [&](const auto& row) { return is_within(row.name, parsed.name); });
  };
  CO_TRY(co_await for_each_table_page(context_.metadata, scope.warehouse->id, note));
  if (rows.empty() && !parsed.name.levels.empty())
    co_return client_error(Errc::no_such_table, "There is no table " + target + ".");
  SystemTimes times;
  for (const metadata::Table& row : rows) note_times(row, co_await check_table_times(context_, row, !dry_run), times);
  co_return json::object{{"dry_run", dry_run},
                         {"tables", json::array(times.misdated.begin(), times.misdated.end())},
                         {"errors", json::array(times.errors.begin(), times.errors.end())}};
}

Task<TableCommands::SystemTimes> TableCommands::check_system_times(bool repairs) {
  std::vector<metadata::Table> rows;
  const std::function<void(const std::vector<metadata::Table>&)> note = [&rows](const auto& page) {
    std::ranges::copy_if(page, std::back_inserter(rows), has_system_location);
  };
  SystemTimes times;
  for (metadata::GroupId group; group.value < context_.metadata.groups(); ++group.value) {
    const Result<> listed = co_await for_each_table_page(context_.metadata, metadata::group_scope(group), note);
    if (listed || listed.code() == Errc::feature_level_required) continue;
    times.errors.push_back("Cannot list all system tables: " + reason_of(listed.error()));
  }
  for (const metadata::Table& row : rows) {
    const std::string warehouse = warehouse_of(row), name = row.name.levels.front() + '/' + row.name.name;
    Result<bool> misdated = co_await gateway::is_system_table(context_.store, warehouse, name);
    if (misdated && *misdated) misdated = co_await check_table_times(context_, row, repairs);
    note_times(row, misdated, times);
  }
  co_return times;
}

}  // namespace firn::iceberg
