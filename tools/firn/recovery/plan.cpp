#include "recovery/plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "firn/base/buffer.h"
#include "firn/base/digest.h"
#include "firn/base/time_formats.h"

namespace firn::cli {
namespace {

using PlanKind = RecoveryPlan::Kind;

constexpr std::string_view kHeldBackup =
    "Objects that were overwritten or deleted since then return, because the drives have kept their data.\n"
    "That data is not repaired, so some may be unreadable if several drives were replaced in between.";
constexpr std::string_view kReleasedBackup =
    "DESTROYS the objects that were overwritten since then: the new version is lost, and the old one is unreadable.\n"
    "Deleted objects return unreadable too. The drives keep the data of only the newest scheduled backup.";

bool can_vote(const SurveyedNode& node) { return node.log_entries() > 0 && !node.has_failed; }

const SurveyedNode* find_most_advanced(const Survey& survey) {
  const auto rank = [](const SurveyedNode& node) {
    return std::tuple(can_vote(node), node.history, node.log_entries(), ~node.number);
  };
  const SurveyedNode& best = *std::ranges::max_element(survey, {}, rank);
  return can_vote(best) ? &best : nullptr;
}

bool has_voter_majorities(const Survey& survey, const SurveyedNode& best) {
  const auto is_up = [&](std::uint64_t voter) {
    const auto node = std::ranges::find(survey, voter, &SurveyedNode::number);
    return node != survey.end() && can_vote(*node) && node->history == best.history;
  };
  return std::ranges::all_of(best.groups, [&](const SurveyedNode::Group& group) {
    return 2 * std::ranges::count_if(group.voters, is_up) > std::ssize(group.voters);
  });
}

template <class Matches>
std::string numbers_of(const Survey& survey, Matches matches) {
  std::set<std::uint64_t> numbers;
  for (const SurveyedNode& node : survey) {
    if (matches(node)) numbers.insert(node.number);
  }
  return numbers.empty() ? "" : fmt::format("node{} {}", numbers.size() > 1 ? "s" : "", fmt::join(numbers, ", "));
}

std::string warn_of_silent_nodes(const Survey& survey) {
  const std::string silent = numbers_of(survey, [](const SurveyedNode& node) { return !node.responds(); });
  if (silent.empty() || survey.size() == 1) return "";
  return fmt::format(
      "\nFirst try to bring back {}, which may have newer metadata. If enough voters return, the cluster recovers\n"
      "by itself and loses nothing. Otherwise make sure that such a node is stopped: nodes that are only cut off may\n"
      "still acknowledge writes, and those are lost too.",
      silent);
}

std::string warn_of_empty_nodes(const Survey& survey) {
  const std::string empty =
      numbers_of(survey, [](const auto& node) { return node.responds() && node.log_entries() == 0; });
  if (empty.empty()) return "";
  return fmt::format("\nIf the real drives of {} are only unmounted, mount them and restart firnd instead.", empty);
}

std::string describe_force(std::uint64_t node, const Survey& survey, const SurveyedBackup& backup) {
  return fmt::format(
      "Plan: make node {0} the only voter, and let the other nodes copy its metadata.\n"
      "LOSES every acknowledged change that has not reached node {0}. If more drives are gone for good than the "
      "erasure\n"
      "coding tolerates, their objects are LOST too. Keep every disk that still works.\n{1}{2}",
      node,
      backup.name.empty()
          ? "No scheduled backup could be read here. If this node was down for long, compare one with --backup."
          : "The newest backup has no later changes.",
      warn_of_empty_nodes(survey) + warn_of_silent_nodes(survey));
}

std::string describe_restore(const Survey& survey, const SurveyedBackup& backup) {
  std::string text = fmt::format(
      "Plan: restore {} on {}{}.\n"
      "LOSES every change since {}: objects, table commits, users, and revocations.\n{}\n"
      "If a master key or the cluster key has changed since then, firnd needs the previous one too.",
      backup.name, survey.front().name(), survey.size() > 1 ? ", and let the other nodes copy it" : "",
      readable_utc(backup.time_ms), backup.is_held ? kHeldBackup : kReleasedBackup);
  if (survey.size() > 1 && !backup.erasure.empty()) {
    text += fmt::format("\nNew objects are written as {}, the erasure coding at that time.", backup.erasure);
  }
  if (find_led_node(survey) != nullptr) return text + "\nTHE STORE IS SERVING, and needs no recovery.";
  if (const SurveyedNode* const best = find_most_advanced(survey)) {
    text += best->log_entries() < backup.log_entries
                ? "\nThe backup is newer than the metadata of every node that responds."
                : fmt::format("\nThe metadata of {} is as new or newer. Without --backup, it is used.", best->name());
  }
  return text + warn_of_empty_nodes(survey) + warn_of_silent_nodes(survey);
}

}  // namespace

const SurveyedNode* find_led_node(const Survey& survey) {
  const auto rank = [](const SurveyedNode& node) { return std::tuple(node.has_leader, node.history, node.is_ready); };
  const SurveyedNode& best = *std::ranges::max_element(survey, {}, rank);
  return best.has_leader ? &best : nullptr;
}

bool is_stale(const SurveyedNode& node, const SurveyedNode& led) {
  // The history is that of group 0. A joining node may receive another group first, and vote there already.
  const bool has_history = !node.groups.empty() && node.groups.front().last_entry > 0;
  return has_history && node.history < led.history && !node.has_leader;
}

RecoveryPlan choose_plan(const Survey& survey, bool names_backup, const SurveyedBackup& newest) {
  if (std::ranges::any_of(survey, &SurveyedNode::is_opening)) return {PlanKind::wait};
  if (names_backup) return {PlanKind::restore, survey.front().number};
  if (const SurveyedNode* const led = find_led_node(survey)) {
    const bool has_stale = std::ranges::any_of(survey, [led](const auto& node) { return is_stale(node, *led); });
    return {has_stale ? PlanKind::rejoin : PlanKind::none, led->number};
  }
  const SurveyedNode* const best = find_most_advanced(survey);
  if (best == nullptr) return {PlanKind::restore, survey.front().number};
  if (has_voter_majorities(survey, *best)) return {PlanKind::wait, best->number};
  if (newest.log_entries > best->log_entries()) return {PlanKind::restore, survey.front().number};
  return {PlanKind::force, best->number};
}

RecoveryPlan choose_undo(const Survey& survey) {
  const SurveyedNode* chosen = nullptr;
  for (const SurveyedNode& node : survey) {
    if (node.can_undo && (chosen == nullptr || node.history > chosen->history)) chosen = &node;
  }
  return chosen == nullptr ? RecoveryPlan() : RecoveryPlan{PlanKind::undo, chosen->number};
}

std::string plan_id(const RecoveryPlan& plan, const Survey& survey, const std::string& backup) {
  // A rejoin loses only the stale metadata, so its id stays while other nodes start and catch up.
  const SurveyedNode* const led = plan.kind == PlanKind::rejoin ? find_led_node(survey) : nullptr;
  const std::uint64_t source = led == nullptr ? plan.node : led->history;
  std::set<std::string> facts{fmt::format("plan {} {} {}", static_cast<int>(plan.kind), source, backup)};
  for (const SurveyedNode& node : survey) {
    if (led != nullptr && !is_stale(node, *led)) continue;
    const std::uint64_t entries = plan.kind == PlanKind::force ? node.log_entries() : 0;
    if (node.responds()) facts.insert(fmt::format("node {} {} {}", node.number, node.history, entries));
  }
  constexpr std::size_t kDigits = 8;
  return to_hex(sha256(as_bytes(fmt::format("{}", fmt::join(facts, "\n"))))).substr(0, kDigits);
}

std::string describe(const RecoveryPlan& plan, const Survey& survey, const SurveyedBackup& backup) {
  switch (plan.kind) {
    case PlanKind::none:
      return "The metadata has a leader, so there is nothing to recover. To go back in time, name a backup with "
             "--backup.";
    case PlanKind::wait:
      return "Wait, and run this command again. Enough nodes have metadata, or some are still opening it. If this "
             "lasts,\n"
             "check that the nodes reach each other: their logs have the reason.";
    case PlanKind::force:
      return describe_force(plan.node, survey, backup);
    case PlanKind::restore:
      return describe_restore(survey, backup);
    case PlanKind::undo:
      return fmt::format(
          "Plan: return to the metadata that {} had before the restore.\n"
          "LOSES every change since the restore began: objects, table commits, users, and revocations.",
          std::ranges::find(survey, plan.node, &SurveyedNode::number)->name());
    case PlanKind::rejoin:
      return fmt::format(
          "Plan: set the stale metadata of {} aside, and copy it from the leader.\n"
          "LOSES for good every acknowledged change that only the stale metadata has. The served data does not change.",
          numbers_of(survey, [&](const SurveyedNode& node) { return is_stale(node, *find_led_node(survey)); }));
  }
  return {};
}

}  // namespace firn::cli
