#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "apply/agreement.h"
#include "firn/metadata/node.h"

namespace firn::metadata {

/// A group's view of the state that groups share. After a forced recovery, each group's view may be from a different
/// point in time (decision 0013).
struct GroupMoment {
  std::optional<MapRecord> map;
  std::uint64_t next_bucket = 0;
  std::vector<Bucket> buckets;  ///< In group 0, includes the names of other groups' buckets.
};
Result<GroupMoment> read_moment(const Reader& state);

/// The changes that make the groups consistent: all have the newest map, bucket names are unique, and no earlier bucket
/// can be recreated. Among buckets with the same name the newest keeps it, since the others were deleted before it was
/// created.
struct Agreed {
  std::vector<Agreement> groups;
  std::vector<Node::RenamedBucket> renamed;
};
Agreed agree(const std::vector<GroupMoment>& groups);

}  // namespace firn::metadata
