#include <fmt/format.h>

#include "access.h"
#include "command.h"
#include "firn/node/offline/become_cluster.h"
#include "json_fields.h"
#include "progress.h"
#include "text.h"

namespace firn::cli {
namespace {

using enum Option::Kind;

constexpr Option kBecomeClusterOptions[]{
    {"--nodes", texts, "URL", "The nodes of the new cluster, as they will be given to firnd. [FIRN_NODES]"},
    {.name = "--node-id",
     .kind = number,
     .placeholder = "NUMBER",
     .help = "This server's position in --nodes, starting at 1. [FIRN_NODE_ID]",
     .max = UINT32_MAX},
    {.name = "--metadata-groups",
     .kind = number,
     .placeholder = "COUNT",
     .help = "The number of metadata groups, as it will be given to firnd. [FIRN_METADATA_GROUPS]",
     .max = UINT16_MAX},
    {.name = "--undo", .help = "Revert to a standalone server. Possible only until the node has started."},
};

Result<boost::json::object> request_become_cluster(const Arguments& arguments, const Environment& environment) {
  AccessFlags flags = access_flags(arguments);
  flags.nodes = arguments.list("--nodes");
  flags.node_id = static_cast<std::uint32_t>(arguments.number("--node-id"));
  flags.metadata_groups = static_cast<std::uint16_t>(arguments.number("--metadata-groups"));
  auto settings = offline_config(flags, environment);
  if (!settings) return settings.error();
  const Progress progress(detect_terminal(arguments, environment), "Converting the metadata",
                          "The conversion has stopped. Repeat the command before you start firnd.");
  if (arguments.flag("--undo")) {
    if (auto done = server::remain_single(settings->drives); !done) return std::move(done).error();
    return boost::json::object{{"undone", true}};
  }
  const auto converted = server::become_cluster(*std::move(settings));
  if (!converted) return converted.error();
  return boost::json::object{{"cluster", to_string(converted->cluster)},
                             {"node", converted->node.value},
                             {"nodes", converted->nodes},
                             {"drives", converted->drives},
                             {"undone", false}};
}

Report render_become_cluster(const boost::json::object& result, const Arguments&) {
  if (flag_in(result, "undone")) return {"Reverted to a standalone server. Start firnd with its previous settings.\n"};
  return {
      fmt::format("This server is now node {0} of {1} in cluster {2}, with {3}.\n"
                  "Start the other nodes with --nodes and empty drives, then start this one.\n"
                  "Uploads larger than 16 KiB fail with 503 until enough nodes have joined.\n"
                  "All objects are stored only on node {0} until the rebalance finishes (see 'firn status').\n"
                  "To revert before node {0} has started, repeat this command with --undo.\n",
                  number_in(result, "node"), number_in(result, "nodes"), text_at(result, "cluster"),
                  format_count(number_in(result, "drives"), "drive"))};
}

}  // namespace

extern const Command kBecomeCluster{
    .name = "metadata become-cluster",
    .summary = "Offline: convert a standalone server into a node of a new cluster.",
    .options = kBecomeClusterOptions,
    .request = request_become_cluster,
    .render = render_become_cluster,
    .details =
        "Stop firnd first, and specify all drives with --drives, --data or --config. The server keeps its data. "
        "The other nodes start with empty drives and join it."};

}  // namespace firn::cli
