// Users cannot commit to a system table, so an administrator's confirmation of the clock repairs its future times.
#include <algorithm>
#include <functional>
#include <iterator>

#include "firn/base/log.h"
#include "firn/gateway/system_tables.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/future_times.h"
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

/// Whether the table is a system table of this site, and had future times. With `repairs`, repairs them.
Task<bool> check_table_times(SchedulerContext& context, const metadata::Table& row, bool repairs) {
  const std::string warehouse = warehouse_of(row), name = row.name.levels.front() + '/' + row.name.name;
  CO_TRY_LET(const bool is_system, co_await gateway::is_system_table(context.store, warehouse, name));
  CO_TRY_LET(const metadata::BucketDuties duties, co_await metadata::read_duties(context.metadata, row.bucket));
  if (!is_system || !duties.writes) co_return false;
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

}  // namespace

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
    const Result<bool> misdated = co_await check_table_times(context_, row, repairs);
    const std::string name = qualified_name(warehouse_of(row), row.name);
    if (misdated && *misdated) times.misdated.push_back(name);
    if (misdated || misdated.code() == Errc::no_such_table) continue;
    times.errors.push_back("Cannot check or repair the times of table " + name + ": " + reason_of(misdated.error()));
  }
  co_return times;
}

}  // namespace firn::iceberg
