#pragma once

#include <boost/container/static_vector.hpp>
#include <cstdint>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "firn/erasure/codec.h"
#include "firn/volume/cluster_map.h"
#include "firn/volume/drive_service.h"

namespace firn::volume {

/// The drives on which one shard's records may be.
using Sources = boost::container::static_vector<DriveIndex, 2>;

/// One io thread's view of the cluster: the map, each drive's service, and derived data. Immutable: a change creates a
/// new view.
class View {
 public:
  View(std::shared_ptr<const ClusterMap> map, std::vector<std::shared_ptr<DriveService>> services,
       std::set<DriveIndex> avoided = {});

  const ClusterMap& map() const { return *map_; }
  const std::shared_ptr<const ClusterMap>& shared_map() const { return map_; }
  const std::vector<std::shared_ptr<DriveService>>& services() const { return services_; }
  const std::set<DriveIndex>& avoided() const { return avoided_; }

  /// Null when the drive is absent. Lives as long as the view.
  DriveService* service(DriveIndex drive) const;
  /// The drives to read the shard from: its own and the source of a move. Drives that are in come first, and absent
  /// ones are omitted.
  Sources sources(const StripeSet& set, std::uint8_t shard) const;
  /// Null when the map has no such set, or one whose members don't fit its shape.
  const StripeSet* find_set(SetId id) const;
  /// Some set in the map must have `shape`.
  const erasure::Codec& codec(erasure::Shape shape) const;

  /// The sets that can meet their write quorum, starting with those whose drives are all in. Prefers open sets in which
  /// no drive that is in is absent, then closed sets of that kind, then any open set. Sets with an avoided drive are
  /// omitted if there are others.
  const std::vector<const StripeSet*>& writable_sets() const { return writable_; }
  /// How many of `writable_sets` have every drive in.
  std::size_t whole_sets() const { return whole_sets_; }

  /// None of its drives that are in is absent.
  bool is_served(const StripeSet& set) const;

 private:
  template <class Takes>
  void find_writable(Takes takes);
  template <class Accepts>
  void find_closed(Accepts accepts, std::size_t enough);
  void find_without_avoided();

  // Shared because each io thread's copy of the view, and callers of Client::map, hold them in no order.
  std::shared_ptr<const ClusterMap> map_;
  std::vector<std::shared_ptr<DriveService>> services_;  // By drive index.
  std::set<DriveIndex> avoided_;
  std::vector<std::pair<erasure::Shape, std::shared_ptr<const erasure::Codec>>> codecs_;
  std::vector<const StripeSet*> writable_;
  std::size_t whole_sets_ = 0;
};

}  // namespace firn::volume
