#include "s3/notification/document.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/ids.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/events/target.h"
#include "s3/error_elements.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

struct Tags {
  std::string_view rule, arn;
};
/// In the order of Rule::Element.
constexpr auto kTags = std::to_array<Tags>({{"QueueConfiguration", "Queue"},
                                            {"TopicConfiguration", "Topic"},
                                            {"CloudFunctionConfiguration", "CloudFunction"}});

/// Without the white space of indented XML.
std::string word_of(const XmlElement& element) { return std::string(trimmed(element.text(), kWhiteSpace)); }

Result<> read_event_filter(const XmlElement& filter, events::Rule& rule) {
  for (const XmlElement& key : filter.children()) {
    if (key.name() != "S3Key") return Errc::malformed_xml;
    for (const XmlElement& element : key.children()) {
      const auto name = element.child("Name"), value = element.child("Value");
      if (element.name() != "FilterRule" || !name || !value || element.children().size() != 2) {
        return Errc::malformed_xml;
      }
      rule.filters.push_back({word_of(*name), std::string(value->text())});
    }
  }
  return Unit{};
}

Result<events::Rule> read_event_rule(const XmlElement& element) {
  const auto* const tags = std::ranges::find(kTags, element.name(), &Tags::rule);
  if (tags == kTags.end()) return Errc::malformed_xml;
  events::Rule rule{.element = static_cast<events::Rule::Element>(tags - kTags.begin())};
  std::set<std::string_view> seen;
  for (const XmlElement& child : element.children()) {
    const std::string_view name = child.name();
    if (!seen.insert(name).second && name != "Event") return Errc::malformed_xml;
    if (name == "Event") {
      rule.events.push_back(word_of(child));
    } else if (name == "Id") {
      rule.id = word_of(child);
    } else if (name == tags->arn) {
      rule.arn = word_of(child);
    } else if (name == "Filter") {
      TRY(read_event_filter(child, rule));
    } else {
      return Errc::malformed_xml;
    }
  }
  if (rule.events.empty() || !seen.contains(tags->arn)) return Errc::malformed_xml;
  if (const auto event = std::ranges::find_if_not(rule.events, events::is_supported_event);
      event != rule.events.end()) {
    return invalid_argument("The event is not supported for notifications", "Event", *event);
  }
  const auto arn = events::parse_arn(rule.arn);
  if (!arn && !rule.arn.starts_with("arn:"))
    return invalid_argument("The ARN could not be parsed", tags->arn, rule.arn);
  if (!arn) return invalid_destination(rule.arn, "Not the ARN of an event target. See firn event-target list.");
  rule.target = arn->name;
  if (rule.id.empty()) rule.id = to_string(random_uuid());
  return rule;
}

void write_event_filter(XmlWriter& xml, const events::Rule& rule) {
  if (rule.filters.empty()) return;
  xml.open("Filter");
  xml.open("S3Key");
  for (const events::FilterRule& filter : rule.filters) {
    xml.open("FilterRule");
    xml.element("Name", filter.name);
    xml.element("Value", filter.value);
    xml.close("FilterRule");
  }
  xml.close("S3Key");
  xml.close("Filter");
}

}  // namespace

Result<std::vector<events::Rule>> parse_notification(std::string_view document) {
  TRY_LET(const XmlDocument xml, XmlDocument::parse(document));
  if (xml.root().name() != "NotificationConfiguration") return Errc::malformed_xml;
  std::vector<events::Rule> rules;
  for (const XmlElement& element : xml.root().children()) {
    if (element.name() == "EventBridgeConfiguration") {
      return client_error(Errc::not_implemented, "EventBridge is not supported.");
    }
    TRY_LET(events::Rule rule, read_event_rule(element));
    rules.push_back(std::move(rule));
  }
  TRY(events::check_rules(rules));
  return rules;
}

std::string render_notification(std::span<const events::Rule> rules) {
  XmlWriter xml("NotificationConfiguration");
  for (const events::Rule& rule : rules) {
    const Tags& tags = kTags.at(static_cast<std::size_t>(rule.element));
    xml.open(tags.rule);
    xml.element("Id", rule.id);
    xml.element(tags.arn, rule.arn);
    for (const std::string& event : rule.events) xml.element("Event", event);
    write_event_filter(xml, rule);
    xml.close(tags.rule);
  }
  return std::move(xml).finish();
}

Error invalid_destination(std::string_view arn, std::string_view reason) {
  return with_elements(
      client_error(Errc::invalid_argument, "Unable to validate the following destination configurations"),
      {{"ArgumentName1", std::string(arn)}, {"ArgumentValue1", std::string(reason)}});
}

}  // namespace firn::gateway
