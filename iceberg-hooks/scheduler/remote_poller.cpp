#include "remote_poller.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "firn/base/log.h"
#include "firn/metadata/table_queue.h"
#include "records.h"
#include "table_key.h"
#include "table_metrics.h"

namespace firn::iceberg {
namespace {

/// A table that has been idle for some time is polled after a tenth of that time, up to this.
constexpr std::chrono::minutes kPollPeriodMax{10};
/// After so many failures in a row, a request of its own decides whether the catalog is down.
constexpr int kFailuresInRowMax = 3;

}  // namespace

Task<jobs::Outcome> RemotePoller::pass(jobs::Run& run) {
  if (run.first()) catalogs_.clear();
  CO_TRY_LET(const auto catalogs, co_await context_.remotes.list());
  const auto is_removed = [&](const auto& each) {
    return !std::ranges::count(catalogs, each.first, &RemoteCatalog::id);
  };
  for (const auto& each : catalogs_) {
    if (!is_removed(each)) continue;
    const auto removal = remove_entry(CatalogFailure::kKind, each.first);
    CO_TRY(co_await change_entry(context_.metadata, metadata::kClusterScope, removal));
  }
  std::erase_if(catalogs_, is_removed);
  std::size_t queued = 0;
  std::string problems;
  for (const RemoteCatalog& catalog : catalogs) {
    Watched& watched = catalogs_[catalog.id];
    if (context_.clock.steady_now() < watched.retry) continue;
    const auto polled = co_await poll_catalog(run, catalog, watched);
    if (run.stopping() || context_.stopping) co_return jobs::Outcome{};
    queued += polled.value_or(0);
    watched.failures = polled ? 0 : watched.failures + 1;
    CO_TRY(co_await note_result(catalog, watched, polled ? "" : reason_of(polled.error())));
    if (polled) continue;
    table_metrics().poll_failures.add();
    watched.retry = context_.clock.steady_now() +
                    std::min<SchedulerContext::Duration>(context_.backoff(watched.failures), kPollPeriodMax);
    problems += fmt::format("; cannot poll {}", catalog.name);
  }
  if (queued == 0 && problems.empty()) co_return jobs::Outcome{};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("tables queued: {}{}", queued, problems)};
}

/// A single failure is usually a restart of the catalog, so only the next one reaches the health list.
Task<> RemotePoller::note_result(const RemoteCatalog& catalog, Watched& watched, std::string reason) {
  if (std::exchange(watched.logged, reason) != reason && !reason.empty()) {
    log::warn("cannot poll catalog {}: {}", catalog.name, reason);
  }
  if (watched.failures == 1 || watched.stored == reason) co_return Unit{};
  const auto change =
      reason.empty() ? remove_entry(CatalogFailure::kKind, catalog.id) : put_record(catalog.id, CatalogFailure{reason});
  CO_TRY(co_await change_entry(context_.metadata, metadata::kClusterScope, change));
  watched.stored = std::move(reason);
  co_return Unit{};
}

/// Continues from the versions that were last checked, so that a new leader does not queue every table.
Task<> RemotePoller::load_known(const RemoteCatalog& catalog, Tables& tables) {
  const metadata::ListEntries query{
      .scope = metadata::kClusterScope, .kind = std::string(TableSchedule::kKind), .prefix = catalog_key(catalog.id)};
  const std::function<bool(const metadata::Entry&)> note = [&](const metadata::Entry& entry) {
    const TableSchedule schedule = metadata::decode_value<TableSchedule>(entry.value).value_or({});
    tables[entry.key] = {schedule.metadata_location, context_.clock.steady_now(), {}};
    return true;
  };
  co_return co_await for_each_entry(context_.metadata, query, note);
}

Task<std::size_t> RemotePoller::poll_catalog(jobs::Run& run, const RemoteCatalog& catalog, Watched& watched) {
  if (!watched.loaded) CO_TRY(co_await load_known(catalog, watched.tables));
  watched.loaded = true;
  CO_TRY_LET(const RemoteListing listing, co_await context_.remotes.list_tables(catalog.name));
  for (const std::string& each : listing.skipped) {
    if (std::ranges::count(watched.skipped, each) == 0) log::warn("{}", each);
  }
  watched.skipped = listing.skipped;
  std::set<std::string> listed;
  std::vector<std::string> changed;
  Result<> reachable;
  int failures_in_row = 0;
  for (const metadata::TableName& name : listing.tables) {
    const std::string key = TableKey{.catalog_id = catalog.id, .name = name}.text();
    if (key.size() > metadata::kTableKeyBytesMax) continue;
    listed.insert(key);
    if (!reachable || run.stopping()) continue;
    const Polled fresh{.changed = context_.clock.steady_now()};
    Polled& polled = watched.tables.try_emplace(key, fresh).first->second;
    if (context_.clock.steady_now() < polled.next) continue;
    const auto has_changed = co_await poll_table(catalog, name, polled);
    if (has_changed.value_or(false)) changed.push_back(key);
    failures_in_row = has_changed ? 0 : failures_in_row + 1;
    if (failures_in_row < kFailuresInRowMax) continue;
    reachable = co_await context_.remotes.check(catalog.name);
    failures_in_row = 0;
  }
  // The checks of a table that stays missing remove its entries.
  std::erase_if(watched.tables, [&](const auto& table) {
    if (!listed.contains(table.first)) changed.push_back(table.first);
    return !listed.contains(table.first);
  });
  const std::size_t count = changed.size();
  if (auto queued = co_await queue_tables(context_.metadata, metadata::kClusterScope, std::move(changed)); !queued) {
    watched = {};  // The changes must be found again.
    co_return queued.error();
  }
  CO_TRY(std::move(reachable));
  co_return count;
}

Task<bool> RemotePoller::poll_table(const RemoteCatalog& catalog, const metadata::TableName& name, Polled& polled) {
  const auto location = co_await context_.remotes.poll(catalog.name, name);
  const TimePoint now = context_.clock.steady_now();
  const bool changed = location && std::exchange(polled.metadata_location, *location) != *location;
  if (changed) polled.changed = now;
  polled.next = now + std::min<TimePoint::duration>((now - polled.changed) / 10, kPollPeriodMax);
  const bool was_failing = std::exchange(polled.is_failing, !location && location.code() != Errc::no_such_table);
  if (!polled.is_failing) co_return changed;
  if (!was_failing)
    log::warn("cannot poll table {}: {}", qualified_name(catalog.name, name), reason_of(location.error()));
  table_metrics().poll_failures.add();
  polled.next = std::max(polled.next, now + context_.backoff(3));
  co_return location.error();
}

}  // namespace firn::iceberg
