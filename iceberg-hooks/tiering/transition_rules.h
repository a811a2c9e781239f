#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "firn/lifecycle/rules.h"
#include "firn/metadata/table_claims.h"
#include "snapshot_ages.h"

namespace firn::iceberg::tiering {

/// Where a file belongs.
struct Placement {
  std::string tier;         ///< Empty: no transition is due.
  UnixMs next_ms = kNever;  ///< When the next one is.
};

bool has_transition(const lifecycle::Rule& rule);

/// The transitions of a bucket's rules, for files whose days count from a time that the caller chooses. No I/O.
class TransitionRules {
 public:
  TransitionRules(const lifecycle::Rules& rules, std::chrono::milliseconds day);

  bool empty() const { return by_tier_.empty(); }
  /// The tier is that of the latest transition that is due.
  Placement place(std::string_view key, const metadata::TableFile& file, UnixMs since_ms, UnixMs now) const;

 private:
  std::vector<lifecycle::Rules> by_tier_;  // Each has only the transitions to one tier.
  std::chrono::milliseconds day_;
};

}  // namespace firn::iceberg::tiering
