#include "firn/events/rules.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/try.h"

namespace firn::events {
namespace {

// S3's limits.
constexpr std::size_t kRulesMax = 100;
constexpr std::size_t kIdBytesMax = 255;
constexpr std::size_t kFilterBytesMax = 1024;
/// Each target of a bucket reads the whole change log.
constexpr std::size_t kBucketTargetsMax = 16;
/// Bounds the work for each change.
constexpr std::size_t kRuleEventsMax = 40;

/// `other` is MinIO's name where that differs. A form upload was a Put in earlier releases, and stays one for rules
/// that name only that.
struct EventName {
  std::string_view name, wildcard, other = {};
};
/// In the order of EventType. PutRetention and PutLegalHold are MinIO's; AWS's wildcard does not select them.
constexpr auto kEventNames = std::to_array<EventName>({
    {"s3:ObjectCreated:Put", "s3:ObjectCreated:*"},
    {"s3:ObjectCreated:Copy", "s3:ObjectCreated:*"},
    {"s3:ObjectCreated:CompleteMultipartUpload", "s3:ObjectCreated:*"},
    {"s3:ObjectRemoved:Delete", "s3:ObjectRemoved:*"},
    {"s3:ObjectRemoved:DeleteMarkerCreated", "s3:ObjectRemoved:*"},
    {"s3:ObjectTagging:Put", "s3:ObjectTagging:*", "s3:ObjectCreated:PutTagging"},
    {"s3:ObjectTagging:Delete", "s3:ObjectTagging:*", "s3:ObjectCreated:DeleteTagging"},
    {"s3:ObjectRestore:Post", "s3:ObjectRestore:*"},
    {"s3:ObjectRestore:Completed", "s3:ObjectRestore:*"},
    {"s3:ObjectRestore:Delete", "s3:ObjectRestore:*"},
    {"s3:LifecycleExpiration:Delete", "s3:LifecycleExpiration:*", "s3:ObjectRemoved:Delete"},
    {"s3:LifecycleExpiration:DeleteMarkerCreated", "s3:LifecycleExpiration:*", "s3:ObjectRemoved:DeleteMarkerCreated"},
    {"s3:LifecycleTransition", "", "s3:ObjectTransition:Complete"},
    {"s3:ObjectCreated:PutRetention", "", "s3:ObjectCreated:PutRetention"},
    {"s3:ObjectCreated:PutLegalHold", "", "s3:ObjectCreated:PutLegalHold"},
    {"s3:ObjectAcl:Put", ""},
    {"s3:ObjectAccessed:Get", "s3:ObjectAccessed:*"},
    {"s3:ObjectAccessed:Head", "s3:ObjectAccessed:*"},
    {"s3:ObjectCreated:Post", "s3:ObjectCreated:*", "s3:ObjectCreated:Put"},
});
static_assert(kEventNames.size() == static_cast<std::size_t>(EventType::post) + 1);

bool selects(std::string_view pattern, const EventName& event) {
  return !pattern.empty() && (pattern == event.name || pattern == event.wildcard);
}

bool selects_other(std::string_view pattern, const EventName& event) {
  if (event.other.empty()) return false;
  return pattern == event.other || pattern == std::string(event.other.substr(0, event.other.rfind(':'))) + ":*";
}

bool selects(const Rule& rule, const EventName& event) {
  return std::ranges::any_of(rule.events, [&event](const std::string& pattern) { return selects(pattern, event); });
}

/// A name that AWS has too keeps AWS's meaning, unless the rule is MinIO's.
bool selects_other(const Rule& rule, const EventName& event) {
  return std::ranges::any_of(rule.events, [&](const std::string& pattern) {
    if (!selects_other(pattern, event)) return false;
    const auto is_of_aws = [&pattern](const EventName& each) { return selects(pattern, each); };
    return rule.is_minio() || &event == &kEventNames.back() || std::ranges::none_of(kEventNames, is_of_aws);
  });
}

bool is_named(const FilterRule& filter, std::string_view name) { return equal_ignoring_case(filter.name, name); }

std::string url_decoded(std::string_view text) { return percent_decoded_leniently(text, PlusSign::space); }

bool accepts(const FilterRule& filter, std::string_view key) {
  const auto has = [key, prefix = is_named(filter, "prefix")](std::string_view value) {
    return prefix ? key.starts_with(value) : key.ends_with(value);
  };
  return has(filter.value) || (filter.value.find_first_of("%+") != std::string::npos && has(url_decoded(filter.value)));
}

/// As on MinIO, a '*' in the filter's value stands for any text.
bool accepts_by_wildcard(const FilterRule& filter, std::string_view key) {
  const std::string whole = is_named(filter, "prefix") ? filter.value + '*' : '*' + filter.value;
  std::string_view pattern = whole;
  const std::string_view start = pattern.substr(0, pattern.find('*')), end = pattern.substr(pattern.rfind('*') + 1);
  if (key.size() < start.size() + end.size() || !key.starts_with(start) || !key.ends_with(end)) return false;
  key = key.substr(start.size(), key.size() - start.size() - end.size());
  for (pattern = pattern.substr(start.size() + 1, pattern.size() - start.size() - end.size() - 1); !pattern.empty();) {
    const std::string_view part = pattern.substr(0, pattern.find('*'));
    const std::size_t at = key.find(part);
    if (at == std::string_view::npos) return false;
    key.remove_prefix(at + part.size());
    pattern.remove_prefix(part.size() + 1);
  }
  return true;
}

/// Whether a key can pass both filters.
bool overlap(const FilterRule& a, const FilterRule& b) {
  return is_named(a, "prefix") != is_named(b, "prefix") || accepts(a, b.value) || accepts(b, a.value) ||
         accepts(a, url_decoded(b.value)) || accepts(b, url_decoded(a.value));
}

bool overlap(const Rule& a, const Rule& b) {
  if (a.target != b.target) return false;
  for (const FilterRule& filter : a.filters) {
    if (!std::ranges::all_of(b.filters, [&filter](const FilterRule& other) { return overlap(filter, other); })) {
      return false;
    }
  }
  return std::ranges::any_of(kEventNames, [&](const EventName& name) { return selects(a, name) && selects(b, name); });
}

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

Result<> check_rule(const Rule& rule) {
  if (rule.id.size() > kIdBytesMax) return invalid("ID length exceeded allowed limit of 255");
  if (rule.events.size() > kRuleEventsMax) return invalid("A configuration cannot name more than 40 events.");
  std::set<std::string> names;
  for (const FilterRule& filter : rule.filters) {
    const std::string name = is_named(filter, "prefix") ? "prefix" : "suffix";
    if (!is_named(filter, name)) return invalid("filter rule name must be either prefix or suffix");
    if (!names.insert(name).second) return invalid("Cannot specify more than one " + name + " rule in a filter.");
    if (filter.value.size() > kFilterBytesMax) {
      return invalid("Size of filter rule value cannot exceed 1024 bytes in UTF-8 representation");
    }
  }
  return Unit{};
}

}  // namespace

std::string_view event_name(EventType type) { return kEventNames.at(static_cast<std::size_t>(type)).name.substr(3); }

bool is_supported_event(std::string_view pattern) {
  return std::ranges::any_of(kEventNames, [pattern](const EventName& event) {
    return selects(pattern, event) || selects_other(pattern, event);
  });
}

Result<> check_rules(std::span<const Rule> rules) {
  if (rules.size() > kRulesMax) return invalid("A bucket cannot have more than 100 notification configurations.");
  std::set<std::string_view> ids, targets;
  for (std::size_t i = 0; i < rules.size(); ++i) {
    const Rule& rule = rules[i];
    TRY(check_rule(rule));
    if (!ids.insert(rule.id).second) return invalid("Same ID used for multiple configurations. IDs must be unique.");
    targets.insert(rule.target);
    if (std::ranges::any_of(rules.first(i), [&rule](const Rule& earlier) { return overlap(earlier, rule); })) {
      // `mc event add --ignore-existing` looks for MinIO's words.
      if (rule.is_minio()) {
        return invalid(
            "An object key name filtering rule defined with overlapping prefixes, overlapping suffixes, or "
            "overlapping combinations of prefixes and suffixes for the same event types.");
      }
      return invalid(
          "Configuration is ambiguously defined. Cannot have overlapping suffixes in two rules if the prefixes are "
          "overlapping for the same event type.");
    }
  }
  if (targets.size() > kBucketTargetsMax) return invalid("A bucket cannot send events to more than 16 targets.");
  return Unit{};
}

const Rule* find_rule(std::span<const Rule> rules, EventType type, std::string_view key) {
  const EventName& event = kEventNames.at(static_cast<std::size_t>(type));
  const auto found = std::ranges::find_if(rules, [&](const Rule& rule) {
    return (selects(rule, event) || selects_other(rule, event)) &&
           std::ranges::all_of(rule.filters, [&](const FilterRule& filter) {
             return accepts(filter, key) || (rule.is_minio() && accepts_by_wildcard(filter, key));
           });
  });
  return found == rules.end() ? nullptr : &*found;
}

std::string_view name_under(const Rule& rule, EventType type) {
  const EventName& event = kEventNames.at(static_cast<std::size_t>(type));
  return selects(rule, event) ? event.name : event.other;
}

}  // namespace firn::events
