#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/table_metadata.h"

/// A streaming writer stores its position in the summary of each snapshot. After a restart it resumes from the newest
/// such summary on its branch. If that snapshot has expired, the writer may commit the same rows twice.
namespace firn::iceberg {

inline constexpr std::string_view kWriterAgeProperty = "firn.expire.max-writer-age-ms";
/// A streaming job that is down for a week can still resume.
inline constexpr std::int64_t kDefaultWriterAgeMs = 7LL * 24 * 3600 * 1000;

/// Names the writers whose position the summary holds.
std::vector<std::string> writers_of(const boost::json::object& summary);

/// When the writers committed the positions in the summary of a snapshot that is dated `time`.
UnixMs position_time(const boost::json::object& summary, UnixMs time);

/// Summary members for the next snapshot of main. They repeat the position of the writer that is furthest behind the
/// head, if that is at least `depth_min` snapshots. Its own snapshot and the later ones can then expire.
boost::json::object position_to_carry(const TableMetadata& table, std::size_t depth_min, UnixMs now);

}  // namespace firn::iceberg
