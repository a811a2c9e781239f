#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/groups.h"
#include "firn/metadata/transport.h"

namespace firn::metadata {

/// Multiplexes all metadata groups of a node over one transport. Group 0's traffic is unchanged. Other groups' messages
/// and snapshot names have a group prefix (docs/internals/formats/metadata-protocol.md).
///
/// Threads: any. A node's groups end together: the first that detaches ends the messages of all.
class GroupTransport final : public RaftEndpoint {
 public:
  /// `transport` must outlive it.
  GroupTransport(RaftTransport& transport, std::uint16_t groups);
  ~GroupTransport() override;

  RaftTransport& of(GroupId group);

  void receive(NodeId from, std::string message) override;
  void unreachable(NodeId to) override;
  Result<std::shared_ptr<SnapshotSource>> open_snapshot(std::string_view name) override;

 private:
  class Lane;
  Lane* find(GroupId group) const;

  RaftTransport& transport_;
  std::vector<std::unique_ptr<Lane>> lanes_;
};

}  // namespace firn::metadata
