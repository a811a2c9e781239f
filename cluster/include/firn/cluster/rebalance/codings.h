#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/erasure/codec.h"
#include "firn/metadata/map_record.h"

// Compares erasure codings for a cluster, and changes the coding of new extents: docs/operations/erasure.md.
// All but `change_coding` are pure functions of the map.

namespace firn::server {

/// How many may fail at once, whichever they are.
struct Tolerance {
  std::size_t drives = 0, nodes = 0, zones = 0;
  friend bool operator==(const Tolerance&, const Tolerance&) = default;
};

/// The tolerance of every set of this coding, once the rebalance has ended.
Tolerance data_tolerance(const metadata::MapRecord& map, erasure::Shape shape);
/// The failures that every acknowledged commit survives, whichever nodes vote. `zones` is not computed.
Tolerance metadata_tolerance(const metadata::MapRecord& map);
/// Whether objects of this coding would survive a loss of drives that can destroy their metadata.
bool outlasts_metadata(const metadata::MapRecord& map, erasure::Shape shape);

/// The fewest nodes on which all codings that the cluster has had tolerate a node failure. Their sets remain, so it
/// cannot shrink further.
std::size_t nodes_needed(const metadata::MapRecord& map);

/// The object of `CodingForecast::small_object_bytes`.
inline constexpr std::uint64_t kSmallObjectBytes = 64 << 10;

struct CodingForecast {
  erasure::Shape shape;
  Tolerance tolerates;
  std::uint64_t usable_bytes = 0;        ///< Object bytes, if all had this coding. 0 while drive sizes are unknown.
  std::uint64_t small_object_bytes = 0;  ///< On all drives, until the object is packed.
  /// The coding of new extents while one node is down. Unset if writes stop.
  std::optional<erasure::Shape> with_a_node_down;
  std::string obstacle;                ///< Why the cluster cannot have this coding. Empty if it can.
  std::vector<std::string> drawbacks;  ///< A change with any of these must be forced.
};
CodingForecast forecast_coding(const metadata::MapRecord& map, erasure::Shape shape);
/// The current coding, and the usual ones that the cluster can have.
std::vector<CodingForecast> forecast_usual_codings(const metadata::MapRecord& map);

struct CodingRequest {
  erasure::Shape shape;
  bool force = false;
  std::uint32_t feature_level = 0;
};
/// Errc::invalid_request or feature_level_required, with a message for the operator.
Result<> check_coding_change(const metadata::MapRecord& map, const CodingRequest& request);
/// One change of the map. Does nothing if the cluster has that coding. On io thread 0.
Task<> change_coding(MapKeeper& keeper, CodingRequest request);

}  // namespace firn::server
