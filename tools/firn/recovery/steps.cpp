#include "recovery/steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>
#include <utility>

#include "command.h"
#include "commands/tier.h"
#include "firn/base/try.h"
#include "job_run.h"
#include "json_fields.h"
#include "progress.h"
#include "recovery/plan.h"

namespace firn::cli {
namespace {

constexpr std::chrono::seconds kRecoveryPoll{1};
/// A restart is silent for a while, and a restore for as long as it takes. The command can be repeated after this.
constexpr std::chrono::minutes kRecoveryStepTimeout{10};
/// A node that has just come back needs this long until its drives count.
constexpr std::chrono::seconds kReconciliationGrace{15};
constexpr const char* kRepeatHint = "Repeat the command to continue.";

/// Returns what is still awaited; empty once the node of the plan serves and all responding nodes follow it.
Result<std::string> advance_nodes(const AdminClient& server, const std::string& plan, const Survey& survey) {
  for (const SurveyedNode& node : survey) {
    if (node.plan != plan) continue;
    if (node.state == "failed") {
      return client_error(Errc::io_error, fmt::format("the plan has failed on {}: {}", node.name(), node.failure));
    }
    if (node.state == "pending") return "Waiting for " + node.name() + " to restart";
  }
  const SurveyedNode* const led = find_led_node(survey);
  if (led == nullptr) return std::string("Waiting for a leader");
  const auto can_undo = [led](const SurveyedNode& node) { return node.can_undo && node.history == led->history; };
  const char* const undoable = std::ranges::any_of(survey, can_undo) ? "true" : "false";
  std::string awaited;
  for (const SurveyedNode& node : survey) {
    if (!node.responds() || (node.is_ready && node.history == led->history)) continue;
    awaited = "Waiting for " + node.name() + " to join";
    // A node that restarts meanwhile is asked again.
    if (!is_stale(node, *led)) continue;
    (void)client_of(server, node)
        .call("POST", "recovery", {{"plan", plan}, {"role", "rejoin"}, {"undoable", undoable}});
  }
  return awaited;
}

Result<> await_nodes(const AdminClient& server, const std::string& plan, const Survey& before, Progress& progress) {
  std::set<std::uint64_t> restarting;  // They have responded before, so their silence is a restart.
  std::string awaited;
  for (auto deadline = std::chrono::steady_clock::now();; std::this_thread::sleep_for(kRecoveryPoll)) {
    const auto survey = survey_nodes(server, before);
    if (survey.code() == Errc::access_denied) return survey.error();
    std::string now_awaited = "Waiting for " + server.url() + " to start";
    if (survey) {
      TRY_LET(now_awaited, advance_nodes(server, plan, *survey));
      for (const SurveyedNode& node : *survey) {
        if (node.responds()) restarting.insert(node.number);
        if (!node.responds() && restarting.contains(node.number))
          now_awaited = "Waiting for " + node.name() + " to restart. If its process has ended, start it";
      }
    }
    if (now_awaited.empty()) return {};
    if (std::exchange(awaited, now_awaited) != now_awaited) {
      deadline = std::chrono::steady_clock::now() + kRecoveryStepTimeout;
      progress.update({awaited});
      progress.log(awaited);
    }
    if (std::chrono::steady_clock::now() > deadline) {
      return client_error(Errc::io_error, awaited + ". This takes too long: read the node's log. " + kRepeatHint);
    }
  }
}

Result<boost::json::object> await_reconciliation(const AdminClient& server, Progress& progress) {
  progress.update({"Comparing the metadata with the drives"});
  progress.log("Comparing the metadata with the drives");
  Outage outage(server);
  for (auto checked = std::chrono::steady_clock::now();; std::this_thread::sleep_for(kRecoveryPoll)) {
    const auto status = server.call("GET", "status", {});
    if (outage.gives_up(status)) return followed_by(status.error(), kRepeatHint);
    const boost::json::object reconciliation = status ? object_at(*status, "reconciliation") : boost::json::object();
    const std::string state = text_at(reconciliation, "state");
    if (state.empty() || state == "checking") checked = std::chrono::steady_clock::now();
    if (state == "done" || std::chrono::steady_clock::now() > checked + kReconciliationGrace) return reconciliation;
  }
}

Result<> check_recovered(const AdminClient& server, const Survey& survey) {
  if (choose_plan(survey, false).kind != RecoveryPlan::Kind::none) {
    return client_error(Errc::invalid_request, "the recovery is not complete. Run `firn recover` without --finish");
  }
  TRY_LET(const auto status, server.call("GET", "status", {}));
  if (text_at(object_at(status, "reconciliation"), "state") != "done") {
    return client_error(Errc::invalid_request,
                        "the metadata is not reconciled with the drives yet. `firn status` shows what is missing");
  }
  for (const SurveyedNode& node : survey) {
    if (!node.is_ready) {
      return client_error(Errc::invalid_request,
                          node.name() + " does not serve. Start it, on empty drives if its own are lost, or retire it");
    }
  }
  if (flag_in(object_at(status, "reconciliation"), "packs_kept")) {
    return client_error(Errc::invalid_request,
                        "some packed objects are not recovered yet. `firn jobs` on the leader shows the reason under "
                        "pack-recovery");
  }
  return {};
}

}  // namespace

Result<boost::json::object> follow_recovery(const AdminClient& server, const std::string& plan, const Survey& before) {
  Progress progress(server.terminal(), "Recovering", kRepeatHint);
  TRY(await_nodes(server, plan, before, progress));
  TRY_LET(const boost::json::object reconciliation, await_reconciliation(server, progress));
  boost::json::object result{{"reconciliation", reconciliation}};
  if (text_at(reconciliation, "state") != "done") return result;
  progress.log("Verifying all objects. Clients can read and write meanwhile.");
  const auto observe = [&progress](const boost::json::object& now) { progress.update(activity_of("Verifying", now)); };
  auto verified = run_job(server, {.name = "verify"}, observe);
  if (verified.code() == Errc::conditional_request_conflict) {
    verified = run_job(server, {.name = "verify", .attach = true}, observe);
  }
  if (!verified) return followed_by(verified.error(), kRepeatHint);
  result["verify"] = *std::move(verified);
  TRY_LET(const auto status, server.call("GET", "status", {}));
  result["problems"] = array_at(status, "problems");
  return result;
}

Result<boost::json::object> finish_recovery(const AdminClient& server) {
  TRY_LET(const Survey survey, survey_nodes(server));
  if (std::ranges::all_of(survey, [](const SurveyedNode& node) { return node.plan.empty(); })) {
    return boost::json::object{{"finished", false}};
  }
  TRY(check_recovered(server, survey));
  // After a plan that failed, the pauses have another cause.
  const bool has_recovered = std::ranges::any_of(survey, &SurveyedNode::has_recovered);
  boost::json::array tiers;
  if (has_recovered) {
    TRY_LET(const auto listed, server.call("GET", "tiers", {}));
    for (const auto& tier : array_at(listed, "tiers")) {
      const std::string name = text_at(tier.as_object(), "name");
      TRY_LET(const auto recovered, recover_tier(server, "tiers/" + name));
      if (const std::string failure = text_at(recovered, "failure"); !failure.empty()) {
        return client_error(Errc::io_error, fmt::format("cannot recover the tier {}: {}", name, failure));
      }
      tiers.emplace_back(name);
    }
    TRY(server.call("POST", "deletion/resume", {}));
  }
  std::uint64_t removed = 0;
  bool cleans_tables = has_recovered;
  for (const SurveyedNode& node : survey) {
    if (node.plan.empty()) continue;
    const char* const tables = std::exchange(cleans_tables, false) ? "true" : "false";
    TRY_LET(const auto finished, client_of(server, node).call("DELETE", "recovery", {{"tables", tables}}));
    removed += number_in(finished, "metadata_files_removed");
  }
  return boost::json::object{{"finished", true}, {"tiers", std::move(tiers)}, {"metadata_files_removed", removed}};
}

}  // namespace firn::cli
