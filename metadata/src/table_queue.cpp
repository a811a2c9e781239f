#include "firn/metadata/table_queue.h"

#include <fmt/format.h>

#include <algorithm>

namespace firn::metadata {

std::string table_key(BucketId bucket, const TableId& id) {
  return fmt::format("b{:016x}{}", bucket.value, to_string(id));
}

std::string timed_key(UnixMs time, std::string_view table) {
  return fmt::format("{:016x}{}", std::max<UnixMs>(time, 0), table);
}

}  // namespace firn::metadata
