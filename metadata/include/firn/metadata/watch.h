#pragma once

#include <chrono>
#include <string_view>

/// Clients that watch a bucket share one consumer of its change log. Each keeps its own position, and moves the
/// consumer's cursor some way behind itself. The job `change-log` removes the consumer when nobody moves it.
namespace firn::metadata {

inline constexpr std::string_view kWatchConsumer = "watch";
/// A watching client may fall this far behind the others.
inline constexpr std::chrono::seconds kWatchLag{20};
/// The age of the first change after the cursor at which the consumer is removed.
inline constexpr std::chrono::seconds kWatchAbandoned{120};

}  // namespace firn::metadata
