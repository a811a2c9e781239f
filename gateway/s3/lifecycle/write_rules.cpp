#include <utility>

#include "firn/base/time_formats.h"
#include "s3/lifecycle/rules_xml.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

void write_lifecycle_filter(XmlWriter& xml, const lifecycle::Filter& filter) {
  xml.open("Filter");
  if (filter.is_conjunction) xml.open("And");
  if (filter.prefix) xml.element("Prefix", *filter.prefix);
  for (const auto& [key, value] : filter.tags) {
    xml.open("Tag");
    xml.element("Key", key);
    xml.element("Value", value);
    xml.close("Tag");
  }
  if (filter.size_above) xml.number("ObjectSizeGreaterThan", *filter.size_above);
  if (filter.size_below) xml.number("ObjectSizeLessThan", *filter.size_below);
  if (filter.is_conjunction) xml.close("And");
  xml.close("Filter");
}

void write_transition(XmlWriter& xml, const lifecycle::Transition& transition, bool current) {
  const std::string_view name = current ? "Transition" : "NoncurrentVersionTransition";
  xml.open(name);
  if (transition.days) xml.number(current ? "Days" : "NoncurrentDays", *transition.days);
  if (transition.date_ms) xml.plain("Date", iso8601(*transition.date_ms));
  if (transition.newer_noncurrent_versions != 0) {
    xml.number("NewerNoncurrentVersions", transition.newer_noncurrent_versions);
  }
  xml.element("StorageClass", transition.tier);
  xml.close(name);
}

void write_expirations(XmlWriter& xml, const lifecycle::Rule& rule) {
  if (rule.expiration_days || rule.expiration_date_ms || rule.expired_delete_marker.has_value()) {
    xml.open("Expiration");
    if (rule.expiration_days) xml.number("Days", *rule.expiration_days);
    if (rule.expiration_date_ms) xml.plain("Date", iso8601(*rule.expiration_date_ms));
    if (rule.expired_delete_marker.has_value()) xml.boolean("ExpiredObjectDeleteMarker", *rule.expired_delete_marker);
    xml.close("Expiration");
  }
  if (rule.noncurrent_expiration_days) {
    xml.open("NoncurrentVersionExpiration");
    if (*rule.noncurrent_expiration_days != 0) xml.number("NoncurrentDays", *rule.noncurrent_expiration_days);
    if (rule.newer_noncurrent_versions != 0) xml.number("NewerNoncurrentVersions", rule.newer_noncurrent_versions);
    xml.close("NoncurrentVersionExpiration");
  }
  if (rule.abort_upload_days) {
    xml.open("AbortIncompleteMultipartUpload");
    xml.number("DaysAfterInitiation", *rule.abort_upload_days);
    xml.close("AbortIncompleteMultipartUpload");
  }
}

}  // namespace

std::string write_lifecycle(const lifecycle::Rules& rules) {
  XmlWriter xml("LifecycleConfiguration");
  for (const lifecycle::Rule& rule : rules.rules) {
    xml.open("Rule");
    xml.element("ID", rule.id);
    if (rule.legacy_prefix) {
      xml.element("Prefix", rule.filter.prefix.value_or(""));
    } else {
      write_lifecycle_filter(xml, rule.filter);
    }
    xml.plain("Status", rule.enabled ? "Enabled" : "Disabled");
    for (const auto& transition : rule.transitions) write_transition(xml, transition, true);
    for (const auto& transition : rule.noncurrent_transitions) write_transition(xml, transition, false);
    write_expirations(xml, rule);
    xml.close("Rule");
  }
  return std::move(xml).finish();
}

}  // namespace firn::gateway
