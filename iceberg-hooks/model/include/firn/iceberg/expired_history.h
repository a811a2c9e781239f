#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/table_metadata.h"

/// The part of a table's metadata that an expiry removes, and the update that puts it back.
namespace firn::iceberg {

/// With this member set to true, the requirement `assert-ref-snapshot-id` also holds if the ref has advanced since.
inline constexpr std::string_view kOrDescendantMember = "firn.or-descendant";
/// Its member `histories` lists results of `expired_history`, newest first. Only Firn's jobs may send it.
inline constexpr std::string_view kRestoreHistoryAction = "firn-restore-history";
/// The member of a history with the branches and tags that its expiry removed.
inline constexpr std::string_view kRemovedRefsMember = "firn.refs";

/// A valid metadata document with only these snapshots. Members of Firn's own hold the refs and the log entries.
boost::json::object expired_history(const TableMetadata& table, const std::set<std::int64_t>& snapshots,
                                    const std::vector<std::string>& refs);

/// Adds to a normalized table document whatever it lacks of `histories`. No existing ref moves. The snapshot log grows
/// only as far as it has no gap.
Result<> restore_histories(boost::json::object& table, const boost::json::array& histories);

}  // namespace firn::iceberg
