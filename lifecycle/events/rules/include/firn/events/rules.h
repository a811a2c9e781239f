#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

namespace firn::events {

enum class EventType : std::uint8_t {
  put,
  copy,
  upload_completed,
  removed,
  marker_created,
  tags_put,
  tags_deleted,
  restore_requested,
  restore_completed,
  restore_ended,
  expired,
  expired_by_marker,
  transitioned,
  retention_put,
  legal_hold_put,
  acl_put,
  got,
  got_head,
  post,
};

/// The name in an event message, such as "ObjectCreated:Put".
std::string_view event_name(EventType type);
/// Whether this name of a configuration, such as "s3:ObjectCreated:*", selects an event that Firn sends. It may be
/// AWS's name or MinIO's.
bool is_supported_event(std::string_view pattern);
inline bool is_read_event(std::string_view pattern) { return pattern.starts_with("s3:ObjectAccessed:"); }

// Both structs are stored by member position (wire.h): append only.
struct FilterRule {
  std::string name;  ///< "prefix" or "suffix", in the case that the client used.
  std::string value;
  friend bool operator==(const FilterRule&, const FilterRule&) = default;
};

struct Rule {
  /// The XML element that holds the rule. It has no effect on delivery.
  enum class Element : std::uint8_t { queue = 0, topic = 1, function = 2 };
  Element element = Element::queue;
  std::string id;
  std::string arn;
  std::string target;  ///< The name in `arn`.
  std::vector<std::string> events;
  std::vector<FilterRule> filters;

  /// Such a rule has MinIO's wildcards, and gets MinIO's messages.
  bool is_minio() const { return arn.starts_with("arn:minio:"); }
  friend bool operator==(const Rule&, const Rule&) = default;
};

/// Errc::invalid_argument, with S3's message: a limit is exceeded, an id is repeated, a filter is invalid, or two rules
/// could send the same event to the same target.
Result<> check_rules(std::span<const Rule> rules);

/// The first rule that selects the event, or null. A filter's value may be literal, or URL-encoded as AWS requires.
const Rule* find_rule(std::span<const Rule> rules, EventType type, std::string_view key);

/// The event's name under a rule that selects it, with "s3:". It is one that the rule names.
std::string_view name_under(const Rule& rule, EventType type);

}  // namespace firn::events
