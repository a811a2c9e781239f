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

/// Which drives are in and out, as the node that leads the metadata sees the others. It alone decides that; what it
/// decides is a change of the map. No I/O, no clock.
///
/// Threads: io thread 0.
class Liveness {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// A node that serves answers twice a second. Longer than a pause that a busy machine makes; short, because until its
  /// drives are out a write that needs them fails.
  static constexpr std::chrono::milliseconds kSilenceMax{2'500};

  /// How long the drives of a node that is back wait for every other node to reach it: until one does, what it writes
  /// to them fails. Each tries once a second. Longer would be wrong: two may be cut off from each other alone.
  static constexpr std::chrono::milliseconds kReachPatience{2'500};

  /// How long what a node said of its readers holds when it falls silent: they may go on, as when it is cut off from
  /// this node alone. One that is gone must not keep the space of what is deleted.
  static constexpr std::chrono::minutes kReadersPatience{5};

  /// How long the orphan sweep goes no further than what a node has open that falls silent: most are only restarted.
  static constexpr std::chrono::minutes kLeasePatience{5};

  /// Volumes are enlarged one after another. Their sizes are recorded together, so that no shard moves in between.
  static constexpr std::chrono::minutes kResizePatience{10};

  /// This node leads from now on.
  Liveness(const std::vector<NodeId>& nodes, Time now) { know(nodes, now); }
  /// Who is of the cluster now. Others are forgotten; who is new was not silent before.
  void know(const std::vector<NodeId>& nodes, Time now);
  void heard(Hello hello, Time now);
  /// It does not answer, and the shards' connections know it to be gone: there is nothing to wait for.
  void gone(NodeId node);

  struct Changes {
    std::vector<DriveIndex> out, in;
    std::vector<DriveIndex> closing, reopening;
    std::vector<std::pair<DriveIndex, std::uint64_t>> capacities;  ///< As to be recorded, in bytes.
    std::vector<std::pair<NodeId, std::string>> zones;
    std::vector<std::set<DriveIndex>> cut_off;  ///< Each: in, and not reached by some node, which needs sets without.
    bool empty() const {
      return out.empty() && in.empty() && closing.empty() && reopening.empty() && capacities.empty() && zones.empty() &&
             cut_off.empty();
    }
  };
  /// A node that is silent, or does not serve yet, has its drives out after `kSilenceMax`; at once if it is gone, or
  /// says that it leaves while all others stay. One that serves has those out that it says are not well, and those in
  /// that are, once the others reach it. The drives of a node that is about to stop are closed, those of one node at a
  /// time, until they are out or it stops no more. Two that don't reach each other for `kReachPatience`, while this one
  /// hears both, keep their drives in. Where nodes stand is told once all have said it: shards would move
  /// again with each that does.
  Changes changes(const metadata::MapRecord& map, Time now) const;

  /// The drives that are in, and full or slow by their nodes' last heartbeats.
  std::set<DriveIndex> closed_drives(const metadata::MapRecord& map) const;
  /// Drives that stay out because their node serves others in their places, and has for `kSilenceMax`: while one is
  /// being replaced, node and map may differ for a moment. Each is named once.
  std::vector<DriveIndex> new_strangers(const metadata::MapRecord& map, Time now);

  /// Of a metadata group: extents under this lease and later ones may still be being written by some node; 0 while one
  /// was never heard, or nodes are of different histories.
  LeaseId first_open_lease(metadata::GroupId group = {}) const;
  /// The same of those alone that were heard within `kLeasePatience`. 0 also unless they are most of the cluster, and,
  /// while one is silent, where metadata was forced or restored: it may have the newer metadata, which still can be put
  /// back, and all that was written since has no holder here.
  LeaseId first_open_lease_heard(metadata::GroupId group, Time now) const;
  /// Of a metadata group: extents freed under this sequence and later ones may still be being read through some node; 0
  /// while one was not heard, for `kReadersPatience`, or nodes heard within it are of different histories.
  std::uint64_t reads_since(metadata::GroupId group, Time now) const;
  /// Serves, and was heard within `kSilenceMax`.
  bool well(NodeId node, Time now) const;
  /// The same, and it does not stop.
  bool stays(NodeId node, Time now) const;
  /// The same, and it rebuilds what its drives lack: it reaches all that are well, and its release does.
  bool repairs(NodeId node, Time now) const;

 private:
  struct Seen {
    Time well_at{};
    Time well_since{};
    Time heard_at{};                   ///< Or when this node began to lead. That it is gone changes nothing here.
    std::optional<Hello> last;         ///< As it said while it served.
    std::map<NodeId, Time> unreached;  ///< By it, and since when.
    std::optional<std::uint64_t> history;
    Time history_at{};  ///< When it said so last, whether it served or not.
  };
  static bool stops(const Seen& seen);
  /// 0 while it has said none.
  static LeaseId open_lease(const Seen& seen, metadata::GroupId group);
  /// When several stop, as when the cluster is stopped, no map would do for long.
  bool may_leave(NodeId node, Time now) const;
  bool may_close(NodeId node, Time now) const;
  bool may_return(NodeId node, Time now) const;
  /// Of those heard after `since`. Whoever leads then lacks what the others have recorded, and may have been started by
  /// mistake: it is to remove nothing from any drive.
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
