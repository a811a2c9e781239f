#include "commands/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <cstdlib>

#include "command.h"
#include "commands/bucket_backup.h"
#include "commands/health_list.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"
#include "watch.h"

namespace firn::cli {
namespace {

/// A timeout is printed exactly, in the largest unit that divides it.
std::string exact_time(std::uint64_t seconds) {
  if (seconds % 3600 == 0) return format_count(seconds / 3600, "hour");
  return seconds % 60 == 0 ? format_count(seconds / 60, "minute") : format_count(seconds, "second");
}

std::string repair_line(const boost::json::object& status) {
  const auto repair = object_at(status, "repair");
  std::string line = text_at(repair, "state");
  if (const auto owed = number_in(repair, "extents_owed"); owed > 0) {
    line += fmt::format("; {}{} ({}) with missing shards", flag_in(repair, "more_are_owed") ? "more than " : "",
                        format_count(owed, "extent"), format_bytes(number_in(repair, "bytes_owed")));
    const auto waiting = number_in(repair, "extents_waiting_for_a_drive");
    if (waiting > 0) line += fmt::format(", {} of them on a drive that is out", waiting);
    if (const auto lost = number_in(repair, "extents_lost"); lost > 0) {
      line += fmt::format(", {} of them cannot be rebuilt", lost);
    }
  }
  const auto growth = object_at(status, "growth");
  // Older servers do not report how much of the queue can be rebuilt.
  const auto bytes = number_in(repair, repair.contains("bytes_repairable") ? "bytes_repairable" : "bytes_owed");
  if (const auto rate = number_in(growth, "repair_bytes_per_second"); rate > 0 && bytes > 0) {
    line += fmt::format("; {}{} at {}/s", flag_in(repair, "more_are_owed") ? "more than " : "",
                        format_duration(bytes / rate), format_bytes(rate));
  }
  line += fmt::format("; {} ({}) repaired{} since startup", number_in(repair, "extents_repaired"),
                      format_bytes(number_in(repair, "bytes_repaired")), growth.empty() ? "" : " by this node");
  if (const auto failed = number_in(repair, "repairs_failed"); failed > 0) {
    line += fmt::format(", {} failed", format_count(failed, "attempt"));
  }
  return line;
}

std::string failing_repairs_line(const boost::json::object& status) {
  const auto failing = number_in(object_at(status, "repair"), "extents_failing");
  if (failing == 0) return {};
  return fmt::format("repair    FAILING for {}; see the server log\n", format_count(failing, "extent"));
}

std::string objects_lines(const boost::json::object& status) {
  if (const std::string unknown = text_at(status, "why_unknown"); !unknown.empty()) {
    return "objects   below full redundancy: unknown (" + unknown + ")\nobjects   unreadable: unknown\n";
  }
  const std::string unreadable = unreadable_summary(status);
  return fmt::format("objects   {} below full redundancy\n", number_in(status, "objects_below_full_redundancy")) +
         (unreadable.empty() ? "" : "objects   " + unreadable + "\n");
}

/// Drives that are out and hold shards, and when those shards are rebuilt on other drives.
std::string absent_line(const boost::json::object& status) {
  boost::json::array absent;
  for (const auto& each : array_at(status, "drives")) {
    const auto& drive = each.as_object();
    if (text_at(drive, "state") == "in" || number_in(drive, "places") == 0) continue;
    absent.emplace_back(number_in(drive, "drive"));
  }
  if (absent.empty()) return {};
  std::string line =
      fmt::format("; waiting for {} {}", absent.size() == 1 ? "drive" : "drives", format_numbers(absent));
  const auto growth = object_at(status, "growth");
  if (const std::string blocker = text_at(growth, "rebuild_blocked_by"); !blocker.empty()) {
    return line + ": no rebuild on other drives, because " + blocker;
  }
  const auto timeout = number_in(growth, "gives_up_after_seconds");
  if (timeout == 0) return line;
  line += ": rebuild on other drives starts after " + exact_time(timeout) + " offline";
  const auto sets = number_in(growth, "sets_without_read_quorum");
  return sets == 0 ? line : line + ", except for " + format_count(sets, "set") + " with too few shards online";
}

/// Empty unless a reconciliation is pending.
std::string reconciliation_lines(const boost::json::object& status) {
  const auto* const field = status.if_contains("reconciliation");
  if (field == nullptr || !field->is_object() || !flag_in(field->as_object(), "pending")) return {};
  const auto drives = array_at(field->as_object(), "waiting_for_drives");
  std::string step = "checking the drives";
  if (!drives.empty()) {
    step = fmt::format("waiting for {} {}; {} any that will not return", drives.size() == 1 ? "drive" : "drives",
                       format_numbers(drives), status.contains("growth") ? "drain" : "replace");
  } else if (text_at(field->as_object(), "state") == "waiting_for_nodes") {
    step = "shards are missing; waiting up to --rebuild-after for nodes that joined recently";
  }
  return "recovery  RECONCILIATION PENDING: " + step +
         "\n          deletion and rebalancing are paused, and the object counts may be too low\n";
}

std::string narrow_summary(const boost::json::object& growth) {
  const auto bytes = number_in(growth, "bytes_in_narrow_sets");
  if (bytes == 0) return {};
  return fmt::format("; {}{} written as {} during an outage",
                     flag_in(growth, "more_in_narrow_sets") ? "more than " : "", format_bytes(bytes),
                     text_at(growth, "narrow_erasure"));
}

/// Nothing until all drives have told their size.
std::string room_line(const boost::json::object& growth) {
  const auto capacity = number_in(growth, "capacity_bytes"), usable = number_in(growth, "usable_bytes");
  if (capacity == 0) return {};
  const bool bounded = usable < capacity - capacity / 20;
  std::string line = "capacity  " + format_bytes(capacity);
  if (bounded) {
    line += fmt::format("; only {} usable, because zones, nodes or drives differ in size", format_bytes(usable));
  }
  return line + "\n";
}

std::size_t drives_in(const boost::json::array& drives) {
  return static_cast<std::size_t>(
      std::ranges::count_if(drives, [](const auto& drive) { return text_at(drive.as_object(), "state") == "in"; }));
}

/// Whether all drives are in and all objects are known to be fully redundant.
bool is_whole(const boost::json::object& status) {
  const auto drives = array_at(status, "drives");
  return drives_in(drives) == drives.size() && text_at(status, "why_unknown").empty() &&
         number_in(status, "objects_below_full_redundancy") == 0;
}

/// Nothing where no node has told where it stands.
std::string zones_line(const boost::json::object& status) {
  const auto growth = object_at(status, "growth");
  const auto zones = number_in(growth, "zones"), bound = number_in(growth, "sets_in_a_zone");
  if (zones == 0) {
    const auto missing = array_at(growth, "nodes_without_zone");
    if (missing.empty()) return {};
    return "zones     inactive until every node has --zone; missing on nodes: " + format_numbers(missing) + "\n";
  }
  std::string line = "zones     " + std::to_string(zones);
  if (!flag_in(growth, "zones_suffice")) {
    line += ", too few to tolerate a zone failure";
  } else if (bound > 0) {
    line += fmt::format("; AT RISK: {} would not survive a zone failure", format_count(bound, "set"));
  } else {
    line +=
        is_whole(status) ? "; tolerates a zone failure" : "; tolerates a zone failure once full redundancy is restored";
  }
  for (const auto& each : array_at(status, "nodes")) {
    const auto& node = each.as_object();
    if (!text_at(node, "zone").empty() || number_in(node, "drives") == 0) continue;
    line += fmt::format("; node {} receives no data until it has --zone", number_in(node, "node"));
  }
  return line + "\n";
}

std::string full(const boost::json::object& drive) {
  const auto capacity = number_in(drive, "capacity_bytes");
  if (capacity == 0 || flag_in(drive, "for_metadata")) return "-";
  return std::to_string((number_in(drive, "allocated_bytes") * 100 + capacity / 2) / capacity) + "%";
}

std::string metadata_line(const boost::json::object& metadata) {
  std::string line = "on drives " + format_numbers(array_at(metadata, "drives"));
  if (!flag_in(metadata, "full_size")) line += "; DEGRADED: too few copies";
  if (flag_in(metadata, "short_of_space")) line += "; FULL: requests that add data are rejected";
  if (flag_in(metadata, "failed")) line += "; FAILED: changes are rejected";
  // Servers of older releases don't say.
  if (const auto level = number_in(metadata, "feature_level"); level > 0)
    line += fmt::format("; feature level {}", level);
  return line;
}

/// One status line per group, for clusters with several.
std::string groups_lines(const boost::json::array& groups) {
  std::string text;
  for (const auto& each : groups) {
    const auto& group = each.as_object();
    const auto leader = number_in(group, "leader");
    text += fmt::format("group {:<4}{}; {}\n", number_in(group, "group"), metadata_line(group),
                        leader == 0 ? "NO LEADER" : fmt::format("leader: node {}", leader));
  }
  return text;
}

std::string drives_table(const boost::json::array& drives) {
  const bool has_nodes = !drives.empty() && drives.front().as_object().contains("node");
  std::vector<std::string> head{"DRIVE", "STATE",   "CAPACITY", "USED",     "USE%",
                                "LIVE",  "MISSING", "DAMAGED",  "DIRECTORY"};
  if (has_nodes) head.insert(head.end() - 1, "NODE");
  Table table(std::move(head), {0, 2, 3, 4, 5, 6, 7});
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    const bool known = drive.contains("capacity_bytes");
    const auto size = [&](const char* name) { return known ? format_bytes(number_in(drive, name)) : std::string("-"); };
    const auto count = [&](const char* name) {
      return drive.contains(name) ? std::to_string(number_in(drive, name)) : std::string("-");
    };
    const std::string why = text_at(drive, "why");
    std::vector<std::string> row{std::to_string(number_in(drive, "drive")),
                                 text_at(drive, "state") + (flag_in(drive, "for_metadata") ? ", metadata" : "") +
                                     (flag_in(drive, "leaving") ? ", draining" : ""),
                                 size("capacity_bytes"),
                                 size("allocated_bytes"),
                                 full(drive),
                                 size("live_bytes"),
                                 count("missing_shards"),
                                 count("damaged_records"),
                                 text_at(drive, "path") + (why.empty() ? "" : " (" + why + ")")};
    if (has_nodes) row.insert(row.end() - 1, count("node"));
    table.add(std::move(row));
  }
  return table.text();
}

std::string writes_line(const boost::json::object& status) {
  if (!flag_in(status, "write_quorum")) return "writes are REJECTED";
  const bool full = status.contains("room") && !flag_in(status, "room");  // Older servers don't say.
  if (full) return "FULL: uploads larger than 16 KiB are rejected";
  return text_at(object_at(status, "site"), "role") == "replica" ? "read-only replica" : "accepting writes";
}

std::string site_line(const boost::json::object& status) {
  const auto site = object_at(status, "site");
  if (site.empty()) return {};
  return fmt::format("site      {}, {}: writer of {}, replica of {}; the home site is {}\n", text_at(site, "name"),
                     text_at(site, "role"), format_count(number_in(site, "written_buckets"), "bucket"),
                     number_in(site, "replica_buckets"), text_at(site, "home"));
}

/// Nothing for io_uring, the default.
std::string io_backend_line(const boost::json::object& status) {
  const std::string backend = text_at(status, "io_backend");
  if (backend == "threads") return "disk I/O  thread pool, not io_uring\n";
  return backend == "mixed" ? "disk I/O  thread pool for some io threads, io_uring for the others\n" : "";
}

/// Nothing while it is right, or nearly.
std::string clock_note(const boost::json::object& node) {
  constexpr std::int64_t kTold = 60;
  const auto* const value = node.if_contains("clock_ahead_seconds");
  const std::int64_t ahead = value != nullptr && value->is_int64() ? value->as_int64() : 0;
  if (std::abs(ahead) <= kTold) return {};
  return fmt::format(" (CLOCK SKEW: {} {})", format_duration(static_cast<std::uint64_t>(std::abs(ahead))),
                     ahead > 0 ? "ahead" : "behind");
}

std::string node_state(const boost::json::object& node) {
  const std::string state = text_at(node, "state");
  if (flag_in(node, "stale")) return "stale";
  if (state == "here") return "up (this node)";
  if (state == "reached") return "up";
  return state == "lost" ? "unreachable" : state;
}

std::string backup_line(const boost::json::object& status) {
  const auto schedule = object_at(status, "backup"), last = object_at(schedule, "last");
  if (schedule.empty()) return status.contains("notices") ? "backup    off for the metadata\n" : "";
  const std::string age = last.empty() ? "none yet" : format_duration(number_in(last, "age_seconds")) + " ago";
  return fmt::format("backup    {}; every {} to {}\n", age, format_duration(number_in(schedule, "interval_seconds")),
                     text_at(schedule, "target"));
}

std::string nodes_table(const boost::json::array& nodes, const boost::json::array& drives) {
  Table table({"NODE", "ZONE", "STATE", "DRIVES IN", "METADATA", "ADDRESS"}, {0});
  for (const auto& each : nodes) {
    const auto& node = each.as_object();
    const std::string why = text_at(node, "why");
    const std::string zone = text_at(node, "zone");
    const auto in = std::ranges::count_if(drives, [&node](const auto& drive) {
      return number_in(drive.as_object(), "node") == number_in(node, "node") &&
             text_at(drive.as_object(), "state") == "in";
    });
    table.add({std::to_string(number_in(node, "node")), zone.empty() ? "-" : zone, node_state(node),
               fmt::format("{} of {}", in, number_in(node, "drives")),
               flag_in(node, "leads")   ? "leader"
               : flag_in(node, "votes") ? "voter"
                                        : "non-voter",
               text_at(node, "address") + (why.empty() ? "" : " (" + why + ")") + clock_note(node)});
  }
  return table.text();
}

/// Without a leader, the map cannot record that a node's drives are out.
boost::json::array drives_as_reached(const boost::json::object& status) {
  boost::json::array drives = array_at(status, "drives");
  for (const auto& node : array_at(status, "nodes")) {
    if (text_at(node.as_object(), "state") != "lost") continue;
    for (auto& each : drives) {
      auto& drive = each.as_object();
      const bool is_its = number_in(drive, "node") == number_in(node.as_object(), "node");
      if (is_its && text_at(drive, "state") == "in") drive["state"] = "unreachable";
    }
  }
  return drives;
}

std::string coding_text(const boost::json::object& status) {
  std::string text = text_at(status, "erasure");
  for (const auto& each : array_at(object_at(status, "growth"), "earlier_codings")) {
    const auto& coding = each.as_object();
    text += fmt::format("; {}{} written earlier as {}", flag_in(coding, "more") ? "more than " : "",
                        format_bytes(number_in(coding, "bytes")), text_at(coding, "erasure"));
  }
  return text;
}

Result<boost::json::object> request_status(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "status");
}

Report render_status(const boost::json::object& status, const Arguments&) {
  const auto drives = drives_as_reached(status);
  std::string text = fmt::format("cluster   {}, erasure coding {}\n", text_at(status, "cluster"), coding_text(status));
  text += site_line(status) + health_line(status);
  text += fmt::format("drives    {} of {} in; {}\n", drives_in(drives), drives.size(), writes_line(status));
  text += objects_lines(status);
  text += "repair    " + repair_line(status) + "\n" + failing_repairs_line(status);
  text += backup_line(status) + bucket_backups_line(status);
  text += reconciliation_lines(status);
  text += io_backend_line(status);
  if (status.contains("growth")) text += room_line(object_at(status, "growth"));
  if (status.contains("growth")) text += zones_line(status);
  if (status.contains("growth"))
    text += "rebalance " + rebalance_summary(status) + narrow_summary(object_at(status, "growth")) + "\n";
  const auto groups = array_at(status, "metadata_groups");
  const bool led = groups.empty() || number_in(groups.front().as_object(), "leader") != 0;
  const bool lacks_voters = !led && !flag_in(object_at(status, "metadata"), "failed");
  text += groups.size() > 1 ? groups_lines(groups) + "\n"
                            : "metadata  " + metadata_line(object_at(status, "metadata")) +
                                  (lacks_voters ? "; NO LEADER: too few voters are reachable" : "") + "\n\n";
  text += problems_block(array_at(status, "problems")) + notices_block(array_at(status, "notices"));
  if (const auto nodes = array_at(status, "nodes"); !nodes.empty()) text += nodes_table(nodes, drives) + "\n";
  return {text + drives_table(drives)};
}

}  // namespace

std::string rebalance_summary(const boost::json::object& status) {
  const auto growth = object_at(status, "growth");
  const auto moving = number_in(growth, "moving"), waiting = number_in(growth, "waiting");
  const auto bound = number_in(growth, "sets_on_a_node");
  const std::string lost =
      bound == 0 ? "" : fmt::format("; AT RISK: {} would not survive a node failure", format_count(bound, "set"));
  if (moving + waiting == 0) {
    const std::string absent = absent_line(status);
    if (!absent.empty()) return "not started" + absent + lost;
    return (bound == 0 ? "idle; drives are balanced" : "blocked: more nodes are needed") + lost;
  }
  std::string line = fmt::format("{} moving, {} queued", format_count(moving, "shard slot"), waiting);
  if (const auto bytes = number_in(growth, "bytes_left"); bytes > 0) {
    line += fmt::format("; about {} left", format_bytes(bytes));
  }
  if (growth.contains("seconds_left")) {
    line += fmt::format(", {} at {}/s", format_duration(number_in(growth, "seconds_left")),
                        format_bytes(number_in(growth, "bytes_per_second")));
  }
  return line + absent_line(status) + lost;
}

std::string unreadable_summary(const boost::json::object& counts) {
  const auto unreadable = number_in(counts, "objects_unreadable"), lost = number_in(counts, "objects_lost");
  if (unreadable == 0) return {};
  std::string text =
      fmt::format("{}{} UNREADABLE:", flag_in(counts, "more_are_unreadable") ? "more than " : "", unreadable);
  if (lost > 0) text += fmt::format(" {} with too few valid shards to rebuild;", lost);
  if (unreadable > lost) text += fmt::format(" {} waiting for drives that are out;", unreadable - lost);
  return text + " run 'firn verify' to list them";
}

extern const Command kStatus{.name = "status",
                             .summary = "Show health problems, nodes, drives, capacity and repair progress.",
                             .options = kWatchOptions,
                             .request = request_status,
                             .render = render_status};

}  // namespace firn::cli
