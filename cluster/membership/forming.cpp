#include "firn/cluster/membership/forming.h"

#include <algorithm>
#include <numeric>

#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/config/config.h"
#include "firn/placement/placement.h"

namespace firn::server {
namespace {

constexpr NodeId kFirstNode{1};
using Answers = std::map<NodeId, Result<Hello>>;

std::string node_name(NodeId node) { return "node " + std::to_string(node.value); }

FormingStep wait_for(std::string why) { return {.kind = FormingStep::Kind::wait, .why = std::move(why)}; }

/// The single cluster id in the drives and the responses. Zero if there is none.
Result<Uuid> only_cluster(const Newcomer& self, const Answers& answers) {
  Uuid cluster = self.cluster;
  std::string whose = "these drives";
  for (const auto& [node, answer] : answers) {
    if (!answer || answer->cluster == Uuid{}) continue;
    if (cluster == Uuid{}) {
      cluster = answer->cluster;
      whose = node_name(node);
    } else if (answer->cluster != cluster) {
      return refusal(whose + " and " + node_name(node) + " belong to different clusters (" + to_string(cluster) +
                     " and " + to_string(answer->cluster) + ")");
    }
  }
  return cluster;
}

std::string why_silent(NodeId node, const Error& failure) {
  switch (failure.code) {
    case Errc::access_denied:
      return node_name(node) + " has a different cluster key";
    case Errc::unsupported_version:
      return node_name(node) + " runs an incompatible version (" + failure.detail + ")";
    default:
      return node_name(node) + " " + (failure.message.empty() ? "is not responding" : failure.message);
  }
}

/// Why the cluster can't begin yet, in words; empty when every other node is ready.
std::string not_ready(const Newcomer& self, const Answers& answers) {
  std::string why;
  const auto add = [&why](const std::string& reason) { why += (why.empty() ? "" : "; ") + reason; };
  for (NodeId node = kFirstNode; node.value <= self.nodes; ++node.value) {
    if (node == self.node) continue;
    const auto found = answers.find(node);
    if (found == answers.end()) {
      add(node_name(node) + " has not been contacted yet");
    } else if (!found->second) {
      add(why_silent(node, found->second.error()));
    } else if (found->second->list_hash != self.list_hash) {
      add(node_name(node) + " has a different --nodes list");
    } else if (found->second->metadata_groups != self.metadata_groups) {
      add(node_name(node) +
          " has a different number of metadata groups: " + std::to_string(found->second->metadata_groups));
    } else if (found->second->begun) {
      add(node_name(node) + " is already a cluster member and has not registered this node's drives yet");
    } else if (found->second->shape && self.shape && *found->second->shape != *self.shape) {
      add(node_name(node) + " is configured with erasure coding " + config::to_string(*found->second->shape));
    }
  }
  return why;
}

/// Whether members respond, but none has finished its start. Their maps may be outdated, so they name no drives.
bool members_are_starting(const Answers& answers) {
  const auto is_member = [](const auto& each) { return each.second && each.second->begun; };
  const auto has_started = [](const auto& each) { return each.second && each.second->state != NodeState::inactive; };
  return std::ranges::any_of(answers, is_member) && std::ranges::none_of(answers, has_started);
}

Result<> check_shape(erasure::Shape shape, std::size_t nodes) {
  if (domains_suffice(nodes, shape)) return {};
  const auto most = (shape.total() + nodes - 1) / nodes;
  return refusal("erasure coding " + config::to_string(shape) + " over " + std::to_string(nodes) + " nodes puts " +
                 std::to_string(most) + " shards on one node but tolerates the loss of only " +
                 std::to_string(shape.parity) + ": add nodes, or choose another coding with --erasure");
}

Result<FormingStep> begin(const Newcomer& self, const Answers& answers) {
  if (auto why = not_ready(self, answers); !why.empty()) return wait_for(std::move(why));
  const auto has_other_drives = [&self](const auto& peer) {
    return !peer.second->formatted.empty() && peer.second->formatted_for != self.cluster;
  };
  if (self.has_records || std::ranges::any_of(answers, has_other_drives)) {
    return wait_for(
        "the drives belong to a cluster, but no node has its metadata: run `firn recover`, or use empty "
        "directories");
  }
  if (self.waits_for_init && std::ranges::none_of(answers, [](const auto& peer) { return peer.second->founds; })) {
    return wait_for("no node has metadata: mount the cluster's drives, or run `firn init` to create a new cluster");
  }
  FormingStep step{.kind = FormingStep::Kind::begin, .cluster = self.cluster};
  step.shape = self.shape.value_or(self.initial_shape.value_or(kDefaultShape));
  for (const auto& [node, answer] : answers) {
    if (!self.shape && answer->shape) step.shape = *answer->shape;
  }
  if (auto fits = check_shape(step.shape, self.nodes); !fits) return std::move(fits).error();
  step.drive_counts.push_back(self.drive_count);
  for (const auto& [node, answer] : answers) step.drive_counts.push_back(answer->drive_count);
  const auto total = std::accumulate(step.drive_counts.begin(), step.drive_counts.end(), 0U);
  if (total > UINT16_MAX) return refusal("a cluster has at most 65535 drives");
  step.drives_total = static_cast<std::uint16_t>(total);
  if (self.drives_total != 0 && self.drives_total != step.drives_total) {
    return refusal("an interrupted first start counted " + std::to_string(self.drives_total) +
                   " drives, and now there are " + std::to_string(step.drives_total));
  }
  step.own = drives_of(self.node, step.drive_counts);
  return step;
}

Result<FormingStep> join(const Newcomer& self, const Hello& peer) {
  if (!peer.shape) return wait_for(node_name(peer.node) + " does not know the cluster's erasure coding yet");
  if (self.shape && *self.shape != *peer.shape) {
    return refusal("--erasure " + config::to_string(*self.shape) + ": the cluster was created with " +
                   config::to_string(*peer.shape) +
                   ", which is fixed. Leave --erasure out, also after `firn erasure set`");
  }
  if (peer.metadata_groups != self.metadata_groups) {
    return refusal("--metadata-groups " + std::to_string(self.metadata_groups) + ": the cluster has " +
                   std::to_string(peer.metadata_groups) + ", which is fixed");
  }
  auto own = peer.yours;
  if (peer.recovered) {
    for (const auto drive : self.formatted) {
      if (std::ranges::count(own, drive) == 0)
        return wait_for("the leader has not added " + firn::spelled(drive) + " yet");
    }
    own = drives_after_recovery(self.formatted, self.drive_count, peer.yours);
  }
  if (own.size() != self.drive_count) {
    return refusal("this node is registered with " + std::to_string(peer.yours.size()) + " drives, and " +
                   std::to_string(self.drive_count) + " are configured");
  }
  return FormingStep{.kind = FormingStep::Kind::join,
                     .cluster = peer.cluster,
                     .shape = *peer.shape,
                     .drives_total = peer.drives_total,
                     .own = std::move(own)};
}

}  // namespace

bool key_is_rejected(const Answers& answers) {
  return std::ranges::any_of(answers, [](const auto& entry) { return entry.second.code() == Errc::access_denied; }) &&
         std::ranges::none_of(answers, [](const auto& entry) { return entry.second.has_value(); });
}

bool numbering_differs(std::uint64_t list_hash, const Answers& answers) {
  return std::ranges::any_of(answers, [list_hash](const auto& entry) {
    const Result<Hello>& peer = entry.second;
    if (!peer) return peer.code() == Errc::invalid_argument;
    return (peer->cluster != Uuid{} || !peer->formatted.empty()) && peer->list_hash != list_hash;
  });
}

Result<FormingStep> next_step(const Newcomer& self, const Answers& answers) {
  const auto cluster = only_cluster(self, answers);
  if (!cluster) return cluster.error();
  for (const auto& [node, answer] : answers) {
    if (answer && answer->cluster != Uuid{} && answer->retired) {
      return refusal("this node, " + std::to_string(self.node.value) +
                     ", was retired, and node numbers are not reused. " +
                     "Add the machine as a new entry at the end of --nodes, or use --membership cluster");
    }
    if (answer && !answer->conflicts.empty()) {
      return refusal("one of these directories is " + firn::spelled(answer->conflicts.front()) +
                     ", and the cluster has given that number to a drive of another node. If the directory belongs " +
                     "to this node, copy its contents elsewhere and start the node with an empty one");
    }
    if (answer && answer->cluster != Uuid{} && !answer->yours.empty()) return join(self, *answer);
  }
  if (members_are_starting(answers)) {
    return wait_for("no member that responds has a metadata quorum yet: start the others, or run `firn recover`");
  }
  if (self.node == kFirstNode) return begin(self, answers);
  if (std::ranges::any_of(answers, [](const auto& each) { return each.second && each.second->recovered; })) {
    return wait_for(self.formatted.empty()
                        ? "the leader admits this node once no reconciliation is pending (firn status)"
                        : "the leader has not added this node's drives yet");
  }
  std::string refused;
  for (const auto& [node, answer] : answers) {
    const bool speaks = !answer && (answer.error().code != Errc::drive_unreachable || !answer.error().message.empty());
    if (speaks) refused += "; " + why_silent(node, answer.error());
  }
  if (self.has_records) {
    return wait_for("no node that responds has the metadata of these drives: start the others, or run `firn recover`" +
                    refused);
  }
  return wait_for("the cluster has not formed yet; " + node_name(kFirstNode) +
                  " bootstraps it once all nodes have responded" + refused);
}

std::vector<DriveIndex> drives_of(NodeId node, const std::vector<std::uint16_t>& drive_counts) {
  const auto before = drive_counts.begin() + static_cast<std::ptrdiff_t>(node.value - 1);
  auto next = static_cast<std::uint16_t>(std::accumulate(drive_counts.begin(), before, 0U));
  std::vector<DriveIndex> drives;
  for (std::uint16_t i = 0; i < *before; ++i) drives.push_back(DriveIndex{next++});
  return drives;
}

std::vector<DriveIndex> drives_after_recovery(std::vector<DriveIndex> formatted, std::size_t directories,
                                              const std::vector<DriveIndex>& in_map) {
  if (formatted.size() == directories) return formatted;
  for (const auto drive : in_map) {
    if (std::ranges::count(formatted, drive) == 0) formatted.push_back(drive);
  }
  return formatted;
}

}  // namespace firn::server
