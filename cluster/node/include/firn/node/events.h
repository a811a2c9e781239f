#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "firn/base/runtime.h"
#include "firn/maintenance/maintenance.h"
#include "firn/metadata/node.h"
#include "firn/volume/drive.h"

namespace firn::server {

class Cluster;
class DriveTable;
class Leadership;
class MapKeeper;
class Mover;

/// Routes the events of drives, metadata and peers to the parts that handle them. The sources open before these parts
/// start and close after they stop; an event is dropped while its receiver is not attached.
///
/// Threads: any, except where noted. Every call returns at once.
class NodeEvents {
 public:
  /// `cluster` is null on a single machine.
  NodeEvents(Runtime& runtime, const DriveTable& drives, Cluster* cluster)
      : runtime_(runtime), drives_(drives), cluster_(cluster) {}

  // Null detaches. A receiver must stay alive until the runtime has stopped.
  void set_keeper(MapKeeper* keeper) { keeper_ = keeper; }
  void set_repair(objects::Repair* repair) { repair_ = repair; }
  void set_mover(Mover* mover) { mover_ = mover; }
  /// On io thread 0.
  void set_leadership(Leadership* leadership) { leadership_ = leadership; }
  const objects::Repair* repair() const { return repair_.load(); }
  const Mover* mover() const { return mover_.load(); }

  /// The callbacks for the metadata tier.
  metadata::Node::Events metadata_events();
  void drive_failed(DriveIndex drive, const Error& why);
  /// The first failure of a local drive since it was opened.
  std::optional<std::string> failure_of(const volume::Drive& drive) const;
  /// Returns whether repair has received the report.
  bool record_damaged(const volume::DamagedRecord& record);
  /// The leader, or the reachability of a peer, has changed.
  void membership_changed();

  /// The metadata tier accepts no more writes.
  bool metadata_failed() const { return metadata_failed_.load(); }

 private:
  void map_changed(const metadata::MapRecord& map);

  Runtime& runtime_;
  const DriveTable& drives_;
  Cluster* const cluster_;
  std::atomic<MapKeeper*> keeper_{nullptr};
  std::atomic<objects::Repair*> repair_{nullptr};
  std::atomic<Mover*> mover_{nullptr};
  Leadership* leadership_ = nullptr;
  std::atomic<bool> metadata_failed_{false};
  std::atomic<bool> retired_{false};
  mutable std::mutex mutex_;  // Guards `failures_`.
  std::map<DriveIndex, std::pair<std::weak_ptr<volume::Drive>, std::string>> failures_;
};

}  // namespace firn::server
