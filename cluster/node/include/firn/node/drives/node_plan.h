#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/erasure/codec.h"
#include "firn/node/drives/drive_plan.h"

namespace firn::server {

/// A summary of the directories of a cluster node.
struct NodeSurvey {
  Uuid cluster;                    ///< Zero when none is a drive.
  std::uint16_t drives_total = 0;  ///< The drive count at cluster creation.
  std::optional<erasure::Shape> shape;
  bool begun = false;  ///< Metadata has been here.
  bool has_records = false;
};

/// Errc::invalid_argument with a message for people when a directory holds something else, two belong to different
/// clusters, or one stands for a drive twice.
Result<NodeSurvey> survey_drives(const std::vector<FoundDirectory>& found, std::optional<erasure::Shape> asked);

/// Matches directories to `own`, this node's drives. Formatted directories identify themselves. The others get the
/// remaining drives in order, and empty ones will be formatted. If the node was a member before, they are `unplaced`
/// instead, because drives may have been added or retired since.
Result<DrivePlan> plan_node(const std::vector<FoundDirectory>& found, const NodeSurvey& survey,
                            const std::vector<DriveIndex>& own);

/// This node's drives according to its directories. Fails if none identifies a drive.
Result<std::vector<DriveIndex>> own_drives(const std::vector<FoundDirectory>& found);

/// Whether unidentified directories can be matched to the `missing` drives by order. If one of several drives is only
/// unavailable, an empty directory could replace the wrong one.
bool order_is_certain(const std::vector<FoundDirectory>& placed, std::size_t missing);

}  // namespace firn::server
