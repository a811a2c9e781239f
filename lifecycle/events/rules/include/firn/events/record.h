#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "firn/events/configuration.h"
#include "firn/events/rules.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/client.h"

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

/// Turns such a record into MinIO's. `name` begins with "s3:".
void use_minio_form(boost::json::object& record, const metadata::Change& change, std::string_view name);
/// The version that the change has left, unless it is gone by now. The change log lacks its headers.
Task<std::optional<metadata::Object>> find_changed_version(metadata::Client& client, BucketId bucket,
                                                           const metadata::Change& change);
/// Adds MinIO's `contentType` and `userMetadata`.
void add_minio_metadata(boost::json::object& record, const metadata::Attributes& attributes);

struct Message {
  std::string key;  ///< "BUCKET/KEY".
  std::string json;
  bool confirmed = false;  ///< The target has accepted it.
};

struct Event {
  const metadata::Change& change;
  EventType type;
  const metadata::Attributes* attributes;  ///< The version's attributes, or null.
};

/// The event in AWS's or MinIO's JSON, for a rule of the configuration that selects it.
Message event_message(const Event& event, const Rule& rule, const Configuration& configuration,
                      std::string_view region);

}  // namespace firn::events
