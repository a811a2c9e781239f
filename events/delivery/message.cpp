#include "message.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <ctime>
#include <utility>

#include "firn/metadata/checked_change.h"
#include "firn/outbound/url.h"

namespace firn::events {
namespace {

namespace json = boost::json;
using metadata::Cause;
using metadata::Change;

std::optional<EventType> type_of(const Change& change) {
  const bool lifecycle = change.cause.kind == Cause::Kind::lifecycle;
  // Firn's own moves between a tier's objects, and failed restores, are no events.
  const bool moved = change.kind == Change::Kind::transitioned || change.kind == Change::Kind::restore_ended;
  if (moved && change.cause.kind == Cause::Kind::maintenance) return std::nullopt;
  switch (change.kind) {
    case Change::Kind::put:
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

/// AWS has version 2.3 for lifecycle, tagging and ACL events, and for the end of a restore.
std::string_view version_of(EventType type) {
  const std::string_view name = event_name(type);
  const bool newer = name.starts_with("Lifecycle") || name.starts_with("ObjectTagging") || type == EventType::acl_put;
  return newer || type == EventType::restore_ended ? "2.3" : "2.1";
}

std::string iso_time(UnixMs time_ms) {
  const std::time_t seconds = time_ms / 1000;
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday,
                     utc.tm_hour, utc.tm_min, utc.tm_sec, time_ms % 1000);
}

json::object object_json(const Change& change) {
  std::string key = outbound::percent_encode(change.key, "/ ");
  std::ranges::replace(key, ' ', '+');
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

std::optional<Message> make_message(const Change& change, const Configuration& configuration, std::string_view region) {
  if (change.replayed) return std::nullopt;  // The site that made the change reports it.
  const auto type = type_of(change);
  const Rule* const rule = type ? find_rule(configuration.rules, *type, change.key) : nullptr;
  if (rule == nullptr) return std::nullopt;
  const json::object bucket{{"name", configuration.bucket},
                            {"ownerIdentity", member("principalId", json::string(configuration.owner))},
                            {"arn", "arn:aws:s3:::" + configuration.bucket}};
  json::object record{{"eventVersion", version_of(*type)},
                      {"eventSource", "aws:s3"},
                      {"awsRegion", region},
                      {"eventTime", iso_time(change.time_ms)},
                      {"eventName", event_name(*type)}};
  record["userIdentity"] = member("principalId", json::string(principal_of(change.cause)));
  record["requestParameters"] = member("sourceIPAddress", json::string(change.cause.source_address));
  record["responseElements"] = json::object{{"x-amz-request-id", change.cause.request_id}, {"x-amz-id-2", ""}};
  record["s3"] = json::object{
      {"s3SchemaVersion", "1.0"}, {"configurationId", rule->id}, {"bucket", bucket}, {"object", object_json(change)}};
  if (type == EventType::transitioned) {
    record["lifecycleEventData"] =
        member("transitionEventData", member("destinationStorageClass", json::string(change.value)));
  } else if (type == EventType::restore_completed) {
    record["glacierEventData"] =
        member("restoreEventData", member("lifecycleRestoreStorageClass", json::string(change.value)));
  }
  return Message{configuration.bucket + '/' + change.key, "{\"Records\":[" + json::serialize(record) + "]}"};
}

std::string test_message(UnixMs now_ms) {
  return json::serialize(json::object{{"Service", "Amazon S3"}, {"Event", "s3:TestEvent"}, {"Time", iso_time(now_ms)}});
}

}  // namespace firn::events
