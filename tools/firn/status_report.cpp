#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <cstdlib>

#include "report.h"
#include "table.h"

namespace firn::cli {
namespace {

std::string numbers(const boost::json::array& values) {
  std::string text;
  for (const auto& value : values) {
    if (!text.empty()) text += ", ";
    text += std::to_string(value.to_number<std::uint64_t>());
  }
  return text;
}

std::string spoken_time(std::uint64_t seconds) {
  if (seconds < 120) return spoken_count(seconds, "second");
  if (seconds < 2 * 3600) return spoken_count(seconds / 60, "minute");
  return spoken_count(seconds / 3600, "hour");
}

/// A timeout is printed exactly, in the largest unit that divides it.
std::string exact_time(std::uint64_t seconds) {
  if (seconds % 3600 == 0) return spoken_count(seconds / 3600, "hour");
  return seconds % 60 == 0 ? spoken_count(seconds / 60, "minute") : spoken_count(seconds, "second");
}

std::string repair_line(const boost::json::object& status) {
  const auto repair = object_at(status, "repair");
  std::string line = text_at(repair, "state");
  if (const auto owed = number_at(repair, "extents_owed"); owed > 0) {
    line += fmt::format("; {}{} ({}) short of shards", flag_at(repair, "more_are_owed") ? "more than " : "",
                        spoken_count(owed, "extent"), spoken_bytes(number_at(repair, "bytes_owed")));
    const auto waiting = number_at(repair, "extents_waiting_for_a_drive");
    if (waiting > 0) line += fmt::format(", {} of them on a drive that is out", waiting);
    if (const auto lost = number_at(repair, "extents_lost"); lost > 0) {
      line += fmt::format(", {} of them cannot be rebuilt", lost);
    }
  }
  const auto growth = object_at(status, "growth");
  // Older servers do not report how much of the queue can be rebuilt.
  const auto bytes = number_at(repair, repair.contains("bytes_repairable") ? "bytes_repairable" : "bytes_owed");
  if (const auto rate = number_at(growth, "repair_bytes_per_second"); rate > 0 && bytes > 0) {
    line += fmt::format("; {}{} at {} a second", flag_at(repair, "more_are_owed") ? "more than " : "",
                        spoken_time(bytes / rate), spoken_bytes(rate));
  }
  line += fmt::format("; {} ({}) repaired{} since the start", number_at(repair, "extents_repaired"),
                      spoken_bytes(number_at(repair, "bytes_repaired")), growth.empty() ? "" : " by this node");
  if (const auto failed = number_at(repair, "repairs_failed"); failed > 0) {
    line += fmt::format(", {} failed", spoken_count(failed, "attempt"));
  }
  return line;
}

std::string failing_repairs_line(const boost::json::object& status) {
  const auto failing = number_at(object_at(status, "repair"), "extents_failing");
  if (failing == 0) return {};
  return fmt::format("repair    FAILING for {}; the server log gives the reason\n", spoken_count(failing, "extent"));
}

std::string objects_lines(const boost::json::object& status) {
  if (const std::string unknown = text_at(status, "why_unknown"); !unknown.empty()) {
    return "objects   below full redundancy: unknown, " + unknown + "\nobjects   unreadable: unknown\n";
  }
  const std::string unreadable = unreadable_summary(status);
  return fmt::format("objects   {} below full redundancy\n", number_at(status, "objects_below_full_redundancy")) +
         (unreadable.empty() ? "" : "objects   " + unreadable + "\n");
}

/// Drives that are out and hold shards, and when those shards are rebuilt on other drives.
std::string absent_line(const boost::json::object& status) {
  boost::json::array absent;
  for (const auto& each : array_at(status, "drives")) {
    const auto& drive = each.as_object();
    if (text_at(drive, "state") == "in" || number_at(drive, "places") == 0) continue;
    absent.emplace_back(number_at(drive, "drive"));
  }
  if (absent.empty()) return {};
  std::string line = fmt::format("; waiting for {} {}", absent.size() == 1 ? "drive" : "drives", numbers(absent));
  const auto growth = object_at(status, "growth");
  if (const std::string blocker = text_at(growth, "rebuild_blocked_by"); !blocker.empty()) {
    return line + ": no rebuild on other drives, because " + blocker;
  }
  const auto timeout = number_at(growth, "gives_up_after_seconds");
  if (timeout == 0) return line;
  line += ": rebuild on other drives starts after " + exact_time(timeout) + " out";
  const auto sets = number_at(growth, "sets_without_read_quorum");
  return sets == 0 ? line : line + ", except for " + spoken_count(sets, "set") + " with too few shards online";
}

/// Empty unless a reconciliation is pending.
std::string reconciliation_lines(const boost::json::object& status) {
  const auto* const field = status.if_contains("reconciliation");
  if (field == nullptr || !field->is_object() || !flag_at(field->as_object(), "pending")) return {};
  const auto drives = array_at(field->as_object(), "waiting_for_drives");
  std::string step = "checking the drives";
  if (!drives.empty()) {
    step = fmt::format("waiting for {} {}; {} any that will not return", drives.size() == 1 ? "drive" : "drives",
                       numbers(drives), status.contains("growth") ? "drain" : "replace");
  } else if (text_at(field->as_object(), "state") == "waiting_for_nodes") {
    step = "shards are missing; waiting up to --rebuild-after for nodes added after the backup";
  }
  return "recovery  RECONCILIATION PENDING: " + step +
         "\n          deletion and rebalancing are paused, and the object counts may be too low\n";
}

std::string growth_line(const boost::json::object& status) {
  const auto growth = object_at(status, "growth");
  const auto moving = number_at(growth, "moving"), waiting = number_at(growth, "waiting");
  const auto bound = number_at(growth, "sets_on_a_node");
  const std::string lost =
      bound == 0 ? "" : fmt::format("; WHAT IS IN {} IS LOST WITH A NODE", spoken_count(bound, "SET"));
  if (moving + waiting == 0) {
    const std::string absent = absent_line(status);
    if (!absent.empty()) return "nothing yet" + absent + lost;
    return (bound == 0 ? "nothing; drives are even" : "nothing yet: more nodes are needed") + lost;
  }
  std::string line = fmt::format("{} under way, {} to follow", spoken_count(moving, "shard"), waiting);
  if (const auto bytes = number_at(growth, "bytes_left"); bytes > 0) {
    line += fmt::format("; some {} left", spoken_bytes(bytes));
  }
  if (growth.contains("seconds_left")) {
    line += fmt::format(", {} at {} a second", spoken_time(number_at(growth, "seconds_left")),
                        spoken_bytes(number_at(growth, "bytes_per_second")));
  }
  return line + absent_line(status) + lost;
}

/// Nothing until all drives have told their size.
std::string room_line(const boost::json::object& growth) {
  const auto capacity = number_at(growth, "capacity_bytes"), usable = number_at(growth, "usable_bytes");
  if (capacity == 0) return {};
  const bool bounded = usable < capacity - capacity / 20;
  std::string line = "room      " + spoken_bytes(capacity);
  if (bounded) {
    line += fmt::format("; the first drive is full when {} are in use, as zones, nodes or drives differ",
                        spoken_bytes(usable));
  }
  return line + "\n";
}

std::size_t drives_in(const boost::json::array& drives) {
  return static_cast<std::size_t>(
      std::ranges::count_if(drives, [](const auto& drive) { return text_at(drive.as_object(), "state") == "in"; }));
}

/// Nothing is lost or away now, as far as anybody knows.
bool is_whole(const boost::json::object& status) {
  const auto drives = array_at(status, "drives");
  return drives_in(drives) == drives.size() && text_at(status, "why_unknown").empty() &&
         number_at(status, "objects_below_full_redundancy") == 0;
}

/// Nothing where no node has told where it stands.
std::string zones_line(const boost::json::object& status) {
  const auto growth = object_at(status, "growth");
  const auto zones = number_at(growth, "zones"), bound = number_at(growth, "sets_in_a_zone");
  if (zones == 0) {
    const auto missing = array_at(growth, "nodes_without_zone");
    if (missing.empty()) return {};
    return "zones     count once every node has said its own (--zone); missing: " + numbers(missing) + "\n";
  }
  std::string line = "zones     " + std::to_string(zones);
  if (!flag_at(growth, "zones_suffice")) {
    line += ", too few to bear the loss of one";
  } else if (bound > 0) {
    line += fmt::format("; WHAT IS IN {} IS LOST WITH A ZONE", spoken_count(bound, "SET"));
  } else {
    line += is_whole(status) ? "; any one may be lost" : "; any one may be lost once all is whole again";
  }
  for (const auto& each : array_at(status, "nodes")) {
    const auto& node = each.as_object();
    if (!text_at(node, "zone").empty() || number_at(node, "drives") == 0) continue;
    line += fmt::format("; node {} takes no data until it says its own (--zone)", number_at(node, "node"));
  }
  return line + "\n";
}

std::string full(const boost::json::object& drive) {
  const auto capacity = number_at(drive, "capacity_bytes");
  if (capacity == 0) return "-";
  return std::to_string((number_at(drive, "allocated_bytes") * 100 + capacity / 2) / capacity) + " %";
}

std::string metadata_line(const boost::json::object& metadata) {
  std::string line = "on drives " + numbers(array_at(metadata, "drives"));
  if (!flag_at(metadata, "full_size")) line += "; fewer than there should be";
  if (flag_at(metadata, "short_of_space")) line += "; a drive is full: what adds data is refused";
  if (flag_at(metadata, "failed")) line += "; FAILED: it takes no more changes";
  // Servers of older releases don't say.
  if (const auto level = number_at(metadata, "feature_level"); level > 0) line += fmt::format("; level {}", level);
  return line;
}

/// What each group says, where there are several.
std::string groups_lines(const boost::json::array& groups) {
  std::string text;
  for (const auto& each : groups) {
    const auto& group = each.as_object();
    const auto leader = number_at(group, "leader");
    text += fmt::format("group {:<4}{}; {}\n", number_at(group, "group"), metadata_line(group),
                        leader == 0 ? "NOBODY LEADS IT" : fmt::format("node {} leads", leader));
  }
  return text;
}

std::string drives_table(const boost::json::array& drives) {
  Table table({"DRIVE", "STATE", "CAPACITY", "IN USE", "FULL", "LIVE", "MISSING", "DAMAGED", "DIRECTORY"},
              {0, 2, 3, 4, 5, 6, 7});
  for (const auto& each : drives) {
    const auto& drive = each.as_object();
    const bool known = drive.contains("capacity_bytes");
    const auto size = [&](const char* name) { return known ? spoken_bytes(number_at(drive, name)) : std::string("-"); };
    const auto count = [&](const char* name) {
      return drive.contains(name) ? std::to_string(number_at(drive, name)) : std::string("-");
    };
    const std::string why = text_at(drive, "why");
    table.add({std::to_string(number_at(drive, "drive")),
               text_at(drive, "state") + (flag_at(drive, "leaving") ? ", leaving" : ""), size("capacity_bytes"),
               size("allocated_bytes"), full(drive), size("live_bytes"), count("missing_shards"),
               count("damaged_records"), text_at(drive, "path") + (why.empty() ? "" : " (" + why + ")")});
  }
  return table.text();
}

std::string writes_line(const boost::json::object& status) {
  if (!flag_at(status, "write_quorum")) return "writes are REFUSED";
  const bool full = status.contains("room") && !flag_at(status, "room");  // Older servers don't say.
  return full ? "FULL: uploads of more than 16 KiB are refused" : "writes are taken";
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
  return fmt::format(" (ITS CLOCK IS {} {})", spoken_time(static_cast<std::uint64_t>(std::abs(ahead))),
                     ahead > 0 ? "AHEAD" : "BEHIND");
}

std::string nodes_table(const boost::json::array& nodes) {
  Table table({"NODE", "ZONE", "STATE", "DRIVES IN", "METADATA", "ADDRESS"}, {0});
  for (const auto& each : nodes) {
    const auto& node = each.as_object();
    const std::string why = text_at(node, "why");
    const std::string zone = text_at(node, "zone");
    table.add({std::to_string(number_at(node, "node")), zone.empty() ? "-" : zone, text_at(node, "state"),
               fmt::format("{} of {}", number_at(node, "drives_in"), number_at(node, "drives")),
               flag_at(node, "leads")   ? "leads"
               : flag_at(node, "votes") ? "votes"
                                        : "follows",
               text_at(node, "address") + (why.empty() ? "" : " (" + why + ")") + clock_note(node)});
  }
  return table.text();
}

}  // namespace

std::string status_report(const boost::json::object& status) {
  const auto drives = array_at(status, "drives");
  std::string text =
      fmt::format("cluster   {}, erasure coding {}\n", text_at(status, "cluster"), text_at(status, "erasure"));
  text += fmt::format("drives    {} of {} in; {}\n", drives_in(drives), drives.size(), writes_line(status));
  text += objects_lines(status);
  text += "repair    " + repair_line(status) + "\n" + failing_repairs_line(status);
  text += reconciliation_lines(status);
  text += io_backend_line(status);
  if (status.contains("growth")) text += room_line(object_at(status, "growth"));
  if (status.contains("growth")) text += zones_line(status);
  if (status.contains("growth")) text += "moving    " + growth_line(status) + "\n";
  const auto groups = array_at(status, "metadata_groups");
  const bool led = groups.empty() || number_at(groups.front().as_object(), "leader") != 0;
  text += groups.size() > 1 ? groups_lines(groups) + "\n"
                            : "metadata  " + metadata_line(object_at(status, "metadata")) +
                                  (led ? "" : "; NOBODY LEADS IT: too few of the nodes that vote are there") + "\n\n";
  if (const auto nodes = array_at(status, "nodes"); !nodes.empty()) text += nodes_table(nodes) + "\n";
  return text + drives_table(drives);
}

std::string addition_report(const boost::json::object& status, const std::string& path) {
  return fmt::format("{} is one of {} now; shards move to it (firn status).\n", path,
                     spoken_count(array_at(status, "drives").size(), "drive")) +
         "Name this directory too when firnd is started next.\n";
}

std::string drain_report(const boost::json::object& status, bool undone) {
  if (undone) return "It takes data again.\n";
  return "It takes no new data, and what it holds moves away (firn status). Moving: " + growth_line(status) + ".\n";
}

std::string replacement_report(const boost::json::object& status, unsigned drive, bool moved) {
  std::string path;
  for (const auto& each : array_at(status, "drives")) {
    if (number_at(each.as_object(), "drive") == drive) path = text_at(each.as_object(), "path");
  }
  const std::string unknown = text_at(status, "why_unknown");
  const std::string shortfall =
      unknown.empty()
          ? spoken_count(number_at(status, "objects_below_full_redundancy"), "object") + " below full redundancy"
          : "Objects below full redundancy: unknown, " + unknown;
  std::string text = fmt::format("Drive {} is {} now. {}; repair fills it (firn status).\n", drive, path, shortfall);
  if (const auto unreadable = unreadable_summary(status); !unreadable.empty()) text += "Objects: " + unreadable + ".\n";
  if (moved) text += "Name this directory in place of the old one when firnd is started next.\n";
  return text;
}

}  // namespace firn::cli
