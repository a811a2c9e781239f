#include <fmt/format.h>

#include "access.h"
#include "command.h"
#include "firn/node/offline/force_membership.h"
#include "json_fields.h"
#include "progress.h"

namespace firn::cli {
namespace {

constexpr Option kForceMembershipOptions[]{
    {.name = "--accept-loss", .help = "Apply the change. Acknowledged writes that never reached this node are lost."}};

Result<boost::json::object> request_force_membership(const Arguments& arguments, const Environment& environment) {
  const auto settings = offline_config(access_flags(arguments), environment);
  if (!settings) return settings.error();
  const bool force = arguments.flag("--accept-loss");
  const Progress progress(
      detect_terminal(arguments, environment), "Reading the metadata",
      force ? "The change has stopped. Repeat the command before you start firnd." : "Nothing was changed.");
  const auto found = server::force_membership(settings->drives, force);
  if (!found) return found.error();
  boost::json::array groups, renamed;
  for (const auto& group : found->groups) {
    boost::json::array voters;
    for (const auto voter : group.voters) voters.emplace_back(voter.value);
    groups.push_back(boost::json::object{
        {"voters_before", std::move(voters)}, {"known_committed", group.committed}, {"last_entry", group.last}});
  }
  for (const auto& bucket : found->renamed) {
    renamed.push_back(boost::json::object{{"bucket", bucket.before}, {"now", bucket.now}});
  }
  return boost::json::object{{"node", found->node.value},
                             {"metadata_groups", std::move(groups)},
                             {"renamed", std::move(renamed)},
                             {"forced", force}};
}

std::string log_positions(const boost::json::object& result) {
  const auto groups = array_at(result, "metadata_groups");
  std::string text;
  for (std::size_t index = 0; index < groups.size(); ++index) {
    const auto& group = groups[index].as_object();
    text +=
        fmt::format("Node {}{}: last log entry {}, committed up to {}, voters {}.\n", number_in(result, "node"),
                    groups.size() > 1 ? fmt::format(", metadata group {}", index) : "", number_in(group, "last_entry"),
                    number_in(group, "known_committed"), format_numbers(array_at(group, "voters_before")));
  }
  return text;
}

Report render_force_membership(const boost::json::object& result, const Arguments&) {
  std::string text = log_positions(result);
  if (!flag_in(result, "forced")) {
    return {
        text +
        "DRY RUN: nothing was changed. Run this on every surviving node and choose the highest last log entry.\n"
        "Repeat the command on that node with --accept-loss. Acknowledged writes that never reached it are lost.\n"};
  }
  for (const auto& bucket : array_at(result, "renamed")) {
    text += fmt::format("Bucket {} had been deleted and recreated. The deleted bucket is back under the name {}.\n",
                        text_at(bucket.as_object(), "bucket"), text_at(bucket.as_object(), "now"));
  }
  return {
      text +
      fmt::format("NODE {0} IS NOW THE ONLY VOTER. Acknowledged writes that never reached it are lost.\n"
                  "Before you start any other node, move DRIVE/meta aside on each of its drives. It then copies the\n"
                  "metadata from node {0}. A node with stale metadata cannot join, and logs the reason.\n",
                  number_in(result, "node"))};
}

}  // namespace

extern const Command kForceMembership{
    .name = "metadata force-membership",
    .summary = "Offline, last resort: make one node the only voter after quorum loss.",
    .options = kForceMembershipOptions,
    .request = request_force_membership,
    .render = render_force_membership,
    .details =
        "Use this only if a majority of the voters is permanently lost. Stop firnd first, and specify all drives "
        "of the node with --drives, --data or --config. Without --accept-loss, this is a dry run."};

}  // namespace firn::cli
