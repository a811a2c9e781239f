// firn drain-drive, drain-node, retire-drive and retire-node.
#include <fmt/format.h>

#include <chrono>
#include <thread>

#include "command.h"
#include "commands/await_data.h"
#include "commands/status.h"
#include "firn/base/try.h"
#include "request.h"

namespace firn::cli {
namespace {

/// The differences between the four commands.
struct Target {
  std::string_view argument;
  std::string_view resource;  ///< In the request path.
  std::string_view noun;
  std::string_view retire_command;
  DataGoal::Kind drained;
};
constexpr Target kDrive{"DRIVE", "drives", "Drive", "retire-drive", DataGoal::Kind::drained_drive};
constexpr Target kNode{"NODE", "nodes", "Node", "retire-node", DataGoal::Kind::drained_node};

constexpr Option number_of(const Target& target) {
  return {.name = target.argument,
          .kind = Option::Kind::number,
          .help = "The number shown by 'firn status'.",
          .required = true,
          .min = 1,
          .max = UINT16_MAX};
}
constexpr Option kUndo{.name = "--undo", .help = "Cancel the drain and accept new data again."};
constexpr Option kAcceptLoss{.name = "--accept-loss",
                             .help = "Retire even if objects are degraded. Shards with no other copy are lost."};

template <const Target& target>
constexpr Option kDrainOptions[]{number_of(target), kUndo, kWait, kStallTimeout};
template <const Target& target>
constexpr Option kRetireOptions[]{number_of(target), kAcceptLoss};

template <const Target& target>
Result<boost::json::object> request_drain(const Arguments& arguments, const Environment& environment) {
  const bool undo = arguments.flag("--undo"), waits = arguments.flag("--wait");
  if (undo && waits) return usage("--undo and --wait exclude each other");
  TRY_LET(const AdminClient server, connect(arguments, environment));
  AdminClient::Parameters parameters;
  if (undo) parameters.emplace_back("undo", "1");
  const auto number = arguments.number(target.argument);
  const auto path = fmt::format("{}/{}/drain", target.resource, number);
  Outage outage(server);
  auto status = server.call("POST", path, parameters);
  if (!waits) return status;
  // The request can be repeated, so an election need not end the wait before it has begun.
  while (status.code() == Errc::slow_down && !outage.gives_up(status)) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    status = server.call("POST", path, parameters);
  }
  if (!status) return status;
  return await_data(server, arguments, {target.drained, number}, *std::move(status));
}

template <const Target& target>
Report render_drain(const boost::json::object& status, const Arguments& arguments) {
  const auto number = arguments.number(target.argument);
  if (arguments.flag("--undo")) return {fmt::format("{} {} accepts new data again.\n", target.noun, number)};
  if (arguments.flag("--wait")) {
    return {fmt::format("{0} {1} is drained. To remove it, run: firn {2} {1}\n", target.noun, number,
                        target.retire_command)};
  }
  return {fmt::format("{} {} is draining and receives no new data. Run 'firn status' to follow it.\nRebalance: {}.\n",
                      target.noun, number, rebalance_summary(status))};
}

template <const Target& target>
Result<boost::json::object> request_retire(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  if (arguments.flag("--accept-loss")) parameters.emplace_back("accept-loss", "1");
  const auto path = fmt::format("{}/{}/retire", target.resource, arguments.number(target.argument));
  return call(arguments, environment, "POST", path, std::move(parameters));
}

template <const Target& target>
Report render_retire(const boost::json::object&, const Arguments& arguments) {
  return {fmt::format("{} {} was removed from the cluster. Its number will not be reused.\n", target.noun,
                      arguments.number(target.argument))};
}

}  // namespace

extern const Command kDrainDrive{.name = "drain-drive",
                                 .summary = "Move all data off a drive of a cluster.",
                                 .options = kDrainOptions<kDrive>,
                                 .request = request_drain<kDrive>,
                                 .render = render_drain<kDrive>};

extern const Command kRetireDrive{.name = "retire-drive",
                                  .summary = "Remove a drained drive from the cluster permanently.",
                                  .options = kRetireOptions<kDrive>,
                                  .request = request_retire<kDrive>,
                                  .render = render_retire<kDrive>};

extern const Command kDrainNode{.name = "drain-node",
                                .summary = "Move all data off a node.",
                                .options = kDrainOptions<kNode>,
                                .request = request_drain<kNode>,
                                .render = render_drain<kNode>};

extern const Command kRetireNode{.name = "retire-node",
                                 .summary = "Remove a drained node from the cluster permanently.",
                                 .options = kRetireOptions<kNode>,
                                 .request = request_retire<kNode>,
                                 .render = render_retire<kNode>,
                                 .details = "The node's firnd process exits."};

}  // namespace firn::cli
