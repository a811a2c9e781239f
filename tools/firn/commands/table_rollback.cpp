// `firn table snapshots` and `firn table rollback`.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>

#include "firn/base/numbers.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/iceberg/restore_points.h"
#include "json_fields.h"
#include "rest_table.h"
#include "text.h"

namespace firn::cli {
namespace {

using Json = boost::json::object;

/// A rollback's report shows this many of the commits that it undoes.
constexpr std::size_t kUndoneRowsMax = 20;

std::optional<std::int64_t> snapshot_id_at(const Json& holder, std::string_view name) {
  const auto* value = holder.if_contains(name);
  return value != nullptr && value->is_int64() ? std::optional(value->get_int64()) : std::nullopt;
}

Json snapshot_row(const Json& snapshot) {
  const Json summary = object_at(snapshot, "summary");
  Json row{{"snapshot_id", snapshot.at("snapshot-id")},
           {"committed_unix_ms", snapshot.at("timestamp-ms")},
           {"operation", text_at(summary, "operation")},
           {"records", nullptr}};
  if (const auto records = parse_number(text_at(summary, "total-records"))) row["records"] = *records;
  return row;
}

using SnapshotsById = std::map<std::int64_t, const Json*>;

SnapshotsById snapshots_by_id(const Json& metadata) {
  SnapshotsById by_id;
  if (const auto* snapshots = metadata.if_contains("snapshots"); snapshots != nullptr && snapshots->is_array()) {
    for (const auto& each : snapshots->get_array()) by_id[each.at("snapshot-id").as_int64()] = &each.as_object();
  }
  return by_id;
}

/// Takes a snapshot and its ancestors out of `unvisited`, newest first. The list ends at a parent that is not there.
boost::json::array take_lineage(SnapshotsById& unvisited, std::optional<std::int64_t> id) {
  boost::json::array rows;
  while (id && unvisited.contains(*id)) {
    const Json& snapshot = *unvisited.extract(*id).mapped();
    rows.push_back(snapshot_row(snapshot));
    id = snapshot_id_at(snapshot, "parent-snapshot-id");
  }
  return rows;
}

std::string id_of_row(const Json& row) { return std::to_string(snapshot_id_at(row, "snapshot_id").value_or(0)); }
std::string time_of_row(const Json& row) { return rfc3339(static_cast<UnixMs>(number_in(row, "committed_unix_ms"))); }

std::string format_snapshots(const boost::json::array& rows, std::size_t rows_max) {
  Table table({"SNAPSHOT", "COMMITTED", "OPERATION", "RECORDS"}, {3});
  for (std::size_t i = 0; i < std::min(rows.size(), rows_max); ++i) {
    const Json& row = rows[i].as_object();
    const std::string records = row.at("records").is_null() ? "-" : std::to_string(number_in(row, "records"));
    table.add({id_of_row(row), time_of_row(row), text_at(row, "operation"), records});
  }
  return table.text() + (rows.size() > rows_max ? fmt::format("{} more: see --json\n", rows.size() - rows_max) : "");
}

constexpr Option kSnapshotsOptions[]{kOwnTableArgument};

Result<Json> request_snapshots(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const RestTable table, RestTable::named_by(arguments, environment));
  TRY_LET(const Json loaded, table.call("GET"));
  const Json& metadata = loaded.at("metadata").as_object();
  SnapshotsById rest = snapshots_by_id(metadata);
  boost::json::array ancestors = take_lineage(rest, snapshot_id_at(metadata, "current-snapshot-id"));
  boost::json::array others;
  for (const auto& [id, snapshot] : rest) others.push_back(snapshot_row(*snapshot));
  std::ranges::stable_sort(others, std::greater(),
                           [](const auto& row) { return row.at("committed_unix_ms").as_int64(); });
  return Json{{"table", arguments.text("TABLE")}, {"snapshots", std::move(ancestors)}, {"others", std::move(others)}};
}

Report render_snapshots(const Json& result, const Arguments&) {
  const std::string out = format_snapshots(array_at(result, "snapshots"), SIZE_MAX);
  const auto others = array_at(result, "others");
  if (others.empty()) return {out};
  return {out + "\nUndone, staged, or of other branches and tags:\n\n" + format_snapshots(others, SIZE_MAX)};
}

constexpr Option kRollbackOptions[]{
    kOwnTableArgument,
    {"--to-snapshot", Option::Kind::text, "ID", "Any snapshot that firn table snapshots lists."},
    {"--to-time", Option::Kind::text, "TIME",
     "The newest ancestor committed at or before this time, such as 2026-03-01T09:00:00Z or "
     "2026-03-01T10:00:00+01:00."},
    {"--force", Option::Kind::flag, "",
     "Roll back. Without it, the command only shows the commits that it would undo."},
};

/// Exactly one member is set.
struct RollbackTarget {
  std::optional<std::int64_t> id;
  std::optional<UnixMs> time_ms;
};

Result<RollbackTarget> rollback_target(const Arguments& arguments) {
  const std::string &id = arguments.text("--to-snapshot"), &time = arguments.text("--to-time");
  if (id.empty() == time.empty()) {
    return usage("give one of --to-snapshot and --to-time. 'firn table snapshots' lists the choices.");
  }
  const RollbackTarget target{parse_number<std::int64_t>(id), parse_rfc3339(time)};
  if (target.id || target.time_ms) return target;
  return usage(id.empty() ? "--to-time must be a time with a zone, such as 2026-03-01T09:00:00Z"
                          : "--to-snapshot must be a snapshot id, which is a 64-bit integer");
}

/// Names the last restore point at or before `time`, or else the first one. Empty if the table has none.
std::string offer_restore_point(const Json& metadata, UnixMs time) {
  const SnapshotsById snapshots = snapshots_by_id(metadata);
  std::map<UnixMs, std::string> offers;
  for (const auto& ref : object_at(metadata, "refs")) {
    const auto found = snapshots.find(snapshot_id_at(ref.value().as_object(), "snapshot-id").value_or(-1));
    if (found == snapshots.end() || !iceberg::is_restore_point(ref.key(), ref.value().as_object())) continue;
    const Json row = snapshot_row(*found->second);
    offers[row.at("committed_unix_ms").as_int64()] =
        fmt::format(". The nearest restore point is {}, from {}: use --to-snapshot {}", std::string_view(ref.key()),
                    time_of_row(row), id_of_row(row));
  }
  if (offers.empty()) return {};
  const auto later = offers.upper_bound(time);
  return (later == offers.begin() ? later : std::prev(later))->second;
}

Result<std::int64_t> find_rollback_target(const Json& metadata, const RollbackTarget& target) {
  SnapshotsById snapshots = snapshots_by_id(metadata);
  const bool exists = target.id && snapshots.contains(*target.id);
  const boost::json::array ancestors = take_lineage(snapshots, snapshot_id_at(metadata, "current-snapshot-id"));
  if (exists) return *target.id;
  if (ancestors.empty()) return client_error(Errc::not_found, "the table has no current snapshot");
  if (target.id) {
    return client_error(
        Errc::not_found,
        fmt::format("snapshot {} does not exist, or has expired. 'firn table snapshots' lists the choices.",
                    *target.id));
  }
  for (const boost::json::value& row : ancestors) {
    if (row.at("committed_unix_ms").as_int64() <= *target.time_ms) return row.at("snapshot_id").as_int64();
  }
  return client_error(Errc::not_found, "no ancestor is that old: the oldest one that has not expired is from " +
                                           time_of_row(ancestors.back().as_object()) +
                                           offer_restore_point(metadata, *target.time_ms));
}

/// The commits in the history of `from` that the history of `to` lacks.
boost::json::array commits_only_in(const Json& metadata, std::optional<std::int64_t> from,
                                   std::optional<std::int64_t> to) {
  SnapshotsById snapshots = snapshots_by_id(metadata);
  take_lineage(snapshots, to);
  return take_lineage(snapshots, from);
}

/// A rollback moves only `main`, and does not change the table's policy.
boost::json::array warn_of_row_retention(const Json& metadata, const boost::json::array& undone) {
  constexpr std::string_view kMovedBranch = "firn.staging-branch.";
  const SnapshotsById snapshots = snapshots_by_id(metadata);
  std::set<std::string> warnings;
  for (const boost::json::value& row : undone) {
    const Json summary = object_at(*snapshots.at(row.at("snapshot_id").as_int64()), "summary");
    if (text_at(summary, "firn.job") != "retain") continue;
    warnings.emplace("Row retention removes the rows again, unless you turn it off with --retain-rows off.");
    for (const auto& member : summary) {
      const std::string_view key = member.key();
      if (!key.starts_with(kMovedBranch)) continue;
      warnings.insert(fmt::format("The branch {} still lacks the removed rows. Create it again before you publish it.",
                                  key.substr(kMovedBranch.size())));
    }
  }
  boost::json::array list(warnings.begin(), warnings.end());
  return list;
}

/// The requirements reject the commit if a writer has moved `main`, or the name has passed to another table.
Json rollback_commit(const Json& metadata, const boost::json::value& snapshot_id) {
  Json update = object_at(object_at(metadata, "refs"), "main");  // Keeps the branch's retention settings.
  const boost::json::value current = update["snapshot-id"];      // Null if there is no such branch.
  update["action"] = "set-snapshot-ref";
  update["ref-name"] = "main";
  update["type"] = "branch";
  update["snapshot-id"] = snapshot_id;
  boost::json::array requirements, updates;
  requirements.push_back(Json{{"type", "assert-table-uuid"}, {"uuid", metadata.at("table-uuid")}});
  requirements.push_back(Json{{"type", "assert-ref-snapshot-id"}, {"ref", "main"}, {"snapshot-id", current}});
  updates.push_back(std::move(update));
  return Json{{"requirements", std::move(requirements)}, {"updates", std::move(updates)}};
}

Error explain_failed_rollback(const Error& failure) {
  if (failure.code == Errc::conditional_request_conflict) {
    return followed_by(failure, "The table changed meanwhile, and was not rolled back. Stop its writers and repeat.");
  }
  const bool unknown = failure.code == Errc::slow_down || failure.code == Errc::io_error;
  return unknown ? followed_by(failure, "The rollback may have happened: see 'firn table snapshots'.") : failure;
}

Result<Json> request_rollback(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const RollbackTarget target, rollback_target(arguments));
  TRY_LET(const RestTable table, RestTable::named_by(arguments, environment));
  TRY_LET(const Json loaded, table.call("GET"));
  const Json& metadata = loaded.at("metadata").as_object();
  TRY_LET(const std::int64_t id, find_rollback_target(metadata, target));
  const auto current = snapshot_id_at(metadata, "current-snapshot-id");
  const Json snapshot = snapshot_row(*snapshots_by_id(metadata).at(id));
  const bool commits = id != current && arguments.flag("--force");
  if (commits) {
    const auto committed = table.call("POST", {}, rollback_commit(metadata, snapshot.at("snapshot_id")));
    if (!committed) return explain_failed_rollback(committed.error());
  }
  const boost::json::array undone = commits_only_in(metadata, current, id);
  Json result{{"table", arguments.text("TABLE")},
              {"rolled_back", commits},
              {"snapshot", snapshot},
              {"undone", undone},
              {"restored", commits_only_in(metadata, id, current)}};
  if (auto warnings = warn_of_row_retention(metadata, undone); !warnings.empty())
    result["warnings"] = std::move(warnings);
  return result;
}

Report render_rollback(const Json& result, const Arguments&) {
  const Json snapshot = object_at(result, "snapshot");
  const auto undone = array_at(result, "undone"), restored = array_at(result, "restored");
  const bool done = flag_in(result, "rolled_back");
  const std::string table = text_at(result, "table");
  const std::string target = fmt::format("snapshot {} of {}", id_of_row(snapshot), time_of_row(snapshot));
  if (undone.empty() && restored.empty())
    return {fmt::format("{} is already at {}. Nothing was changed.\n", table, target)};
  const auto listed = [](std::string_view verb, const boost::json::array& rows) {
    if (rows.empty()) return std::string();
    return fmt::format("That {} {}:\n\n{}\n", verb, format_count(rows.size(), "commit"),
                       format_snapshots(rows, kUndoneRowsMax));
  };
  std::string out = fmt::format("{} {} rolled back to {}. {}{}", table, done ? "was" : "would be", target,
                                listed("undoes", undone), listed("restores", restored));
  for (const auto& warning : array_at(result, "warnings")) out += "Warning: " + printable(warning.as_string()) + "\n";
  if (!done) return {out + "Nothing was changed. Add --force to roll back.\n", ExitCode::failure};
  return {undone.empty() ? out : out + "The undone snapshots and their files stay until they expire.\n"};
}

}  // namespace

extern const Command kTableSnapshots{
    .name = "table snapshots",
    .summary = "List a table's snapshots: the current one and its ancestors, then the others.",
    .options = kSnapshotsOptions,
    .request = request_snapshots,
    .render = render_snapshots,
    .details = "RECORDS is the writer's count of the rows in data files. It includes rows that delete files remove."};

extern const Command kTableRollback{
    .name = "table rollback",
    .summary = "Make an earlier snapshot of a table the current one.",
    .options = kRollbackOptions,
    .request = request_rollback,
    .render = render_rollback,
    .details =
        "It moves the branch main. The schema, the properties, tags and other branches stay as they are. Stop the "
        "table's writers first: the rollback undoes every commit that follows the target, and fails if one arrives "
        "while it runs."};

}  // namespace firn::cli
