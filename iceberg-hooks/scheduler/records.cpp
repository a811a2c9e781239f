#include "records.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "backlog.h"
#include "firn/base/numbers.h"
#include "firn/iceberg/handover.h"
#include "firn/iceberg/hold_record.h"
#include "firn/iceberg/scan_log.h"
#include "firn/metadata/table_queue.h"

namespace firn::iceberg {

using Action = metadata::EntryChange::Action;

JobSchedule& TableSchedule::of(JobId job) {
  const auto index = static_cast<std::size_t>(job);
  // All at once, so that references stay valid.
  jobs.resize(std::max(jobs.size(), static_cast<std::size_t>(JobId::retain) + 1));
  return jobs.at(index);
}

void TableHistory::add(JobRecord record) {
  // By JobOutcome. The size of a record is bounded, so that all fit into one entry.
  constexpr std::array<std::size_t, 3> kKept{3, 30, 5};
  const JobOutcome outcome = record.outcome;
  // Only the newest record keeps all its reasons for skipped files.
  constexpr std::size_t kSkippedKept = 3;
  if (!records.empty() && records.front().skipped.size() > kSkippedKept) records.front().skipped.resize(kSkippedKept);
  records.insert(records.begin(), std::move(record));
  std::size_t seen = 0;
  for (auto each = records.begin(); each != records.end();) {
    const bool excess = each->outcome == outcome && ++seen > kKept.at(static_cast<std::size_t>(outcome));
    each = excess ? records.erase(each) : each + 1;
  }
}

metadata::EntryChange put_entry(std::string_view kind, std::string key, std::string value) {
  return {.action = Action::put, .kind = std::string(kind), .key = std::move(key), .value = std::move(value)};
}

metadata::EntryChange remove_entry(std::string_view kind, std::string key) {
  return {.action = Action::remove, .kind = std::string(kind), .key = std::move(key)};
}

Task<std::optional<metadata::Entry>> read_entry(metadata::Client& client, BucketId scope, std::string_view kind,
                                                std::string key) {
  return client.read(metadata::GetEntry{scope, std::string(kind), std::move(key)});
}

Task<> for_each_entry(metadata::Client& client, metadata::ListEntries query,
                      const std::function<bool(const metadata::Entry&)>& visit) {
  for (;;) {
    CO_TRY_LET(const auto page, co_await client.read(query));
    if (!std::ranges::all_of(page.rows, visit) || !page.truncated) co_return Unit{};
    query.start_after = page.rows.back().key;
  }
}

Task<> for_each_schedule(metadata::Client& client, const std::function<bool(const metadata::Entry&)>& visit) {
  for (metadata::GroupId group; group.value < client.groups(); ++group.value) {
    const metadata::ListEntries query{.scope = metadata::group_scope(group), .kind = std::string(TableSchedule::kKind)};
    CO_TRY(co_await for_each_entry(client, query, visit));
  }
  co_return Unit{};
}

Task<> for_each_table_page(metadata::Client& client, BucketId scope,
                           const std::function<void(const std::vector<metadata::Table>&)>& visit) {
  for (metadata::ListAllTables query{.scope = scope};;) {
    CO_TRY_LET(const auto page, co_await client.read(query));
    visit(page.rows);
    if (!page.truncated) co_return Unit{};
    query.after_bucket = page.rows.back().bucket;
    query.after_id = page.rows.back().id;
  }
}

Task<> queue_tables(metadata::Client& client, BucketId scope, std::vector<std::string> tables) {
  // Keys of remote tables can be long, and a command should stay small.
  constexpr std::size_t kBatch = 200;
  metadata::QueueTables command{.scope = scope};
  for (std::size_t i = 0; i < tables.size(); ++i) {
    command.tables.push_back(std::move(tables[i]));
    if (command.tables.size() < kBatch && i + 1 < tables.size()) continue;
    CO_TRY(co_await client.execute(command));
    command.tables.clear();
  }
  co_return Unit{};
}

Task<> change_entry(metadata::Client& client, BucketId scope, metadata::EntryChange change) {
  metadata::ChangeEntries command{.scope = scope};
  command.changes.push_back(std::move(change));
  CO_TRY(co_await client.execute(std::move(command)));
  co_return Unit{};
}

Task<metadata::Revision> change_fenced(metadata::Client& client, const metadata::EntryFence& fence, Changes changes) {
  return metadata::change_entries(client, {.scope = fence.scope, .changes = std::move(changes), .fence = fence});
}

Task<> check_fence(metadata::Client& client, const metadata::EntryFence& fence) {
  CO_TRY_LET(const auto claim, co_await read_entry(client, fence.scope, fence.kind, fence.key));
  if (!claim || claim->revision != fence.revision) co_return Errc::stale_attempt;
  co_return Unit{};
}

Task<> mark_trash_bucket(metadata::Client& client, std::string bucket) {
  CO_TRY_LET(const auto marked, co_await read_entry(client, metadata::kClusterScope, kTrashKind, bucket));
  if (!marked) CO_TRY(co_await change_entry(client, metadata::kClusterScope, put_entry(kTrashKind, bucket)));
  co_return Unit{};
}

Task<Changes> forget_table(metadata::Client& client, BucketId scope, std::string table) {
  CO_TRY_LET(const auto schedule, co_await read_record<TableSchedule>(client, scope, table));
  CO_TRY_LET(const auto queued, co_await read_entry(client, scope, metadata::kTableQueuedKind, table));
  Changes changes;
  for (const std::string_view kind : {TableSchedule::kKind, TableHistory::kKind, TableUsage::kKind,
                                      HandoverRecord::kKind, HoldRecord::kKind, BacklogRecord::kKind, kPolicyKind}) {
    changes.push_back(remove_entry(kind, table));
  }
  if (schedule && schedule->timer_ms) {
    changes.push_back(remove_entry(kTimerKind, metadata::timed_key(*schedule->timer_ms, table)));
  }
  if (queued) {
    changes.push_back(remove_entry(metadata::kTableQueuedKind, table));
    changes.push_back(remove_entry(metadata::kTableQueueKind, queued->value));
  }
  co_return changes;
}

constexpr std::string_view kShareMark = "share/";

std::string share_prefix(std::string_view table) { return fmt::format("{}{}/", kShareMark, table); }

std::string share_key(std::string_view table, std::size_t index) {
  return fmt::format("{}{:03}", share_prefix(table), index);
}

std::optional<TableKey> table_of_share(std::string_view key) {
  if (!key.starts_with(kShareMark)) return std::nullopt;
  key.remove_prefix(kShareMark.size());
  return TableKey::parse(key.substr(0, key.rfind('/')));
}

std::string request_id(metadata::GroupId group, UnixMs time, std::string_view random) {
  static_assert(metadata::kGroupsMax <= 16);
  return fmt::format("{:x}{}", group.value, metadata::timed_key(time, random));
}

std::pair<UnixMs, std::string> split_timed_key(std::string_view key) {
  const std::string_view digits = key.substr(0, metadata::kTimeKeyBytes);
  return {parse_leading_number<UnixMs, 16>(digits).value_or(0), std::string(key.substr(digits.size()))};
}

}  // namespace firn::iceberg
