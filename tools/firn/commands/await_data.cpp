#include "commands/await_data.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "commands/status.h"
#include "json_fields.h"
#include "progress.h"
#include "text.h"

namespace firn::cli {
namespace {

using namespace std::chrono_literals;
using boost::json::object;
using PollClock = std::chrono::steady_clock;
using GoalKind = DataGoal::Kind;
using Phase = DataState::Phase;

constexpr auto kDataPollMin = 100ms;
/// A status counts the repair queue, which is not free.
constexpr auto kDataPollMax = 2000ms;
constexpr auto kStallDefault = 300s;

std::string subject_of_goal(const DataGoal& goal) {
  return fmt::format("{} {}", goal.kind == GoalKind::drained_node ? "node" : "drive", goal.number);
}

std::string work_of(const DataGoal& goal) {
  if (goal.kind == GoalKind::balanced) return "rebalance";
  return (goal.kind == GoalKind::rebuilt ? "rebuild of " : "drain of ") + subject_of_goal(goal);
}

std::string drives_out(const object& status) {
  boost::json::array out;
  for (const auto& drive : array_at(status, "drives")) {
    if (text_at(drive.as_object(), "state") != "in") out.emplace_back(number_in(drive.as_object(), "drive"));
  }
  return format_numbers(out);
}

DataState judge_repair(const object& status, std::uint64_t left) {
  if (const std::string why = text_at(status, "why_unknown"); !why.empty()) return {Phase::repairing, 0, why};
  const object repair = object_at(status, "repair");
  if (left == 0) return {Phase::reached};
  const std::string owed = format_count(number_in(repair, "extents_owed"), "extent") + " with missing shards";
  if (text_at(repair, "state") == "stuck") {
    return {Phase::impossible, left, owed + " cannot be rebuilt; run 'firn verify' to list the objects"};
  }
  return {Phase::repairing, left, owed + " (repair: " + text_at(repair, "state") + ")"};
}

DataState judge_drain(const DataGoal& goal, const object& status) {
  std::uint64_t slots = 0;
  bool is_present = false;
  for (const auto& each : array_at(status, "drives")) {
    const object& drive = each.as_object();
    if (number_in(drive, goal.kind == GoalKind::drained_node ? "node" : "drive") != goal.number) continue;
    if (!flag_in(drive, "leaving")) return {Phase::cancelled, 0, "it was cancelled with --undo"};
    is_present = true;
    slots += number_in(drive, "places");
  }
  if (!is_present) return {Phase::reached};  // It has been retired.
  if (slots > 0) return {Phase::moving, slots, format_count(slots, "shard slot") + " left to move"};
  return judge_repair(status, number_in(object_at(status, "repair"), "extents_owed"));
}

/// Asks one node until it fails, and then the next.
class StatusSource {
 public:
  StatusSource(const AdminClient& server, const object& first)
      : cluster_(text_at(first, "cluster")), nodes_{server}, outage_(server) {
    for (const auto& each : array_at(first, "nodes")) {
      const object& node = each.as_object();
      if (text_at(node, "state") == "reached") nodes_.push_back(server.at(text_at(node, "address")));
    }
  }

  /// Empty during an outage.
  Result<object> poll() {
    auto status = nodes_[current_].call("GET", "status", {});
    // An address of the cluster's own network may lead elsewhere from here.
    if (current_ != 0 &&
        (status.code() == Errc::access_denied || (status && text_at(*status, "cluster") != cluster_))) {
      status = client_error(Errc::io_error, nodes_[current_].url() + " is not a node of this cluster");
    }
    if (outage_.gives_up(status) || status) return status;
    current_ = (current_ + 1) % nodes_.size();
    return object();
  }

 private:
  const std::string cluster_;
  std::vector<AdminClient> nodes_;
  std::size_t current_ = 0;
  Outage outage_;
};

/// One slot can take hours, so bytes that are being copied count as progress too.
bool is_copying(const object& status, Phase phase) {
  const object growth = object_at(status, "growth");
  return number_in(growth, "repair_bytes_per_second") > 0 ||
         (phase == Phase::moving && number_in(growth, "bytes_per_second") > 0);
}

std::chrono::seconds stall_limit(const Arguments& arguments, const object& status) {
  if (const auto given = arguments.number("--stall-timeout"); given != 0) return std::chrono::seconds(given);
  if (drives_out(status).empty()) return kStallDefault;
  return kStallDefault + std::chrono::seconds(number_in(object_at(status, "growth"), "gives_up_after_seconds"));
}

Error stalled(const DataGoal& goal, const DataState& state, const object& status, std::chrono::seconds limit) {
  std::string text = fmt::format("the {} has made no progress for {}: {}", work_of(goal),
                                 format_duration(static_cast<std::uint64_t>(limit.count())), state.reason);
  if (const std::string out = drives_out(status); !out.empty()) text += ". Drives that are out: " + out;
  if (state.phase == Phase::moving) text += ". Rebalance: " + rebalance_summary(status);
  return client_error(Errc::io_error, text + ". It is not cancelled; run 'firn status' to follow it.");
}

Activity activity_of_goal(const DataGoal& goal, const DataState& state, std::uint64_t total, const object& status) {
  const std::string out = drives_out(status);
  const std::string waits = out.empty() ? "" : "drives out: " + out;
  if (state.phase != Phase::moving) {
    // The server counts only the head of a long queue.
    const bool is_counted = !flag_in(object_at(status, "repair"), "more_are_owed");
    if (!is_counted) return {.title = "Repairing", .detail = fmt::format("more than {} left", state.left)};
    return {"Repairing", total - state.left, total, goal.kind == GoalKind::rebuilt ? "shards" : "extents", waits};
  }
  const object growth = object_at(status, "growth");
  const std::string pace = fmt::format("{}/s, {} left", format_bytes(number_in(growth, "bytes_per_second")),
                                       format_duration(number_in(growth, "seconds_left")));
  return {goal.kind == GoalKind::balanced ? "Rebalancing" : "Draining",
          total - state.left,
          total,
          "slots",
          growth.contains("seconds_left") ? pace : waits,
          false};
}

}  // namespace

DataState judge(const DataGoal& goal, const object& status) {
  if (goal.kind == GoalKind::drained_drive || goal.kind == GoalKind::drained_node) return judge_drain(goal, status);
  const object drive = find_row(status, "drives", "drive", goal.number);
  if (drive.empty()) return {Phase::cancelled, 0, subject_of_goal(goal) + " was retired"};
  const Phase phase = goal.kind == GoalKind::balanced ? Phase::moving : Phase::repairing;
  if (text_at(drive, "state") != "in") return {phase, 0, subject_of_goal(goal) + " is not in"};
  if (goal.kind == GoalKind::rebuilt) {
    const bool more = flag_in(object_at(status, "repair"), "more_are_owed");
    return judge_repair(status, std::max<std::uint64_t>(number_in(drive, "missing_shards"), more ? 1 : 0));
  }
  const object growth = object_at(status, "growth");
  const std::uint64_t slots = number_in(growth, "moving") + number_in(growth, "waiting");
  if (slots > 0) return {phase, slots, format_count(slots, "shard slot") + " left to move"};
  // No move is planned while a drive is out.
  if (!drives_out(status).empty()) return {phase, 0, "no move starts while a drive is out"};
  return {Phase::reached};
}

Result<object> await_data(const AdminClient& server, const Arguments& arguments, const DataGoal& goal, object status) {
  Progress progress(
      server.terminal(), "Waiting for the " + work_of(goal),
      fmt::format("The {} continues on the server. To follow it, run: firn status --watch", work_of(goal)));
  StatusSource source(server, status);
  const std::uint64_t first_version = number_in(status, "map_version");
  DataState before = judge(goal, status);
  std::uint64_t total = before.left;
  auto advanced = PollClock::now();
  for (auto pause = kDataPollMin;; pause = std::min(pause * 3 / 2, kDataPollMax)) {
    std::this_thread::sleep_for(pause);
    auto next = source.poll();
    if (!next) return followed_by(next.error(), "The " + work_of(goal) + " continues if the cluster is running.");
    // Another node may not have the newest map yet.
    const bool is_fresh = !next->empty() && number_in(*next, "map_version") >= number_in(status, "map_version");
    const bool has_repaired = is_fresh && number_in(object_at(*next, "repair"), "extents_repaired") >
                                              number_in(object_at(status, "repair"), "extents_repaired");
    if (is_fresh) status = *std::move(next);
    const DataState state = judge(goal, status);
    // The parts of a status are read one after another, so only two in a row are conclusive.
    if (is_fresh && state.phase == before.phase) {
      if (state.phase == Phase::reached) return status;
      const bool is_cancelled = state.phase == Phase::cancelled && number_in(status, "map_version") > first_version;
      if (is_cancelled || state.phase == Phase::impossible) {
        return client_error(Errc::io_error, fmt::format("the {} did not finish: {}", work_of(goal), state.reason));
      }
    }
    total = state.phase == before.phase ? std::max(total, state.left) : state.left;
    const bool has_shrunk = state.phase != before.phase || state.left < before.left;
    if (has_shrunk || has_repaired || (is_fresh && is_copying(status, state.phase))) advanced = PollClock::now();
    if (const auto limit = stall_limit(arguments, status); PollClock::now() - advanced > limit) {
      return stalled(goal, state, status, limit);
    }
    if (state.phase == Phase::reached) pause = kDataPollMin;
    if (is_fresh && state.phase != Phase::reached) progress.update(activity_of_goal(goal, state, total, status));
    before = state;
  }
}

}  // namespace firn::cli
