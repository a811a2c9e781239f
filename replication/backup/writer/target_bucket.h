#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/push/destination.h"
#include "format/index.h"

// The settings and the owner of the bucket at the target.

namespace firn::bucket_backup {

struct Expiry {
  enum class State : std::uint8_t {
    right,
    missing,   ///< Nothing expires, or it is not known.
    too_soon,  ///< A rule would destroy points.
  };
  State state = State::missing;
  std::string problem = {};     ///< Empty if it is right.
  bool is_replaceable = false;  ///< It has no rule but the one that `set_expiry` writes.
};

/// Judges a lifecycle configuration. Noncurrent versions must expire, but not within `keep_days`, and current ones
/// never.
Expiry judge_expiry(std::string_view xml, std::uint32_t keep_days);
Task<Expiry> read_expiry(push::Destination& destination, std::uint32_t keep_days);
Task<> set_expiry(push::Destination& destination, std::uint32_t keep_days);
Task<> enable_versioning(push::Destination& destination);

struct CurrentRoot {
  ObjectRef object;
  Root root;
};
/// Nothing if the bucket has no root that can be read.
Task<std::optional<CurrentRoot>> read_current_root(Archive& archive);

}  // namespace firn::bucket_backup
