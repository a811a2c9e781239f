#pragma once

#include <memory>
#include <vector>

#include "groups/group_map.h"
#include "groups/group_transport.h"
#include "groups/routing_client.h"
#include "server/cluster_node.h"

namespace firn::metadata {

/// A node's metadata tier in a cluster with several groups: one ClusterNode per group, each in its own directory on the
/// same drives, and a routing client. The leader of group 0 is the cluster's leader.
///
/// Threads, durability: as ClusterNode's, for each group. Memory: `block_cache_bytes` is shared out among them.
class GroupsNode final : public Node {
 public:
  GroupsNode(Runtime& runtime, ClusterOptions options, Events events);
  ~GroupsNode() override { stop(); }

  /// Errc::invalid_argument for drives that have another number of groups.
  Result<> open();

  Client& client() override { return *client_; }
  Status status() const override { return first().status(); }
  std::vector<Node*> groups() override;
  bool map_is_everywhere() const override { return map_.is_everywhere(); }

  void drive_failed(DriveIndex drive) override;
  void drive_returned(DriveIndex drive, std::filesystem::path directory) override;
  bool retire_drive(DriveIndex drive) override;

  bool is_leader() const override { return first().is_leader(); }
  NodeId leader() const override { return first().leader(); }
  std::uint64_t history() const override { return first().history(); }
  std::vector<Member> members() const override { return first().members(); }
  /// Affects only group 0. Call the other groups directly.
  Task<> change_members(MemberChange change, NodeId node) override { return first().change_members(change, node); }
  /// Affects all groups.
  Task<> transfer_leadership(NodeId to) override;

  /// Raises group 0 last, so its level holds for all groups.
  Task<> raise_level_to(std::uint32_t most) override;

  Task<> backup(std::filesystem::path file) override;  ///< group_backup.cpp
  Task<VerifyReport> verify() override;
  void expect_stop() override;
  void stop() override;

 private:
  ClusterNode& first() const { return *nodes_.front(); }
  Events events_of(GroupId group);
  /// False where a bucket or drive came or went meanwhile, so that the groups don't fit together. Blocks.
  Result<bool> try_backup(const std::filesystem::path& file);  // group_backup.cpp

  Runtime& runtime_;
  const ClusterOptions options_;
  const Events events_;
  GroupMap map_;
  GroupTransport transport_;
  std::vector<std::unique_ptr<ClusterNode>> nodes_;  ///< By group.
  std::unique_ptr<RoutingClient> client_;
};

}  // namespace firn::metadata
