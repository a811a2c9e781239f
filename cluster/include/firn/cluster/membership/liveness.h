#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "firn/base/ids.h"
#include "firn/cluster/membership/hello.h"
#include "firn/metadata/groups.h"
#include "firn/metadata/model.h"

namespace firn::server {

/// The leader's failure detector. It alone decides which drives are in and out, and returns the decisions as map
/// changes. No I/O, no clock.
///
/// Threads: io thread 0.
class Liveness {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// A serving node responds twice a second. The timeout exceeds a busy machine's pauses, but is short, because writes
  /// that need the node's drives fail until they are marked out.
  static constexpr std::chrono::milliseconds kSilenceMax{2'500};

  /// How long a returned node's drives stay out until all other nodes reach it, since writes from the others would
  /// fail. Each retries once a second. The wait is bounded because two nodes may be partitioned only from each other.
  static constexpr std::chrono::milliseconds kReachPatience{2'500};

  /// How long a silent node's last report of open readers stays valid. They may still be reading, for example if the
  /// node is partitioned only from the leader. But a dead node must not block space reclamation.
  static constexpr std::chrono::minutes kReadersPatience{5};

  /// How long a silent node's open leases hold back the orphan sweep. Most silent nodes are only restarting.
  static constexpr std::chrono::minutes kLeasePatience{5};

  /// Volumes are enlarged one after another. Their sizes are recorded together, so that no shard moves in between.
  static constexpr std::chrono::minutes kResizePatience{10};

  /// Created when this node becomes leader.
  Liveness(const std::vector<NodeId>& nodes, Time now) { know(nodes, now); }
  /// Sets the current members and forgets all others. A new member's timeout starts at `now`.
  void know(const std::vector<NodeId>& nodes, Time now);
  void heard(Hello hello, Time now);
  /// Declares a node down without a timeout: it does not respond, and the shard connections confirm that it is gone.
  void gone(NodeId node);

  struct Changes {
    std::vector<DriveIndex> out, in;
    std::vector<DriveIndex> closing, reopening;
    std::vector<std::pair<DriveIndex, std::uint64_t>> capacities;  ///< The sizes to record, in bytes.
    std::vector<std::pair<NodeId, std::string>> zones;
    std::vector<std::pair<DriveIndex, bool>> for_metadata = {};  ///< Drives whose node gives them another role.
    std::vector<std::set<DriveIndex>> cut_off;  ///< Each: in, and not reached by some node, which needs sets without.
    bool empty() const {
      return out.empty() && in.empty() && closing.empty() && reopening.empty() && capacities.empty() && zones.empty() &&
             for_metadata.empty() && cut_off.empty();
    }
  };
  /// The drives of a node that is silent or not serving yet are marked out after `kSilenceMax`. This is immediate if it
  /// is gone, or announces its stop while all others stay. A serving node's drives are marked out if it reports them
  /// unhealthy, and in if they are healthy and the other nodes reach it. The drives of a node that is about to stop are
  /// closed, one node at a time, until they are out or the stop is cancelled. Two nodes that cannot reach each other
  /// for `kReachPatience` keep their drives in if the leader reaches both. Zones are recorded only once all nodes have
  /// reported one, or shards would move after each report.
  Changes changes(const metadata::MapRecord& map, Time now) const;

  /// The drives that are in, and full or slow by their nodes' last heartbeats.
  std::set<DriveIndex> closed_drives(const metadata::MapRecord& map) const;
  /// Drives that stay out because their node has served an unknown drive at their index for `kSilenceMax`. Node and map
  /// may differ briefly during a replacement. Each drive is returned once.
  std::vector<DriveIndex> new_strangers(const metadata::MapRecord& map, Time now);

  /// The group's oldest lease under which any node may still write extents. 0 while some node has never sent a
  /// heartbeat, or the nodes' recovery generations differ.
  LeaseId first_open_lease(metadata::GroupId group = {}) const;
  /// The same, counting only nodes with a heartbeat within `kLeasePatience`. Also 0 unless they are a majority, and
  /// while a node is silent after a forced recovery or restore. That node may have newer metadata that can still be
  /// reinstated, and whose extents are unreferenced here.
  LeaseId first_open_lease_heard(metadata::GroupId group, Time now) const;
  /// The group's lowest free sequence number whose extents may still have readers on any node. 0 for up to
  /// `kReadersPatience` while a node has not reported, or if the nodes seen in that period differ in recovery
  /// generation.
  std::uint64_t reads_since(metadata::GroupId group, Time now) const;
  /// Whether the node is healthy: it serves, and sent a heartbeat within `kSilenceMax`.
  bool well(NodeId node, Time now) const;
  /// The same, and it does not stop.
  bool stays(NodeId node, Time now) const;
  /// The same, and it repairs its own drives: it reaches all healthy nodes, and its release supports this.
  bool repairs(NodeId node, Time now) const;

 private:
  struct Seen {
    Time well_at{};
    Time well_since{};
    Time heard_at{};                   ///< The last heartbeat, or when this node became leader. Not changed by `gone`.
    std::optional<Hello> last;         ///< Its last heartbeat while serving.
    std::map<NodeId, Time> unreached;  ///< The nodes that it cannot reach, and since when.
    std::optional<std::uint64_t> history;
    Time history_at{};  ///< When it last reported that, serving or not.
  };
  static bool stops(const Seen& seen);
  /// 0 until the node has reported one.
  static LeaseId open_lease(const Seen& seen, metadata::GroupId group);
  /// When several stop, as when the cluster is stopped, no map would do for long.
  bool may_leave(NodeId node, Time now) const;
  bool may_close(NodeId node, Time now) const;
  bool may_return(NodeId node, Time now) const;
  /// Whether the nodes seen after `since` differ in recovery generation. The leader then misses changes that others
  /// have recorded, and may have been started by mistake, so it must not delete anything from any drive.
  bool histories_differ(Time since) const;
  std::vector<std::set<DriveIndex>> cut_off(const metadata::MapRecord& map, Time now) const;
  std::vector<std::pair<NodeId, std::string>> new_zones(const metadata::MapRecord& map) const;
  std::map<NodeId, Seen> nodes_;
  Time resizing_until_ = Time::min();
  struct Stranger {
    Time since{};
    bool named = false;
  };
  std::map<DriveIndex, Stranger> strangers_;
};

}  // namespace firn::server
