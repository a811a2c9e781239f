#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "context.h"
#include "firn/iceberg/row_retention.h"
#include "firn/iceberg/table_commands.h"
#include "policy.h"

/// The part of `firn table policy` that sets row retention.
namespace firn::iceberg {

struct RetentionChange {
  enum class Action : std::uint8_t { none, set, turn_off };
  Action action = Action::none;
  Policy::Value age;   ///< Unset: the table keeps its age.
  std::string column;  ///< Empty: the table keeps its column, or gets its only one.
  bool is_forced = false;
};

/// Takes "retain_rows", "retain_by" and "force" out of `changes`. Errc::invalid_argument.
Result<RetentionChange> take_retention_change(TableCommands::Settings& changes);

struct RetentionPlan {
  bool applies = false;  ///< `rule` replaces the table's.
  std::optional<RowRetention> rule;
  boost::json::object preview;  ///< Of `rule`.

  /// The command then changes no setting at all.
  bool is_preview() const { return rule && !applies; }
};

/// Checks the change against the table `target`, and reads its manifests for the preview. Stores nothing.
Task<RetentionPlan> plan_retention(SchedulerContext& context, const std::string& target, const RetentionChange& change);
/// `policy` is the table's effective one.
boost::json::array retention_warnings(const RetentionPlan& plan, const Policy& policy, const std::string& target);

Result<> check_retention_level(const SchedulerContext& context);

}  // namespace firn::iceberg
