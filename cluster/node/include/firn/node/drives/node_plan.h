#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/erasure/codec.h"
#include "firn/node/drives/drive_plan.h"

namespace firn::server {

/// What the directories of a cluster's node say, taken together.
struct NodeSurvey {
  Uuid cluster;                    ///< Zero when none is a drive.
  std::uint16_t drives_total = 0;  ///< Of the cluster when it began.
  std::optional<erasure::Shape> shape;
  bool begun = false;  ///< Metadata has been here.
  bool has_records = false;
};

/// Errc::invalid_argument with a message for people when a directory holds something else, two belong to different
/// clusters, or one stands for a drive twice.
Result<NodeSurvey> survey_drives(const std::vector<FoundDirectory>& found, std::optional<erasure::Shape> asked);

/// Which directory is which drive, where `own` are this node's drives: those that are formatted say so themselves, the
/// others take what is left, in their order, and those that are empty are to be formatted. Where the node has been in
/// the cluster before, they are `unplaced`: drives may have been added and retired since.
Result<DrivePlan> plan_node(const std::vector<FoundDirectory>& found, const NodeSurvey& survey,
                            const std::vector<DriveIndex>& own);

/// This node's drives as far as its directories say. An Error where none does.
Result<std::vector<DriveIndex>> own_drives(const std::vector<FoundDirectory>& found);

/// Whether directories that only the map could place may be taken for the drives that their order says, of so many that
/// are missing. Where one of several is merely away, an empty one could replace the wrong drive.
bool order_is_certain(const std::vector<FoundDirectory>& placed, std::size_t missing);

}  // namespace firn::server
