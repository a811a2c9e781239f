#pragma once

#include <cstddef>

#include "firn/metadata/unreadable.h"
#include "rows/key_values.h"

namespace firn::metadata::query {

/// Objects of degraded extents are remembered so that each counts once. This many take 16 MB.
inline constexpr std::size_t kUnreadableRememberedMax = 250'000;

/// Counts the unreadable objects of one group. Needs a snapshot.
Result<UnreadableCount> count_unreadable(const Reader& state, std::size_t remembered_max = kUnreadableRememberedMax);

}  // namespace firn::metadata::query
