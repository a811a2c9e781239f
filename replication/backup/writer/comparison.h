#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "writer/work_list.h"

namespace firn::bucket_backup {

struct ComparedSlice {
  WorkList work;
  std::optional<std::string> last_key;  ///< Unset at the end of the bucket.
  std::uint64_t objects = 0;            ///< At the source.
};

/// Merges the source's current versions, the index and the target's listing for a range of keys after `after`, and
/// returns the work that makes them agree. That is the first copy. Later it repairs what the change log cannot show:
/// a gap in the log, and versions at the target that were replaced or deleted there.
Task<ComparedSlice> compare_slice(const push::Link& link, Archive& archive, const Root& root, std::string after);

}  // namespace firn::bucket_backup
