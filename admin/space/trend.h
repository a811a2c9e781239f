#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/jobs/job.h"

namespace firn::iceberg {
class TableCommands;
}

namespace firn::server {

struct ClusterSummary;

inline constexpr std::string_view kSpaceTrendRow = "space-trend";

/// The use of the drives over the last days. Stored by position: append only.
struct SpaceTrend {
  struct Part {
    std::string bucket;
    std::uint32_t kind = 0;  ///< An index of kSpaceParts.
    std::uint64_t bytes = 0;
  };
  struct Sample {
    UnixMs time_ms = 0;
    std::uint64_t used_bytes = 0;  ///< Without parity.
    std::vector<Part> largest;
  };
  std::vector<Sample> samples;  ///< Oldest first.

  /// The lowest growth from any sample that is at least a day old, so that one large import soon stops counting.
  /// 0 without such a sample.
  std::uint64_t bytes_per_day(std::uint64_t used_bytes, UnixMs now) const;
  /// The part that has grown most between the first and the last sample, with its growth in a day.
  std::optional<Part> fastest_part() const;
};

/// Adds a sample twice a day. The arguments must outlive the job.
jobs::Job space_trend_job(const ClusterSummary& summary, iceberg::TableCommands& tables);

}  // namespace firn::server
