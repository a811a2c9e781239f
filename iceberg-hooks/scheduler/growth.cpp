#include "growth.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "commands/running_job.h"
#include "firn/base/log.h"
#include "firn/base/runtime.h"
#include "firn/base/sleep.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/snapshot_index.h"
#include "job_kinds.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

constexpr UnixMs kGrowthWindowMs = 24 * 3600 * 1000;
/// Each removal lists the table's metadata folder.
constexpr std::uint32_t kOldMetadataFilesPerRun = 50;
/// Java's client waits for a response for three minutes.
constexpr std::chrono::seconds kWaitAtLimitMax{50};
constexpr std::chrono::milliseconds kPollAtLimit{100};
/// As a policy's longest age. At the limit, only the age limits of refs apply.
constexpr std::uint64_t kCenturySeconds = std::uint64_t{36'500} * 86'400;

/// By the snapshots of the last day. 0 if expiry by age takes as many away before the limit.
std::uint64_t daily_growth(const TableVersion& version, const Policy& policy, UnixMs now) {
  const HistoryList& snapshots = version.metadata->history().snapshots;
  const auto recent = static_cast<std::uint64_t>(
      std::ranges::count_if(snapshots, [now](const HistoryItem& each) { return each.time() > now - kGrowthWindowMs; }));
  const std::uint64_t growth = recent == 0 ? 0 : version.metadata_bytes * recent / snapshots.size();
  if (!is_on(policy.expire)) return growth;
  const std::uint64_t age_seconds = policy.expire_older_than.value_or(5 * 86'400);
  const auto batch_seconds = static_cast<std::uint64_t>(age_slack_ms(static_cast<UnixMs>(age_seconds) * 1000)) / 1000;
  return growth * (age_seconds + batch_seconds) / 86'400 > kMetadataBytesMax ? growth : 0;
}

/// Returns whether the count should start an expiry now.
bool review_count(const TableVersion& version, const Policy& policy, UnixMs now, GrowthState& state) {
  const std::uint64_t snapshots = version.metadata->history().snapshots.size();
  const std::uint64_t limit = *policy.expire_max_snapshots;
  const std::uint64_t slack = count_slack(static_cast<std::uint32_t>(limit));
  const std::uint64_t at_trigger = std::exchange(state.snapshots_at_trigger, 0);
  if (snapshots < limit + slack) return false;
  CountOutlook outlook = count_outlook(*version.metadata, expiry_options(policy), now);
  if (outlook.held + slack > limit && outlook.held > 0) {
    state.held_snapshots = outlook.held + slack - 1;
    state.holder = std::move(outlook.holder);
  }
  if (!outlook.is_overdue) return false;
  // An expiry that refuses to run must not be tried after every commit.
  const bool waits = snapshots >= at_trigger && snapshots < at_trigger + slack;
  state.snapshots_at_trigger = waits ? at_trigger : snapshots;
  return !waits;
}

bool may_expire_at_limit(const TableMetadata& table, const PolicyLevels& levels) {
  return !levels.forbids_expiry() && is_gc_enabled(table);
}

/// The most snapshots that a count applies to: those of one branch, or those of the snapshot log.
std::size_t longest_history(const TableMetadata& table) {
  std::size_t longest = table.history().log.size();
  for (const auto& member : child(table.json(), "refs")) {
    const json::object& ref = member.value().as_object();
    if (text(ref, "type") != "branch") continue;
    longest = std::max(longest, ancestors_of(table, number(ref, "snapshot-id")).size());
  }
  return longest;
}

/// Returns whether the table has changed before the request has ended.
Task<bool> await_change(SchedulerContext& context, const TableKey& key, metadata::Revision version,
                        std::string request) {
  const auto deadline = context.clock.steady_now() + kWaitAtLimitMax;
  while (context.clock.steady_now() < deadline && !context.stopping) {
    CO_TRY(co_await try_sleep(kPollAtLimit));
    CO_TRY_LET(const auto result, co_await read_entry(context.metadata, key.scope(), RequestResult::kKind, request));
    const metadata::GetTableById query{key.bucket, key.id};
    CO_TRY_LET(const metadata::Table row, co_await context.metadata.read(query));
    if (row.version != version || result) co_return row.version != version;
  }
  co_return client_error(
      Errc::commit_conflict,
      "The table's metadata is at its limit, and its oldest snapshots are being expired. Commit again");
}

}  // namespace

GrowthReview review_growth(const TableVersion& version, const PolicyLevels& levels, GrowthState before, UnixMs now) {
  const TableMetadata& table = *version.metadata;
  const Policy policy = levels.effective();
  GrowthReview review{.state = {.checked_ms = now,
                                .metadata_bytes = version.metadata_bytes,
                                .expires_at_limit = may_expire_at_limit(table, levels),
                                .snapshots_at_trigger = before.snapshots_at_trigger,
                                .file_number = metadata_file_number(version.metadata_location),
                                .swept_file_number = before.swept_file_number}};
  GrowthState& state = review.state;
  const bool is_counted = is_on(policy.expire) && is_on(policy.expire_max_snapshots) && is_gc_enabled(table);
  if (is_counted) review.is_urgent = review_count(version, policy, now, state);
  if (!is_counted) {
    Policy stated = overlay(policy, levels.properties.value_or(Policy()));
    if (!is_gc_enabled(table)) stated.expire = 0;
    state.bytes_per_day = daily_growth(version, stated, now);
  } else if (state.held_snapshots > 0) {
    state.bytes_per_day = daily_growth(version, {}, now);
  }

  if (!removes_metadata_files(table, expiry_options(policy).removes_metadata_files)) {
    state.keeps_metadata_files = is_gc_enabled(table) && !table.property(kExpireMetadataProperty);
    state.swept_file_number = 0;
    return review;
  }
  const std::uint32_t unlogged = first_logged_number(version);
  const std::uint32_t commits =
      state.file_number - state.swept_file_number;  // Wraps after an older file's registration.
  review.has_old_files = unlogged > 0 && commits > 0;
  review.is_urgent |= std::min(unlogged, commits) >= kOldMetadataFilesPerRun;
  return review;
}

Task<bool> expire_at_limit(SchedulerContext& context, BucketId warehouse, metadata::TableId id) {
  if (!context.options.automatic || context.is_braked(false)) co_return false;
  const TableKey key{.bucket = warehouse, .id = id};
  const std::optional<metadata::EntryFence> no_fence;
  CO_TRY_LET(const OpenTable table, co_await open_table(context, key, no_fence));
  const TableMetadata& document = *table.version.metadata;
  // Otherwise the commit is too large by itself, which is no reason to remove history.
  if (table.version.metadata_bytes < kMetadataBytesMax / 10 * 9) co_return false;
  CO_TRY_LET(const PolicyLevels levels, co_await read_policies(context, key, table.row, &document));
  if (!may_expire_at_limit(document, levels)) co_return false;

  JobRequest request{.table = key.text(), .name = table.access->name(), .job = JobId::expire};
  request.node = context.options.node;
  request.is_at_limit = true;
  request.options.expire_older_than = kCenturySeconds;
  const std::function<Result<std::size_t>()> measure = [&document] { return longest_history(document); };
  CO_TRY_LET(const std::size_t longest, co_await run_blocking(context.runtime, measure));
  request.options.expire_max_snapshots = std::max<std::size_t>(longest / 4 * 3, 1);
  log::warn("table {}: the metadata is at its limit of {} MiB; expiring the oldest snapshots", request.name,
            kMetadataBytesMax >> 20);
  CO_TRY_LET(std::string submitted, co_await submit_request(context, key.scope(), std::move(request)));
  co_return co_await await_change(context, key, table.row.value().version, std::move(submitted));
}

}  // namespace firn::iceberg
