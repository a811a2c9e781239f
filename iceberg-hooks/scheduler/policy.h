#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

namespace firn::iceberg {

class TableMetadata;
struct RowRetention;

/// The maintenance settings of a table, a namespace, a warehouse or a catalog. An unset member is inherited. Switches
/// are 0 or 1, and durations are in seconds. Stored by position: append only.
struct Policy {
  using Value = std::optional<std::uint64_t>;
  Value compaction, target_file_size, min_input_files, quiet_period;
  Value expire, expire_older_than, expire_retain_last;
  Value orphans, orphans_older_than, exclusive_location;
  Value trash_retention;
  /// The remote table for which it was set. Its name may belong to another table later.
  std::string table_uuid;
  std::string cold_tier;  ///< Empty: inherited. kNoColdTier, or the name of a tier together with `cold_after`.
  Value cold_after;
  bool was_unguarded = false;  ///< Not a setting. It is stored here because a table's policy is replicated.
  std::string cluster_by;      ///< Empty: inherited. kNoColumns, kAdvisedColumns, or the result of `join_columns`.
  Value convert_deletes;
  /// Only in a table's own policy: "s3://BUCKET/PREFIX/", which cleanup treats as the table's beside its location.
  std::string extra_location;
  Value expire_max_snapshots;  ///< 0: no limit.
  Value restore_points;
  Value managed;  ///< Stands for several settings, as far as the same level leaves them unset.
  /// Not a setting. Expiry also removes old metadata files, unless release 0.3.0 or an earlier one stored the policy.
  bool expires_metadata = false;
  Value writer_pause;
  Value compaction_window;  ///< 0: the whole day. Otherwise `kDayMinutes` times its first minute, plus its length.
  Value delete_versions;    ///< Stays unset in the effective policy: an explicit 0 also ends the warnings.
  Value daily_points, monthly_points;  ///< They stay unset in the effective policy, which schedules store.
  /// Only in a table's own policy, and set together: the members of a RowRetention.
  Value retain_rows, retain_column;
  std::string retain_uuid;

  friend bool operator==(const Policy&, const Policy&) = default;
};

inline constexpr std::uint64_t kDayMinutes = 1440;

inline constexpr std::string_view kNoColdTier = "off";
inline bool has_cold_tier(const Policy& policy) { return !policy.cold_tier.empty() && policy.cold_tier != kNoColdTier; }

inline constexpr std::string_view kNoColumns = "off", kAdvisedColumns = "auto";
/// With commas between the names. A backslash makes the next character literal.
std::string join_columns(const std::vector<std::string>& names);
/// The columns that the policy names.
std::vector<std::string> cluster_columns(const Policy& policy);

inline constexpr std::uint32_t kLevelOfRowRetention = 5;  // An earlier release cannot store the job's results.
std::optional<RowRetention> row_retention(const Policy& policy);
void set_row_retention(Policy& policy, const std::optional<RowRetention>& rule);

inline bool is_on(const Policy::Value& value) { return value.value_or(0) != 0; }

/// `over`, with its unset members taken from `under`.
Policy overlay(Policy over, const Policy& under);

/// The policies that apply to one table.
struct PolicyLevels {
  Policy table;
  Policy parent;
  std::string_view parent_kind = "warehouse";  ///< Or "catalog".
  /// The settings that the table's Iceberg properties state. Unset if the table could not be loaded.
  std::optional<Policy> properties;
  bool is_managed_by_server = false;
  std::vector<Policy> namespaces = {};  ///< Between the parent and the table, outermost first.
  std::uint64_t default_writer_pause = 0;
  std::string retain_by = {};  ///< The present name of the table's `retain_column`, if it is known.

  /// The settings that the namespaces and the parent state.
  Policy above() const;
  /// Leaves only those members unset that the table's properties decide. A table's own policy wins. The parent's
  /// cannot shorten the retention that the properties state, and yields to their target file size and to the
  /// table's sort order. An inherited count is off if the table's own age applies, and at least the table's minimum.
  Policy effective() const;
  /// Set if the count is inherited, and so is an age above the table's own. The count spares the table's own age.
  Policy::Value uncounted_age() const;
  /// Whether a level has `expire` off, and not only by default.
  bool forbids_expiry() const { return (table.expire || above().expire) && !is_on(effective().expire); }
  /// {name: {"value", "source"}}. The count also has "beyond_age" if there is an uncounted age.
  boost::json::object describe() const;
};

/// The settings that a table's properties state. Invalid values are left out.
Policy policy_of_properties(const TableMetadata& table);

/// Sets one setting from text, or resets it for "default". Errc::invalid_argument.
Result<> change_policy(Policy& policy, std::string_view name, std::string_view text);
/// Whether this level turns expiry on.
bool turns_expiry_on(const Policy& policy);
/// Errc::invalid_argument if the settings of one level contradict each other.
Result<> check_policy(const Policy& policy);

// Each returns Errc::invalid_argument with a message that names `name`.
Result<bool> parse_switch(std::string_view name, std::string_view text);
Result<std::uint64_t> parse_count(std::string_view name, std::string_view text);
/// Requires a unit, because a bare 7 that was meant as days would remove almost all history.
Result<std::uint64_t> parse_seconds(std::string_view name, std::string_view text);

}  // namespace firn::iceberg
