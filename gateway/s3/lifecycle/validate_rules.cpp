#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firn/base/try.h"
#include "s3/error_elements.h"
#include "s3/lifecycle/rules_xml.h"
#include "s3/tagging.h"

namespace firn::gateway {
namespace {

using lifecycle::Filter;
using lifecycle::Rule;
using lifecycle::Transition;

// S3's limits. An object has at most ten tags, so a filter with more could select nothing.
constexpr std::size_t kLifecycleRulesMax = 1000;
constexpr std::ptrdiff_t kIdCharactersMax = 255;
constexpr std::size_t kPrefixBytesMax = 1024;
constexpr std::size_t kLifecycleTagsMax = 10;

Error invalid_request(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

Result<> check_filter(const Filter& filter) {
  if (filter.prefix && filter.prefix->size() > kPrefixBytesMax) {
    return invalid_request("The maximum size of a prefix is 1024");
  }
  if (filter.size_above && filter.size_below && *filter.size_above >= *filter.size_below) {
    return invalid_request("'ObjectSizeLessThan' has to be a value greater than 'ObjectSizeGreaterThan'.");
  }
  if (filter.tags.size() > kLifecycleTagsMax) return invalid_request("A filter cannot have more than 10 tags.");
  std::set<std::string_view> keys;
  for (const auto& tag : filter.tags) {
    if (!keys.insert(tag.first).second) return invalid_request("Duplicate Tag Keys are not allowed.");
  }
  return check_each_tag(filter.tags);
}

/// Uploads and delete markers have neither tags nor a size.
Result<> check_only_prefix(const Filter& filter, const std::string& action) {
  if (!filter.tags.empty()) return invalid_request(action + " cannot be specified with Tags.");
  if (filter.size_above || filter.size_below) return invalid_request(action + " cannot be specified with Object Size.");
  return {};
}

/// The XML names of the actions on current or on noncurrent versions.
struct ActionNames {
  std::string transition, expiration, days;
};

/// All transitions and `expires` count in the same unit: days, or a date.
Result<> check_order(const std::vector<Transition>& transitions, std::optional<std::int64_t> expires,
                     const ActionNames& names) {
  std::set<std::string_view> tiers;
  std::set<std::int64_t> times;
  for (const Transition& each : transitions) {
    if (!tiers.insert(each.tier).second) {
      return invalid_request("'StorageClass' must be different for '" + names.transition + "' actions in same 'Rule'");
    }
    const std::string unit = each.date_ms ? "Date" : names.days;
    const std::int64_t time = each.date_ms.value_or(each.days.value_or(0));
    if (!times.insert(time).second) {
      return invalid_argument("'" + unit + "' must be different for '" + names.transition + "' actions in same 'Rule'",
                              unit, {});
    }
    if (expires && *expires <= time) {
      return invalid_argument("'" + unit + "' in the " + names.expiration + " action must be greater than '" + unit +
                                  "' in the " + names.transition + " action",
                              unit, {});
    }
  }
  return {};
}

Result<> check_times(const Rule& rule) {
  const auto has_date = [](const Transition& each) { return each.date_ms.has_value(); };
  const bool dates = rule.expiration_date_ms || std::ranges::any_of(rule.transitions, has_date);
  const bool days = rule.expiration_days || !std::ranges::all_of(rule.transitions, has_date);
  if (dates && days) {
    return invalid_request("Found mixed 'Date' and 'Days' based Expiration and Transition actions in lifecycle rule");
  }
  std::optional<std::int64_t> expires = rule.expiration_date_ms;
  if (rule.expiration_days) expires = *rule.expiration_days;
  TRY(check_order(rule.transitions, expires, {"Transition", "Expiration", "Days"}));
  expires.reset();
  if (rule.noncurrent_expiration_days.value_or(0) != 0) expires = rule.noncurrent_expiration_days;
  return check_order(rule.noncurrent_transitions, expires,
                     {"NoncurrentVersionTransition", "NoncurrentVersionExpiration", "NoncurrentDays"});
}

Result<> check_rule(const Rule& rule) {
  const auto starts_character = [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; };
  if (std::ranges::count_if(rule.id, starts_character) > kIdCharactersMax) {
    return invalid_argument("ID length should not exceed allowed limit of 255", "ID", {});
  }
  TRY(check_filter(rule.filter));
  const bool has_action = rule.expiration_days || rule.expiration_date_ms || rule.expired_delete_marker.has_value() ||
                          rule.noncurrent_expiration_days || rule.abort_upload_days || !rule.transitions.empty() ||
                          !rule.noncurrent_transitions.empty();
  if (!has_action) return invalid_request("At least one action needs to be specified in a rule");
  if (rule.abort_upload_days) TRY(check_only_prefix(rule.filter, "AbortIncompleteMultipartUpload"));
  if (rule.expired_delete_marker.value_or(false)) TRY(check_only_prefix(rule.filter, "ExpiredObjectDeleteMarker"));
  const auto counts = [](const auto& action) { return action.newer_noncurrent_versions != 0; };
  if (rule.legacy_prefix && (counts(rule) || std::ranges::any_of(rule.noncurrent_transitions, counts))) {
    return invalid_request("NewerNoncurrentVersions element can only be used in a rule with a Filter.");
  }
  return check_times(rule);
}

}  // namespace

Result<> validate_lifecycle(const lifecycle::Rules& rules) {
  if (rules.rules.size() > kLifecycleRulesMax) {
    return invalid_request("The number of lifecycle rules must not exceed the allowed limit of 1000 rules");
  }
  std::set<std::string_view> ids;
  for (const Rule& rule : rules.rules) {
    TRY(check_rule(rule));
    if (!rule.id.empty() && !ids.insert(rule.id).second) {
      return invalid_argument("Rule ID must be unique. Found same ID for more than one rule", "ID", rule.id);
    }
  }
  return {};
}

}  // namespace firn::gateway
