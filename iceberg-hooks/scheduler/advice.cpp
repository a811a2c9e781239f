#include "advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/compaction.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/pruning.h"
#include "firn/metadata/table_queue.h"
#include "workload.h"

namespace firn::iceberg {
namespace {

/// A choice is undone if scans plan this many times the bytes.
constexpr double kHarmfulRatio = 1.1;
constexpr std::size_t kHarmfulChoicesMax = 16;
constexpr std::size_t kAdvisedColumnsShown = 5;
constexpr UnixMs kChoiceLifetimeMs = UnixMs{7} * 24 * 3'600'000;
constexpr int kStoreAttemptsMax = 5;

Workload workload_of(const TableUsage& usage, const TableMetadata& table, const Policy& policy,
                     std::uint64_t partitions) {
  const auto target = overlay(policy, policy_of_properties(table)).target_file_size;
  Workload workload{usage.shapes, static_cast<double>(count_history(table).live),
                    static_cast<double>(target.value_or(256 << 20)), std::max(static_cast<double>(partitions), 1.0)};
  const Spec spec = partition_specs(table)[static_cast<std::int32_t>(number(table.json(), "default-spec-id"))];
  for (const SpecField& field : spec) {
    const auto source = static_cast<std::uint64_t>(field.source);
    workload.partition_columns.insert(source);
    if (field.transform.name == ValueTransform::Name::identity) workload.constant_columns.insert(source);
  }
  const std::vector<std::int32_t> ordered = ordered_columns(table, cluster_columns(policy));
  workload.ordered.insert(ordered.begin(), ordered.end());
  return workload;
}

/// Sorted, and without dropped columns.
std::vector<std::string> names_of(const ColumnIds& ids, const SchemaColumns& columns) {
  std::vector<std::string> names;
  for (const std::uint64_t id : ids) {
    if (const SchemaColumn* column = columns.find(static_cast<std::int64_t>(id))) names.push_back(column->name);
  }
  std::ranges::sort(names);
  return names;
}

Advice::Column weigh(const ColumnUse& use, const TableUsage& usage, std::uint64_t table_bytes,
                     std::uint64_t unit_bytes) {
  const auto weight = static_cast<double>(use.weight());
  const double scans = weight / kScanWeight;
  double bytes_per_scan = std::max(static_cast<double>(use.kibibytes) * 1024 / scans, 1.0);
  // Some writers do not state the table's size.
  const double size = table_bytes == 0 ? bytes_per_scan : static_cast<double>(table_bytes);
  bytes_per_scan = std::min(bytes_per_scan, size);
  const double matching = (kEqualityShare * static_cast<double>(use.equality_weight) +
                           kRangeShare * static_cast<double>(use.range_weight)) /
                          weight;
  const double skipped = 1 - std::clamp(static_cast<double>(unit_bytes) / bytes_per_scan, matching, 1.0);
  return {.scan_share = std::min(weight / static_cast<double>(usage.weight), 1.0),
          .skipped_share = skipped,
          .pays = scans * bytes_per_scan * skipped > kScansPerSort * size};
}

Advice advise(const TableUsage& usage, const TableMetadata& table, const Policy& policy,
              const TableSchedule& schedule) {
  Advice advice{.scans = static_cast<double>(usage.weight) / kScanWeight,
                .shapes = usage.shapes,
                .undone = schedule.check.harmful};
  if (usage.weight == 0) return advice;
  const SchemaColumns columns = SchemaColumns::of(table);
  const Workload workload = workload_of(usage, table, policy, schedule.partitions);
  const std::uint64_t unit_bytes = std::min(static_cast<std::uint64_t>(workload.file_bytes), kSortedGroupBytes);
  std::vector<std::uint64_t> most_used;
  std::vector<ColumnIds> candidates;
  ColumnIds current;
  for (const ColumnUse& use : usage.columns) {
    const SchemaColumn* column = columns.find(static_cast<std::int64_t>(use.column));
    if (column == nullptr || use.weight() == 0 || workload.constant_columns.contains(use.column)) continue;
    Advice::Column& weighed =
        advice.columns.emplace_back(weigh(use, usage, static_cast<std::uint64_t>(workload.table_bytes), unit_bytes));
    if (workload.ordered.contains(use.column)) weighed = {.scan_share = weighed.scan_share, .is_ordered = true};
    if (weighed.is_ordered && !cluster_columns(policy).empty()) current = workload.ordered;
    weighed.name = column->name;
    if (most_used.size() == kAdvisedColumnsShown) continue;
    most_used.push_back(use.column);
    for (const std::uint64_t other : most_used) candidates.push_back({use.column, other});
  }
  std::erase_if(candidates, [&](const ColumnIds& order) {
    return std::ranges::count(advice.undone, join_columns(names_of(order, columns))) != 0;
  });
  advice.cluster_by = names_of(workload.best_order(candidates).value_or(current), columns);
  if (const auto compared = schedule.check.is_sorted ? workload.compare_with(schedule.check.before) : std::nullopt) {
    advice.planned_ratio = compared->ratio;
    if (compared->worst_column) advice.worst_column = join_columns(names_of({*compared->worst_column}, columns));
  }
  return advice;
}

std::string describe_advice(const Advice& advice) {
  if (advice.columns.empty()) return "No scan has filtered on a column that clustering would help.";
  const auto pays = std::ranges::find_if(advice.columns, &Advice::Column::pays);
  const Advice::Column& first = pays != advice.columns.end() ? *pays : advice.columns.front();
  const std::string use = fmt::format("{:.0f} % of scans filter on {}", 100 * first.scan_share, first.name);
  if (first.is_ordered) return use + ", by which the table is ordered.";
  if (first.skipped_share == 0) return use + ", and read little already.";
  const bool is_advised = std::ranges::count(advice.cluster_by, first.name) != 0;
  const std::string_view objection =
      first.pays ? ", but all scans together would gain too little, or lose" : ", which does not pay for a sort yet";
  return fmt::format("{}; clustering would skip about {:.0f} % of their bytes{}.", use, 100 * first.skipped_share,
                     is_advised ? "" : objection);
}

Task<> edit_usage(SchedulerContext& context, const TableKey& key, std::function<void(TableUsage&)> edit) {
  const std::string table = key.text();
  for (Retry retry(kStoreAttemptsMax);;) {
    CO_TRY_LET(const auto stored, co_await read_entry(context.metadata, key.scope(), TableUsage::kKind, table));
    TableUsage usage{.decayed_ms = context.now()};
    if (stored) usage = metadata::decode_value<TableUsage>(stored->value).value_or(usage);
    usage.decay(context.now());
    edit(usage);
    metadata::ChangeEntries command{.scope = key.scope()};
    command.changes.push_back(put_record(table, usage));
    command.changes.back().expected = stored ? stored->revision : metadata::kAbsent;
    const auto changed = co_await context.metadata.execute(std::move(command));
    if (changed) co_return Unit{};
    if (!retry.again_on(changed, Errc::revision_mismatch)) co_return changed.error();
  }
}

Task<> add_usage(SchedulerContext& context, const TableKey& key, const TableUsage& more) {
  const std::string table = key.text();
  CO_TRY(co_await edit_usage(context, key, [&more](TableUsage& usage) { usage.add(more); }));
  // A check also removes the counts of a table that was dropped meanwhile.
  CO_TRY_LET(const auto schedule, co_await read_record<TableSchedule>(context.metadata, key.scope(), table));
  if (schedule && !schedule->follows_advice) co_return Unit{};
  co_return co_await queue_tables(context.metadata, key.scope(), std::vector<std::string>(1, table));
}

/// Whether a compaction since the choice has left no work.
bool has_sorted(TableSchedule& schedule, UnixMs now) {
  const JobSchedule& job = schedule.of(JobId::compact);
  return job.last && job.last->started_ms >= schedule.chosen_ms && job.last->outcome != JobOutcome::failed &&
         schedule.held.since_ms == 0 && job.due_ms.value_or(now + 1) > now;
}

void choose_columns(std::string columns, std::vector<ScanShape> before, UnixMs now, TableSchedule& schedule) {
  schedule.check.previous_columns = std::exchange(schedule.chosen_columns, std::move(columns));
  schedule.check.before = std::move(before);
  schedule.check.is_sorted = false;
  schedule.chosen_ms = now;
}

}  // namespace

Task<Advice> read_advice(SchedulerContext& context, const TableKey& key, const TableMetadata& table,
                         const Policy& policy, const TableSchedule& schedule) {
  CO_TRY_LET(auto stored, co_await read_record<TableUsage>(context.metadata, key.scope(), key.text()));
  if (!stored) co_return Advice();
  stored->decay(context.now());
  const std::function<Result<Advice>()> work = [&] { return advise(*stored, table, policy, schedule); };
  co_return co_await run_blocking(context.runtime, work);
}

boost::json::object to_json(const Advice& advice) {
  json::object out{{"scans", advice.scans}, {"text", describe_advice(advice)}};
  out["cluster_by"] = advice.cluster_by.empty() ? json::value() : json::value(join_columns(advice.cluster_by));
  if (advice.planned_ratio) out["planned_ratio"] = *advice.planned_ratio;
  out["undone"] = json::array(advice.undone.begin(), advice.undone.end());
  json::array& columns = out["columns"].emplace_array();
  for (const Advice::Column& column : advice.columns) {
    if (columns.size() == kAdvisedColumnsShown) break;
    columns.push_back(json::object{{"name", column.name},
                                   {"scan_share", column.scan_share},
                                   {"skipped_share", column.skipped_share},
                                   {"pays", column.pays}});
  }
  return out;
}

void apply_chosen_columns(Policy& policy, const TableSchedule& schedule, const TableMetadata& table) {
  if (policy.cluster_by != kAdvisedColumns) return;
  const bool has_choice = !schedule.chosen_columns.empty() && !has_sort_order(table);
  policy.cluster_by = has_choice ? schedule.chosen_columns : std::string(kNoColumns);
}

Task<> follow_advice(SchedulerContext& context, const TableKey& key, const TableMetadata& table, Policy policy,
                     TableSchedule& schedule) {
  const UnixMs now = context.now();
  ChoiceCheck& check = schedule.check;
  if (!schedule.chosen_columns.empty() && !check.is_sorted && has_sorted(schedule, now)) {
    CO_TRY(co_await edit_usage(context, key, [](TableUsage& usage) { usage.shapes.clear(); }));
    check.is_sorted = true;
  }
  apply_chosen_columns(policy, schedule, table);
  CO_TRY_LET(const Advice advice, co_await read_advice(context, key, table, policy, schedule));
  const bool is_recent = !schedule.chosen_columns.empty() && now - schedule.chosen_ms < kChoiceLifetimeMs;
  // Rows cannot be put back in their order of arrival. A sort by the column that followed it comes closest.
  const std::string earlier = check.previous_columns.empty() ? advice.worst_column : check.previous_columns;
  if (is_recent && advice.planned_ratio > kHarmfulRatio && !earlier.empty() && earlier != schedule.chosen_columns) {
    log::info("table at {}: scans plan {:.1f} times the bytes since it is clustered by {}; changing to {}",
              table.location(), advice.planned_ratio.value_or(0), schedule.chosen_columns, earlier);
    if (check.harmful.size() == kHarmfulChoicesMax) check.harmful.erase(check.harmful.begin());
    check.harmful.push_back(schedule.chosen_columns);
    choose_columns(earlier, {}, now, schedule);
  }
  const std::string advised = join_columns(advice.cluster_by);
  if (!is_recent && !advised.empty() && advised != schedule.chosen_columns)
    choose_columns(advised, advice.shapes, now, schedule);
  co_return Unit{};
}

Task<jobs::Outcome> store_scan_counts(SchedulerContext& context) {
  // The counts are only advice, so those that cannot be stored are dropped.
  const ScanLog::Usages usages = context.catalog.scans().take();
  for (const auto& [table, usage] : usages) {
    const TableKey key{.bucket = table.first, .id = table.second};
    const Result<> added = co_await add_usage(context, key, usage);
    if (!added) log::debug("cannot store the scans of table {}: {}", key.text(), reason_of(added.error()));
    if (!added && added.code() != Errc::revision_mismatch) break;
  }
  co_return jobs::Outcome{};
}

}  // namespace firn::iceberg
