#include "commands/retain_rows.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/metadata/system_prefix.h"
#include "run_control.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

/// The clocks of a healthy cluster can differ by 15 minutes.
constexpr std::uint64_t kRetainSecondsMin = 3600;

Result<RowRetention> changed_rule(const TableMetadata& table, const std::optional<RowRetention>& stored,
                                  const RetentionChange& change) {
  if (!change.age && !stored) return invalid("retain_by needs retain_rows.");
  RowRetention rule{.age = change.age ? std::chrono::seconds(*change.age) : stored->age,
                    .table_uuid = std::string(table.uuid())};
  if (change.column.empty() && stored && check_row_retention(table, *stored)) {
    rule.column = stored->column;
    return rule;
  }
  TRY_LET(rule.column, find_retention_column(table, change.column));
  return rule;
}

}  // namespace

Result<RetentionChange> take_retention_change(TableCommands::Settings& changes) {
  using enum RetentionChange::Action;
  RetentionChange change;
  bool turns_off = false;
  TableCommands::Settings others;
  for (const auto& [name, text] : changes) {
    if (name == "force") {
      TRY_LET(change.is_forced, parse_switch(name, text));
    } else if (name == "retain_by") {
      change.column = text;
    } else if (name != "retain_rows") {
      others.emplace_back(name, text);
    } else if (text == "off" || text == "default") {
      turns_off = true;
    } else {
      TRY_LET(change.age, parse_seconds(name, text));
      if (change.age < kRetainSecondsMin) return invalid("retain_rows must be off, or at least 1h.");
    }
  }
  if (change.age || !change.column.empty()) change.action = set;
  if (turns_off && change.action == set) return invalid("retain_rows cannot be off and have an age or a column.");
  if (turns_off) change.action = turn_off;
  changes = std::move(others);
  return change;
}

bool TableCommands::sets_row_retention(Settings changes) {
  const Result<RetentionChange> change = take_retention_change(changes);
  return change && change->action == RetentionChange::Action::set;
}

bool TableCommands::has_row_retention(std::string_view stored) {
  const Result<Policy> policy = decode_policy(stored);
  return policy && row_retention(*policy);
}

Result<> check_retention_level(const SchedulerContext& context) {
  if (context.metadata.applied_feature_level() >= kLevelOfRowRetention) return Unit{};
  return client_error(Errc::feature_level_required, "Row retention needs feature level 5. Run `firn raise-level`.");
}

Task<RetentionPlan> plan_retention(SchedulerContext& context, const std::string& target,
                                   const RetentionChange& change) {
  if (change.action == RetentionChange::Action::none) co_return RetentionPlan{};
  CO_TRY_LET(const QualifiedName parsed, parse_target(target));
  if (parsed.name.name.empty()) co_return invalid("Only a single table can have row retention.");
  if (change.action == RetentionChange::Action::turn_off) co_return RetentionPlan{.applies = true};
  CO_TRY(check_retention_level(context));
  CO_TRY_LET(const FoundTable found, co_await find_table(context, target));
  if (!found.row) co_return invalid("Only tables of the built-in catalog can have row retention.");
  if (found.row->pointer.location.value_or("").starts_with(metadata::kSystemTablePrefix)) {
    co_return invalid("A system table has a retention of its own.");
  }
  const std::optional<metadata::EntryFence> no_fence;
  CO_TRY_LET(const OpenTable table, co_await open_table(context, found.key, no_fence));
  CO_TRY_LET(const Policy stored, decode_policy(found.row->policy));
  CO_TRY_LET(const RowRetention rule, changed_rule(*table.version.metadata, row_retention(stored), change));
  RunControl control(context, nullptr);
  const TableJob job = reading_job(context, table, control);
  RetentionPlan plan{.applies = change.is_forced, .rule = rule};
  CO_TRY_LET(plan.preview, co_await preview_row_retention(job, rule));
  plan.preview["applied"] = plan.applies;
  co_return plan;
}

boost::json::array retention_warnings(const RetentionPlan& plan, const Policy& policy, const std::string& target) {
  boost::json::array warnings;
  if (!plan.rule) return warnings;
  warnings.emplace_back(
      "A Spark stream that reads this table stops at the first removal, unless it sets "
      "streaming-skip-delete-snapshots.");
  if (!is_on(policy.expire)) {
    warnings.emplace_back(fmt::format(
        "The space returns only with snapshot expiry, which is off. Run `firn table policy {} --managed`.", target));
  }
  return warnings;
}

}  // namespace firn::iceberg
