#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <vector>

#include "firn/cluster/membership/hello.h"
#include "firn/node/drives/drives.h"
#include "firn/volume/remote_drives.h"

namespace firn::server {

/// The drives that this node can use: its own open drives, and those that its peers have offered.
///
/// Threads: any.
class DriveTable {
 public:
  Drives local() const;
  /// A local drive; null if it is not open.
  std::shared_ptr<volume::Drive> find(DriveIndex drive) const;
  /// A local or remote drive; null if it is unknown.
  std::shared_ptr<volume::DriveService> find_service(DriveIndex drive) const;
  std::vector<volume::RemoteDrive> remote_drives_of(NodeId node) const;

  void add(const Drives& drives);
  void remove(DriveIndex drive);
  void add_remote(const volume::RemoteDrive& drive);
  void set_capacity(DriveIndex drive, std::uint64_t bytes);
  /// Ignores a smaller size: that of a file system that shares a pool falls as the others fill.
  void raise_capacity(DriveIndex drive, std::uint64_t bytes);
  /// A replacement is reported as unhealthy, and so stays out, until its missing shards are queued for repair.
  void set_replacing(DriveIndex drive, bool replacing);
  /// The drive has become a metadata drive. Its identity shows that only once it is opened again.
  void set_promoted(const Uuid& drive);

  /// The local drive is one of --metadata-drives. It need not be open.
  void set_for_metadata(DriveIndex drive);
  bool is_for_metadata(DriveIndex drive) const;

  /// Replaces the conditions of the local drives, and the list of all drives that new extents avoid.
  void set_conditions(std::map<DriveIndex, DriveCondition> conditions, std::set<DriveIndex> closed);
  DriveCondition condition(DriveIndex drive) const;
  std::set<DriveIndex> closed() const;

  /// Adds the local drives to a heartbeat.
  void describe(Hello& heartbeat) const;

 private:
  mutable std::mutex mutex_;  // Guards all members.
  Drives local_;
  std::map<DriveIndex, volume::RemoteDrive> remote_;
  std::set<DriveIndex> replacing_, closed_, for_metadata_;
  std::vector<Uuid> promoted_;
  std::map<DriveIndex, DriveCondition> conditions_;
  std::map<DriveIndex, std::uint64_t> capacities_;
};

}  // namespace firn::server
