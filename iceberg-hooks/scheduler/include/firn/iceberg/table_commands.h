#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/iceberg/dropped_tables.h"
#include "firn/iceberg/table_space.h"

namespace firn::iceberg {

/// The server side of `firn table`. docs/tables/maintenance.md describes the commands and their results.
///
/// Threads: io thread 0. Any node gives the same results.
/// A table is named WAREHOUSE/NAMESPACE.TABLE or CATALOG/NAMESPACE.TABLE. Errors have a message for administrators.
class TableCommands {
 public:
  using Json = boost::json::object;
  /// Names and values as text. An unknown name is an error.
  using Settings = std::vector<std::pair<std::string, std::string>>;

  explicit TableCommands(SchedulerContext& context) : context_(context) {}

  /// Stores a request for the job of that name, and returns its id as `request`.
  Task<Json> request_job(std::string_view job, std::string table, Settings options);
  /// The state of a request. Results are kept for at least an hour.
  Task<Json> find_request(std::string id);

  /// One page of the tables of a warehouse or catalog, or of all if `scope` is empty. `after` is a page's `next`.
  Task<Json> list(std::string scope, std::string after);
  struct Trouble {
    std::string table;
    std::optional<std::string> failure;  ///< The reason, if its automatic maintenance has failed repeatedly.
    std::uint64_t excess_history_bytes = 0;
    std::optional<UnixMs> future_time_ms = {};  ///< The latest time in its metadata, if that is in the future.
    /// Set if its metadata is near the limit, or reaches it within two weeks.
    struct Growth {
      std::uint64_t bytes = 0, bytes_per_day = 0;
      bool expires_at_limit = false;
    };
    std::optional<Growth> growth = {};
    std::uint64_t held_snapshots = 0;  ///< Beyond the policy's count.
    std::string holder = {};
    std::uint64_t old_metadata_bytes = 0;  ///< If they are many, and nothing removes them.
    /// Set if holds have kept its compaction waiting for long.
    struct Held {
      UnixMs since_ms = 0;
      std::uint64_t files = 0;
      std::string hold;
    };
    std::optional<Held> held = {};
    std::optional<UnixMs> backlog_grows_since_ms = {};  ///< Set after a day of growth.
  };
  /// Up to about 100 tables with each kind of trouble. Loads only those with future times.
  Task<std::vector<Trouble>> list_troubles();
  /// By name, why the polls of other catalogs fail.
  Task<std::map<std::string, std::string>> list_failing_catalogs();
  /// By bucket: the live, history, metadata and trash bytes of its tables, as automatic maintenance last measured them.
  Task<std::map<std::string, TableSpace>> sum_spaces();
  /// The buckets in which cleanup leaves old versions that nothing removes, with their size as last measured.
  Task<std::map<std::string, std::uint64_t>> list_kept_versions();
  struct SystemTimes {
    std::vector<std::string> misdated;  ///< The names of the tables.
    std::vector<std::string> errors;    ///< One for each part that failed. The others continue.
  };
  /// Finds the system tables with times in the future. With `repairs`, moves those times to the past.
  Task<SystemTimes> check_system_times(bool repairs);
  /// The same for any table of the built-in catalog, or for all of a warehouse or namespace.
  Task<Json> repair_times(std::string target, bool dry_run);
  Task<Json> show(std::string table);
  /// `checks_undrop` adds whether a drop of the table could be undone, which reads all its manifests.
  Task<Json> trash(std::string table, bool checks_undrop);
  Task<Json> history(std::string table);
  /// The table's metadata, or the statistics of its files. docs/tables/contents.md lists the options and the fields.
  Task<Json> contents(std::string table, Settings options);

  /// Succeeds if the caller may delete every key below the prefix.
  using MayDelete = std::function<Task<>(std::string_view bucket, std::string_view prefix)>;
  /// Changes the policy of a table, namespace, warehouse or catalog, and returns the effective one. The value "default"
  /// resets a setting. `may_delete_versions` asks for the right to delete versions by id. A change that sets row
  /// retention is only previewed, unless it has "force". The caller checks the rights for it: see `sets_row_retention`.
  Task<Json> policy(std::string target, Settings changes, MayDelete may_delete, MayDelete may_delete_versions = {});
  /// Whether these changes would let Firn remove rows.
  static bool sets_row_retention(Settings changes);
  /// False also for a stored policy that cannot be decoded.
  static bool has_row_retention(std::string_view stored);
  /// A stored policy from a backup, without its cold tier and row retention. Empty if no setting is left.
  /// Errc::corrupt.
  static Result<std::string> restorable_policy(std::string_view stored);
  Task<Json> set_guard(std::string table, bool on);
  /// Takes or renews the hold of that name. A duration of zero releases it.
  Task<Json> hold(std::string table, std::string name, std::string duration);

  const DroppedTables& dropped() const { return dropped_; }

 private:
  SchedulerContext& context_;
  DroppedTables dropped_{context_};
};

}  // namespace firn::iceberg
