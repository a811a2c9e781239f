#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "firn/events/rules.h"
#include "firn/metadata/changes.h"

namespace firn::events {

/// Nothing if the change is no event.
std::optional<EventType> type_of(const metadata::Change& change);

/// The parts of an event that the change does not have.
struct RecordContext {
  std::string_view bucket, owner, region, rule_id;
  std::string_view key;  ///< In the encoding that the receiver expects.
};

/// One element of "Records" in AWS's JSON.
boost::json::object event_record(const metadata::Change& change, EventType type, const RecordContext& context);

}  // namespace firn::events
