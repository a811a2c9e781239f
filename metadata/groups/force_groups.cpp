#include "groups/force_groups.h"

#include <chrono>

#include "apply/leap.h"
#include "files/crash_point.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "groups/agree.h"
#include "groups/on_drives.h"
#include "server/cluster_node.h"
#include "server/stopped_log.h"

namespace firn::metadata {
namespace {

/// The node is the only voter.
constexpr std::chrono::milliseconds kTick{10};
constexpr std::uint32_t kElectionTicks = 5;
/// Enough to apply the largest retained log.
constexpr std::chrono::minutes kApplyPatience{30};

/// A transport without peers.
class NoPeers final : public RaftTransport {
 public:
  void attach(RaftEndpoint&) override {}
  void detach() override {}
  void send(NodeId, std::string) override {}
  Result<> fetch_snapshot(NodeId, const std::string&, SnapshotSink&) override {
    return error(Errc::cancelled, "there are no peers");
  }
};

/// Applies the group's entire log and returns the resulting state. As the only member, the node needs no peers.
Result<GroupMoment> apply_all(Runtime& runtime, Node::ClusterOptions options) {
  NoPeers nobody;
  options.transport = &nobody;
  options.tick = kTick;
  options.election_ticks = kElectionTicks;
  options.patience = kApplyPatience;
  ClusterNode node(runtime, std::move(options), {});
  TRY(node.open());
  TRY_LET(const auto held, node.hold_state());
  return read_moment(held->reader);
}

Result<> note_forcing(const Node::ClusterOptions& options, bool forcing) {
  TRY_LET(const StoppedLog stopped, open_stopped(options.local));
  return stopped.set->note_forcing(forcing);
}

}  // namespace

Result<std::vector<Node::RenamedBucket>> force_groups(Runtime& runtime, const Node::ClusterOptions& options) {
  const Clock& clock = options.local.clock != nullptr ? *options.local.clock : system_clock_source();
  TRY(note_forcing(options, true));
  std::vector<GroupMoment> moments;
  for (GroupId group; group.value < options.groups; ++group.value) {
    crash_point("forcing: stands alone");
    TRY(stand_alone(options_of_group(options, group).local, clock.now_unix_ms(), {}));
    TRY_LET(GroupMoment moment, apply_all(runtime, options_of_group(options, group)));
    moments.push_back(std::move(moment));
  }
  Agreed agreed = agree(moments);
  for (const auto& [before, now] : agreed.renamed)
    log::warn("deleted bucket {} was recovered under the name {}", before, now);
  Leap leap{.now = clock.now_unix_ms(), .agreement = std::nullopt};
  for (GroupId group; group.value < options.groups; ++group.value) {
    crash_point("forcing: leaps");
    leap.agreement = std::move(agreed.groups[group.value]);
    TRY(stand_alone(options_of_group(options, group).local, leap.now, encode_leap(leap)));
  }
  crash_point("forcing: done");
  TRY(note_forcing(options, false));
  return std::move(agreed.renamed);
}

}  // namespace firn::metadata
