// firn prepare: the step before a pool of nodes is restarted or shrunk.
#include "commands/prepare.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "command.h"
#include "commands/await_data.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using NodeNumbers = std::vector<std::uint64_t>;

constexpr std::chrono::seconds kPreparePause{1};

constexpr Option kPrepareOptions[]{
    {.name = "--pool",
     .kind = Option::Kind::text,
     .placeholder = "PATTERN",
     .help = "The pool's nodes, as a shell pattern for the addresses that 'firn status' shows.",
     .required = true},
    {.name = "--members",
     .kind = Option::Kind::texts,
     .placeholder = "PATTERN",
     .help = "Those that stay. The others are drained and retired.",
     .required = true},
    {.name = "--patience",
     .kind = Option::Kind::number,
     .placeholder = "SECONDS",
     .help = "How long to wait until a node may stop or retire. Default: 60.",
     .min = 1,
     .max = UINT32_MAX},
    {.name = "--force", .help = "Do not check that the pool's last node may stop."},
    {.name = kStallTimeout.name,
     .kind = Option::Kind::number,
     .placeholder = "SECONDS",
     .help = "Exit with 1 if a drain makes no progress for this long. Default: as for drain-node.",
     .min = 1,
     .max = UINT32_MAX}};

struct PoolPlan {
  NodeNumbers staying, surplus;  // In ascending order.
};

PoolPlan plan_pool(const boost::json::object& status, const Arguments& arguments) {
  PoolPlan plan;
  for (const auto& each : array_at(status, "nodes")) {
    const std::string address = text_at(each.as_object(), "address");
    const auto matches = [&](const std::string& pattern) { return fnmatch(pattern.c_str(), address.c_str(), 0) == 0; };
    if (!matches(arguments.text("--pool"))) continue;
    const bool stays = std::ranges::any_of(arguments.list("--members"), matches);
    (stays ? plan.staying : plan.surplus).push_back(number_in(each.as_object(), "node"));
  }
  return plan;
}

bool is_draining(const boost::json::object& status, std::uint64_t node) {
  const DataState state = judge({DataGoal::Kind::drained_node, node}, status);
  return state.phase != DataState::Phase::cancelled;
}

class Preparation {
 public:
  /// `fallback` is the address of a node that stays, for the case that `server` is retired.
  Preparation(const AdminClient& server, std::string fallback, const Arguments& arguments)
      : server_(server), fallback_(std::move(fallback)), arguments_(arguments) {}

  Result<> await_may_stop(std::uint64_t node, bool adds_nodes = false) const {
    return repeat([&] { return check_may_stop(node, adds_nodes); });
  }

  /// If the cluster rejects one drain, those that this call began are cancelled.
  Result<> drain(const NodeNumbers& nodes, const boost::json::object& before) const {
    for (const std::uint64_t node : nodes) {
      const auto begun = server_.call("POST", fmt::format("nodes/{}/drain", node), {});
      if (begun) continue;
      for (const std::uint64_t other : nodes) {
        if (!is_draining(before, other))
          (void)server_.call("POST", fmt::format("nodes/{}/drain", other), {{"undo", "1"}});
      }
      return client_error(begun.error().code, fmt::format("cannot drain node {}: {}", node, begun.error().message));
    }
    for (const std::uint64_t node : nodes) {
      TRY_LET(auto status, server_.call("POST", fmt::format("nodes/{}/drain", node), {}));
      TRY(await_data(server_, arguments_, {DataGoal::Kind::drained_node, node}, std::move(status)));
    }
    return Unit{};
  }

  /// A retired node exits, and a request may have gone through it. So only the status tells whether it worked.
  Result<> retire(std::uint64_t node) const {
    return repeat([&]() -> Result<> {
      TRY_LET(const auto status, ask("GET", "status"));
      if (find_row(status, "nodes", "node", node).empty()) return Unit{};
      TRY(await_may_stop(node));
      TRY(ask("POST", fmt::format("nodes/{}/retire", node)));
      return Unit{};
    });
  }

 private:
  Result<boost::json::object> ask(const std::string& method, const std::string& path,
                                  const AdminClient::Parameters& parameters = {}) const {
    auto response = server_.call(method, path, parameters);
    return response.code() == Errc::drive_unreachable ? server_.at(fallback_).call(method, path, parameters) : response;
  }

  Result<> check_may_stop(std::uint64_t node, bool adds_nodes) const {
    const auto deny = [node](const std::string& why) -> Result<> {
      return client_error(Errc::io_error, fmt::format("node {} cannot stop now: {}", node, why));
    };
    const auto verdict = ask("GET", fmt::format("nodes/{}/may-stop", node), {{"adds-nodes", adds_nodes ? "1" : "0"}});
    if (verdict) return flag_in(*verdict, "may_stop") ? Result<>() : deny(text_at(*verdict, "why"));
    if (verdict.code() != Errc::invalid_request) return verdict.error();
    // Release 0.3.0 does not have that route, so all other nodes must be healthy.
    TRY_LET(const auto status, ask("GET", "status"));
    const auto own = find_row(status, "nodes", "node", node);
    if (text_at(own, "state") == "lost") return Unit{};
    for (const auto& each : array_at(status, "nodes")) {
      if (text_at(each.as_object(), "state") != "lost") continue;
      return deny(fmt::format("node {} is unreachable", number_in(each.as_object(), "node")));
    }
    if (const std::string why = text_at(status, "why_unknown"); !why.empty()) return deny(why);
    return number_in(status, "objects_below_full_redundancy") > 0 ? deny("some objects are degraded") : Result<>();
  }

  template <class Attempt>
  Result<> repeat(Attempt attempt) const {
    const std::uint64_t seconds = arguments_.number("--patience");
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(seconds == 0 ? 60 : seconds);
    for (;; std::this_thread::sleep_for(kPreparePause)) {
      Result<> done = attempt();
      if (done || done.code() == Errc::access_denied || std::chrono::steady_clock::now() >= deadline) return done;
    }
  }

  const AdminClient& server_;
  const std::string fallback_;
  const Arguments& arguments_;
};

Result<> prepare_pool(const AdminClient& server, const Arguments& arguments, const boost::json::object& status,
                      const PoolPlan& plan) {
  const Preparation preparation(server, text_at(find_row(status, "nodes", "node", plan.staying.front()), "address"),
                                arguments);
  if (!plan.surplus.empty()) TRY(check_room_without(status, plan.surplus));
  TRY(preparation.drain(plan.surplus, status));
  // A StatefulSet restarts its last pod first. From then on, the pods hold the rollout themselves.
  if (!arguments.flag("--force")) {
    const bool adds_nodes = arguments.list("--members").size() > plan.staying.size();
    if (const Result<> may = preparation.await_may_stop(plan.staying.back(), adds_nodes); !may) {
      return followed_by(
          may.error(),
          "If this change repairs a pod that is down, apply it with helm's --no-hooks, and then delete that pod.");
    }
  }
  // Last, because it cannot be undone.
  for (auto node = plan.surplus.rbegin(); node != plan.surplus.rend(); ++node) {
    if (const Result<> retired = preparation.retire(*node); !retired) {
      return followed_by(retired.error(), "Some nodes may be retired already. Repeat the command to finish.");
    }
  }
  return Unit{};
}

/// Returns the addresses of retired nodes that may now join again.
Result<boost::json::array> declare_pool(const AdminClient& server, const Arguments& arguments) {
  AdminClient::Parameters parameters{{"pool", arguments.text("--pool")}};
  for (const std::string& member : arguments.list("--members")) parameters.emplace_back("member", member);
  const auto declared = server.call("POST", "pools", std::move(parameters));
  if (declared.code() == Errc::invalid_request) return boost::json::array();  // Release 0.3.0 lacks the route.
  if (!declared) return declared.error();
  return array_at(*declared, "returning");
}

Result<boost::json::object> request_prepare(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  TRY_LET(const auto status, server.call("GET", "status", {}));
  if (!status.contains("nodes")) return usage("this is a standalone server");
  const PoolPlan plan = plan_pool(status, arguments);
  if (plan.staying.empty() && !plan.surplus.empty()) {
    return usage("--members matches none of the pool's nodes. To remove a whole pool, use drain-node and retire-node");
  }
  TRY_LET(boost::json::array returning, declare_pool(server, arguments));
  if (!plan.staying.empty()) TRY(prepare_pool(server, arguments, status, plan));
  boost::json::array draining;
  for (const std::uint64_t node : plan.staying) {
    if (is_draining(status, node)) draining.emplace_back(node);
  }
  return boost::json::object{{"members", boost::json::array(plan.staying.begin(), plan.staying.end())},
                             {"retired", boost::json::array(plan.surplus.begin(), plan.surplus.end())},
                             {"draining", std::move(draining)},
                             {"returning", std::move(returning)}};
}

Report render_prepare(const boost::json::object& result, const Arguments&) {
  std::string text;
  for (const auto& node : array_at(result, "retired")) {
    text += fmt::format("Node {} was drained and retired.\n", node.to_number<std::uint64_t>());
  }
  for (const auto& node : array_at(result, "draining")) {
    text += fmt::format("Node {0} stays, but receives no data. To change that, run: firn drain-node {0} --undo\n",
                        node.to_number<std::uint64_t>());
  }
  for (const auto& address : array_at(result, "returning")) {
    text += fmt::format("{} may join again, as a new node.\n", printable(address.as_string()));
  }
  const boost::json::array members = array_at(result, "members");
  if (members.empty()) return {text + "No node of the cluster matches --pool.\n"};
  return {text + fmt::format("The pool can be restarted, beginning with its last node. Its nodes: {}.\n",
                             format_numbers(members))};
}

}  // namespace

Result<> check_room_without(const boost::json::object& status, const std::vector<std::uint64_t>& nodes) {
  std::uint64_t live_bytes = 0, capacity_bytes = 0;
  for (const auto& each : array_at(status, "drives")) {
    const boost::json::object& drive = each.as_object();
    live_bytes += number_in(drive, "live_bytes");
    const bool takes_shards = !flag_in(drive, "leaving") && !flag_in(drive, "for_metadata");
    const bool stays = takes_shards && std::ranges::count(nodes, number_in(drive, "node")) == 0;
    if (stays) capacity_bytes += number_in(drive, "capacity_bytes");
  }
  if (live_bytes <= capacity_bytes / 10 * 9) return Unit{};
  return client_error(Errc::invalid_request,
                      fmt::format("the remaining drives would be more than 90 % full: they have {} for {} of shards",
                                  format_bytes(capacity_bytes), format_bytes(live_bytes)));
}

extern const Command kPrepare{
    .name = "prepare",
    .summary = "Remove a pool's surplus nodes, and check that its restart may begin.",
    .options = kPrepareOptions,
    .request = request_prepare,
    .render = render_prepare,
    .details =
        "The Helm chart runs this before each upgrade and rollback. If it is interrupted, the drains continue, and the "
        "same command finishes the work."};

}  // namespace firn::cli
