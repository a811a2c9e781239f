#pragma once

#include <optional>
#include <string>
#include <utility>

#include "firn/base/assert.h"

namespace firn::server {

/// Whether a node may stop. It has no default value, so no code path can allow a stop by omission.
class [[nodiscard]] StopVerdict {
 public:
  static StopVerdict allow() { return StopVerdict(std::nullopt); }
  static StopVerdict deny(std::string reason) {
    FIRN_ASSERT(!reason.empty());
    return StopVerdict(std::move(reason));
  }

  bool is_allowed() const { return !reason_.has_value(); }
  /// For operators. Empty if the stop is allowed.
  std::string reason() const { return reason_.value_or(""); }

 private:
  explicit StopVerdict(std::optional<std::string> reason) : reason_(std::move(reason)) {}

  std::optional<std::string> reason_;
};

}  // namespace firn::server
