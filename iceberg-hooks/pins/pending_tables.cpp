#include "pending_tables.h"

#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/metadata/sites.h"
#include "release.h"

namespace firn::iceberg {
namespace {

using namespace std::chrono_literals;
using metadata::TableState;

/// A commit that is pinning ahead must start again if a release takes its pins, so wait until the table is quiet.
/// Deletes do not wait for this: they start a release themselves.
constexpr std::chrono::seconds kQuietPeriod = 30s;
/// For a table that is never quiet.
constexpr std::chrono::seconds kDelayMax = 15min;
constexpr Backoff kPendingBackoff{2s, 15min};

Task<bool> is_purge_paused(PinContext& context, const metadata::Table& table) {
  if (!table.purge) co_return false;
  const auto duties = co_await metadata::read_duties(context.metadata(), table.bucket);
  if (!duties && duties.code() != Errc::no_such_bucket) co_return duties.error();
  co_return duties && !duties->deletes_table_files;
}

}  // namespace

bool PendingSchedule::is_due(const metadata::Table& table, TimePoint now) {
  const Entry fresh{
      .first_seen = now, .changed = now, .retry = now, .unsettled = table.unsettled, .state = table.state};
  Entry& entry = entries_.try_emplace(table.id, fresh).first->second;
  if (entry.state != table.state) entry = fresh;
  entry.seen = true;
  if (std::exchange(entry.unsettled, table.unsettled) != table.unsettled) entry.changed = now;
  // A commit that removes snapshots may have removed the damage.
  if (std::exchange(entry.version, table.version) != table.version && table.unsettled == table.version)
    entry.retry = now;
  if (now < entry.retry) return false;
  if (table.state == TableState::dropped || !table.fully_pinned) return true;
  if (now - entry.changed < kQuietPeriod && now - entry.first_seen < kDelayMax) return false;
  entry.first_seen = now;
  return true;
}

void PendingSchedule::record_failure(const metadata::Table& table, TimePoint now) {
  Entry& entry = entries_[table.id];
  entry.retry = now + kPendingBackoff.after(++entry.failures);
}

void PendingSchedule::end_pass() {
  std::erase_if(entries_, [](const auto& entry) { return !entry.second.seen; });
  for (auto& [id, entry] : entries_) entry.seen = false;
}

Task<jobs::Outcome> release_due_tables(PinContext& context, ReleaseQueue& queue, PendingSchedule& schedule,
                                       jobs::Run& run) {
  std::size_t completed = 0, failed = 0, postponed = 0, pending = 0;
  // Registered tables come first, because their files have no guard yet.
  for (const bool registered : {true, false}) {
    metadata::ListPendingTables query{.scope = metadata::group_scope(run.group())};
    for (bool more = registered || postponed != 0; more;) {
      const auto page = co_await context.metadata().read(query);
      if (page.code() == Errc::feature_level_required) break;
      if (!page) co_return page.error();
      more = page->truncated;
      pending += page->rows.size();
      for (const metadata::Table& table : page->rows) {
        query.after_bucket = table.bucket;
        query.after_id = table.id;
        postponed += !awaits_pinning(table);
        if (awaits_pinning(table) != registered || !schedule.is_due(table, std::chrono::steady_clock::now())) continue;
        CO_TRY_LET(const bool paused, co_await is_purge_paused(context, table));
        if (paused) continue;
        const auto released = co_await queue.await(table.bucket, table.id, ReleaseQueue::Priority::background,
                                                   ReleaseQueue::TimePoint::max());
        if (run.stopping() || context.stopping) co_return jobs::Outcome{};
        completed += released.has_value();
        if (released) continue;
        ++failed;
        schedule.record_failure(table, std::chrono::steady_clock::now());
        log::warn("cannot update the pins of table {} ({}): {}: {}", table.name.name, table.pointer.metadata_location,
                  to_string(released.error().code), released.error().detail);
      }
    }
  }
  schedule.end_pass();
  if (pending == 0) co_return jobs::Outcome{.quiet = jobs::kQuiet};
  if (completed + failed == 0) co_return jobs::Outcome{};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked,
                          fmt::format("tables updated: {}, failed: {}", completed, failed)};
}

}  // namespace firn::iceberg
