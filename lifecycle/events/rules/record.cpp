#include "firn/events/record.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <string>
#include <utility>

#include "firn/base/percent_encoding.h"
#include "firn/base/time_formats.h"
#include "firn/metadata/checked_change.h"

namespace firn::events {
namespace {

namespace json = boost::json;
using metadata::Cause;
using metadata::Change;

/// AWS has version 2.3 for lifecycle, tagging and ACL events, and for the end of a restore.
std::string_view version_of(EventType type) {
  const std::string_view name = event_name(type);
  const bool newer = name.starts_with("Lifecycle") || name.starts_with("ObjectTagging") || type == EventType::acl_put;
  return newer || type == EventType::restore_ended ? "2.3" : "2.1";
}

json::object object_json(const Change& change, std::string_view key) {
  json::object object{{"key", key}};
  if (change.kind != Change::Kind::version_removed && change.kind != Change::Kind::marker_added) {
    object["size"] = change.size_bytes;
    object["eTag"] = change.etag;
  }
  if (!change.version.is_null()) object["versionId"] = metadata::to_string(change.version);
  object["sequencer"] = fmt::format("{:016X}", change.position.sequence);
  return object;
}

json::object member(std::string_view name, json::value value) {
  json::object object;
  object[name] = std::move(value);
  return object;
}

std::string_view principal_of(const Cause& cause) {
  if (!cause.principal.empty()) return cause.principal;
  return cause.kind == Cause::Kind::lifecycle ? "s3.amazonaws.com" : "firn";
}

}  // namespace

std::optional<EventType> type_of(const Change& change) {
  const bool lifecycle = change.cause.kind == Cause::Kind::lifecycle;
  // Firn's own moves between a tier's objects, and failed restores, are no events.
  const bool moved = change.kind == Change::Kind::transitioned || change.kind == Change::Kind::restore_ended;
  if (moved && change.cause.kind == Cause::Kind::maintenance) return std::nullopt;
  switch (change.kind) {
    case Change::Kind::put:
      if (change.cause.kind == Cause::Kind::form) return EventType::post;
      return change.cause.kind == Cause::Kind::copy ? EventType::copy : EventType::put;
    case Change::Kind::upload_completed:
      return EventType::upload_completed;
    case Change::Kind::marker_added:
      return lifecycle ? EventType::expired_by_marker : EventType::marker_created;
    case Change::Kind::version_removed:
      return lifecycle ? EventType::expired : EventType::removed;
    case Change::Kind::tags_changed:
      return metadata::is_acl_change(change) ? EventType::acl_put : EventType::tags_put;
    case Change::Kind::tags_removed:
      return EventType::tags_deleted;
    case Change::Kind::retention_changed:
      return EventType::retention_put;
    case Change::Kind::legal_hold_changed:
      return EventType::legal_hold_put;
    case Change::Kind::transitioned:
      return EventType::transitioned;
    case Change::Kind::restore_requested:
      return EventType::restore_requested;
    case Change::Kind::restored:
      return EventType::restore_completed;
    case Change::Kind::restore_ended:
      return EventType::restore_ended;
    default:
      return std::nullopt;
  }
}

json::object event_record(const Change& change, EventType type, const RecordContext& context) {
  const json::object bucket{{"name", context.bucket},
                            {"ownerIdentity", member("principalId", json::string(context.owner))},
                            {"arn", "arn:aws:s3:::" + std::string(context.bucket)}};
  json::object record{{"eventVersion", version_of(type)},
                      {"eventSource", "aws:s3"},
                      {"awsRegion", context.region},
                      {"eventTime", rfc3339(change.time_ms)},
                      {"eventName", event_name(type)}};
  record["userIdentity"] = member("principalId", json::string(principal_of(change.cause)));
  record["requestParameters"] = member("sourceIPAddress", json::string(change.cause.source_address));
  record["responseElements"] = json::object{{"x-amz-request-id", change.cause.request_id}, {"x-amz-id-2", ""}};
  record["s3"] = json::object{{"s3SchemaVersion", "1.0"},
                              {"configurationId", context.rule_id},
                              {"bucket", bucket},
                              {"object", object_json(change, context.key)}};
  if (type == EventType::got || type == EventType::got_head) {
    record["s3"].at("object").as_object().erase("sequencer");
  } else if (type == EventType::transitioned) {
    record["lifecycleEventData"] =
        member("transitionEventData", member("destinationStorageClass", json::string(change.value)));
  } else if (type == EventType::restore_completed) {
    record["glacierEventData"] =
        member("restoreEventData", member("lifecycleRestoreStorageClass", json::string(change.value)));
  }
  return record;
}

Message event_message(const Event& event, const Rule& rule, const Configuration& configuration,
                      std::string_view region) {
  const auto& [change, type, attributes] = event;
  std::string key = percent_encoded(change.key, std::string(kUnreservedMarks) + (rule.is_minio() ? " " : "/ "));
  std::ranges::replace(key, ' ', '+');
  json::object record = event_record(change, type, {configuration.bucket, configuration.owner, region, rule.id, key});
  const std::string_view name = name_under(rule, type);
  record["eventName"] = name.substr(name.find(':') + 1);
  Message message{.key = configuration.bucket + '/' + change.key, .json = {}};
  json::object whole;
  if (rule.is_minio()) {
    use_minio_form(record, change, name);
    if (attributes != nullptr) add_minio_metadata(record, *attributes);
    whole["EventName"] = name;
    whole["Key"] = message.key;
  }
  whole["Records"].emplace_array().push_back(std::move(record));
  message.json = json::serialize(whole);
  return message;
}

}  // namespace firn::events
