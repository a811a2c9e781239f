#pragma once

#include <optional>

#include "firn/iceberg/catalog.h"
#include "firn/iceberg/hold_record.h"

/// Tells from a client's requests whether it has a statement under way. Malformed members count as absent.
namespace firn::iceberg {

/// An append or a change. Nothing unless the commit moves main.
std::optional<Sighting> sighting_of_commit(const TableCommit& commit);
/// For a scan report or a planning request.
Sighting sighting_of_scan(const boost::json::object& request, const TableMetadata& table);
/// Java reports the commit within a transaction before it sends it. If it then finds its files compacted, it gives up
/// without another request. Nothing unless the report is of a change.
std::optional<Sighting> sighting_of_report(const boost::json::object& report);

/// Completes the sighting, and adds it to the table's HoldRecord. A failure is only logged.
/// After an append, it returns only when the record no longer asks appends to yield.
boost::asio::awaitable<void> record_sighting(metadata::Client& client, const Caller& caller, const Loaded& table,
                                             Sighting sighting, const Clock& clock);

}  // namespace firn::iceberg
