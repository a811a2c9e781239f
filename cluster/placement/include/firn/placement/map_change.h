#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firn/erasure/codec.h"
#include "firn/metadata/model.h"
#include "firn/placement/map_lookup.h"
#include "firn/placement/placement.h"
#include "firn/volume/cluster_map.h"

namespace firn::server {

/// The recorded map in the volume tier's words.
volume::ClusterMap to_cluster_map(const metadata::MapRecord& record);

/// A standalone server's first map, with each drive as a failure domain. Each set starts one drive further, which
/// balances data and reads. There are several sets per drive, so that they can later be spread over a cluster.
/// The last `metadata_drives` drives get no shards.
metadata::MapRecord first_map(const Uuid& cluster, const std::vector<Uuid>& drives, erasure::Shape shape,
                              std::size_t metadata_drives = 0);

/// Weights the drives by size once all that are not draining have reported one, and equally until then. If zones are in
/// use, nodes without a zone are excluded. A metadata drive counts as draining.
std::vector<PlacementDrive> placement_drives(const std::vector<metadata::DriveRecord>& drives);

/// The target number of sets for this many drives. There may be up to as many temporary sets in addition.
std::size_t sets_for(std::size_t drives);
/// Counts the sets with a slot that is on the drive or still moving off it.
std::size_t places_on(const metadata::MapRecord& map, DriveIndex drive);

/// A new cluster's map: many sets, spread over nodes and then drives. Each of `drives` names its node.
metadata::MapRecord first_map(const Uuid& cluster, std::vector<metadata::DriveRecord> drives, erasure::Shape shape);

erasure::Shape shape_of(const metadata::SetRecord& set);
/// The cluster's current coding.
erasure::Shape shape_of(const metadata::MapRecord& map);
/// Whether the set has neither the current coding nor its narrow one. Such a set gets no new extents.
bool is_superseded(const metadata::MapRecord& map, const metadata::SetRecord& set);
/// How many regular sets of the current coding the cluster lacks for its drives that are in.
std::size_t missing_sets(const metadata::MapRecord& map);
/// The coding of new sets over the drives that are in, without these: the cluster's own, or else the narrow one if an
/// outage has left too few nodes. Nothing if no such set would survive the loss of another node.
std::optional<erasure::Shape> shape_for_outage(const metadata::MapRecord& map, const std::set<DriveIndex>& without,
                                               std::uint32_t feature_level);

/// Changes of drives' states, together one new version of the map.
///
/// Raises the epoch of each set with a changed drive. Then chooses the sets that accept new extents: among those that
/// can meet their quorum, the ones spread over the most domains and drives, with the fewest out. If there is none,
/// creates sets over the domains that are in, spreading the k+m slots evenly with at most m per domain: one set over
/// single drives (2|2|1|1 with two of six out), or many over nodes. If too few nodes remain for that, the sets use the
/// narrow coding, and accept extents only until the cluster's own coding fits again.
///
/// Sets are never dropped, so a cluster reuses temporary sets in later outages. Drives that are in substitute for the
/// others, and hand the slots back when those return.
class MapChange {
 public:
  explicit MapChange(metadata::MapRecord before, std::uint32_t feature_level = 1);

  void put_out(DriveIndex drive);
  void put_in(DriveIndex drive);
  /// Sets with this drive get no new extents if other sets exist or can be created. Writes in progress continue.
  void set_closing(DriveIndex drive, bool closing);
  /// Records the size, filtered by `noted_capacity`.
  void set_capacity(DriveIndex drive, std::uint64_t bytes);
  /// Sets the zone of all the node's drives.
  void set_zone(NodeId node, const std::string& zone);
  /// A metadata drive gives up its shards, as a draining one does. Does nothing below kLevelOfMetadataDrives.
  void set_for_metadata(DriveIndex drive, bool for_metadata);
  /// Replaces the drive with an empty one, which stays out until its missing shards are rebuilt.
  void replace(DriveIndex drive, const Uuid& uuid);

  /// Starts moving a slot to `to`, which receives all new appends. Both drives are read. An unfinished move can only be
  /// reversed, not redirected.
  void begin_move(SetId set, std::uint8_t shard, DriveIndex to);
  /// Records that `to` has all the source's shards.
  void finish_move(SetId set, std::uint8_t shard, DriveIndex to);
  /// Reassigns a slot of a lost drive. Does nothing if the drive has returned. Commits no longer count shards on the
  /// lost drive. The slot counts as missing until its shards are queued for repair and `end_give_up` is called.
  void begin_give_up(SetId set, std::uint8_t shard, DriveIndex to);
  void end_give_up(SetId set, std::uint8_t shard, DriveIndex to);
  /// Marks the drive as draining: it gets no new shards, and its shards move elsewhere.
  void set_leaving(DriveIndex drive, bool leaving);
  /// Ensures that there are enough sets that avoid these drives, for nodes that cannot reach them.
  void provide_sets(const std::set<DriveIndex>& without);
  /// Sets over all drives that stay, so that a cluster that has grown has enough of them.
  void add_sets(std::size_t count);
  /// Makes `shape` the coding of new extents, and adds the sets that it lacks. No existing set changes its coding.
  void set_coding(erasure::Shape shape);
  /// Adds a joining node with `drives` drives.
  void add_node(const metadata::NodeRecord& node, std::size_t drives);
  /// One drive more of a node: its index.
  DriveIndex add_drive(NodeId node);
  void set_node_leaving(NodeId node, bool leaving);
  /// Permanently removes the node and its drives, which must have no shard slots.
  void retire_node(NodeId node);
  /// The same of one drive.
  void retire_drive(DriveIndex drive);

  /// After a recovery: the slot belongs to `to`, and still moves from `from` if that is set. Any other move is dropped.
  void assign_slot(SetId set, std::uint8_t shard, DriveIndex to, std::optional<DriveIndex> from);
  /// After a recovery: adds a formatted drive under the number written on it. It is out until its node serves it.
  void readmit_drive(NodeId node, DriveIndex index, const Uuid& uuid);
  /// After a recovery: no set keeps an epoch below this one.
  void raise_epochs(SetEpoch least);
  /// Leaves a gap before the next drive number, for drives that a recovered map does not know. Idempotent.
  void skip_drive_numbers();

  /// The map with the changes so far.
  const metadata::MapRecord& map() const { return map_; }
  /// The new map, or nothing if all was so already.
  std::optional<metadata::MapRecord> finish();

 private:
  metadata::DriveRecord* find(DriveIndex drive);
  metadata::SetRecord* find(SetId set);
  metadata::NodeRecord& node_record(NodeId node);
  void settle_open_sets();
  bool open_or_form_sets(const std::set<DriveIndex>& without);
  bool few_are_open() const;
  bool open_best_sets(const std::set<DriveIndex>& without);
  enum class Bears : std::uint8_t { node, zone };
  std::vector<SetId> sets_without(const std::set<DriveIndex>& without, Bears loss_of) const;
  bool has_sets_without(const std::set<DriveIndex>& without, Bears loss_of) const;
  void form_missing_sets(const std::set<DriveIndex>& without);
  bool form_sets(const std::set<DriveIndex>& without, const std::function<bool()>& enough);
  std::size_t reuse_sets(const std::set<DriveIndex>& without, erasure::Shape shape, std::size_t count);
  bool may_serve(const metadata::SetRecord& set, const std::optional<erasure::Shape>& fitting) const;
  std::size_t room_for_stopgaps() const;
  void give_places_back();
  bool move_place(SetId set, std::uint8_t shard, DriveIndex to);
  void append_sets(const std::vector<PlacementDrive>& drives, erasure::Shape shape, std::size_t count, bool stopgap);

  metadata::MapRecord map_;
  std::uint32_t feature_level_;
  std::set<DriveIndex> changed_;
  std::set<DriveIndex> returned_;  // They were out, or about to be.
  std::set<SetId> serving_;        // Still needed during an outage, so their slots stay unchanged.
  bool map_changed_ = false;       // For changes that raise no set's epoch.
};

}  // namespace firn::server
