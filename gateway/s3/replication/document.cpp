#include "s3/replication/document.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "s3/tagging.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

using Names = std::initializer_list<std::string_view>;

/// An object has no more, so a longer filter matches nothing.
constexpr std::size_t kReplicationTagsMax = 10;

Error rejected(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

Error unsupported(std::string_view name) {
  return client_error(Errc::not_implemented, std::string(name) + " is not supported in a replication rule.");
}

/// The element has no text and no other children. An unknown element could be a condition, so it is never ignored.
Result<> expect_only(const XmlElement& element, Names single, std::string_view repeated = {}) {
  if (!trimmed(element.text(), kWhiteSpace).empty()) return Errc::malformed_xml;
  std::uint32_t seen = 0;
  for (const XmlElement& child : element.children()) {
    if (!repeated.empty() && child.name() == repeated) continue;
    const auto* const found = std::ranges::find(single, child.name());
    const std::uint32_t bit = 1U << (found - single.begin());
    if (found == single.end() || (seen & bit) != 0) return Errc::malformed_xml;
    seen |= bit;
  }
  return {};
}

/// Empty if there is no such child.
Result<std::string> read_text(const XmlElement& parent, std::string_view name) {
  const auto element = parent.child(name);
  if (element && !element->children().empty()) return Errc::malformed_xml;
  return std::string(parent.child_text(name));
}

/// The <Status> of the child `name`. MinIO's client writes an empty one for an option that is not set.
Result<std::optional<bool>> read_switch(const XmlElement& parent, std::string_view name, Names children = {"Status"}) {
  const auto element = parent.child(name);
  if (!element) return std::optional<bool>();
  TRY(expect_only(*element, children));
  TRY_LET(const std::string status, read_text(*element, "Status"));
  if (status.empty()) return std::optional<bool>();
  if (status != "Enabled" && status != "Disabled") return Errc::malformed_xml;
  return std::optional<bool>(status == "Enabled");
}

Result<> expect_disabled(const XmlElement& parent, std::string_view name, Names children = {"Status"}) {
  TRY_LET(const auto enabled, read_switch(parent, name, children));
  return enabled.value_or(false) ? unsupported(name) : Result<>();
}

/// Adds the <Prefix> and <Tag> children, and returns how many are not empty. MinIO's client writes empty ones.
Result<std::size_t> read_filter_conditions(const XmlElement& parent, push::Rule& rule) {
  TRY_LET(const std::string prefix, read_text(parent, "Prefix"));
  std::size_t count = prefix.empty() ? 0 : 1;
  if (!prefix.empty()) rule.prefix = prefix;
  for (const XmlElement& tag : parent.children()) {
    if (tag.name() != "Tag") continue;
    TRY(expect_only(tag, {"Key", "Value"}));
    if (tag.children().empty()) continue;
    TRY_LET(std::string key, read_text(tag, "Key"));
    TRY_LET(std::string value, read_text(tag, "Value"));
    rule.tags.emplace_back(std::move(key), std::move(value));
    ++count;
  }
  return count;
}

Result<> read_replication_filter(const XmlElement& filter, push::Rule& rule) {
  TRY(expect_only(filter, {"Prefix", "Tag", "And"}));
  TRY_LET(const std::size_t direct, read_filter_conditions(filter, rule));
  if (const auto conjunction = filter.child("And")) {
    TRY(expect_only(*conjunction, {"Prefix"}, "Tag"));
    TRY_LET(const std::size_t joined, read_filter_conditions(*conjunction, rule));
    rule.conjunction = joined > 0;
  }
  if (direct > (rule.conjunction ? 0 : 1)) return Errc::malformed_xml;
  if (rule.tags.size() > kReplicationTagsMax) return rejected("A filter cannot have more than 10 tags.");
  return check_each_tag(rule.tags);
}

Result<> read_destination(const XmlElement& parent, push::Rule& rule) {
  const auto element = parent.child("Destination");
  if (!element || !element->child("Bucket")) return Errc::malformed_xml;
  for (const std::string_view name : {"Account", "AccessControlTranslation"}) {
    if (element->child(name)) return unsupported(name);
  }
  TRY(expect_only(*element, {"Bucket", "StorageClass", "ReplicationTime", "Metrics", "EncryptionConfiguration"}));
  TRY(expect_disabled(*element, "ReplicationTime", {"Status", "Time"}));
  TRY(expect_disabled(*element, "Metrics", {"Status", "EventThreshold"}));
  TRY_LET(rule.arn, read_text(*element, "Bucket"));
  TRY_LET(rule.storage_class, read_text(*element, "StorageClass"));
  if (const auto encryption = element->child("EncryptionConfiguration")) {
    TRY(expect_only(*encryption, {"ReplicaKmsKeyID"}));
    TRY_LET(rule.replica_kms_key, read_text(*encryption, "ReplicaKmsKeyID"));
  }
  return {};
}

Result<> read_options(const XmlElement& element, push::Rule& rule) {
  TRY_LET(const auto deletes, read_switch(element, "DeleteReplication"));
  if (deletes.value_or(false)) {
    return client_error(Errc::not_implemented,
                        "DeleteReplication is not supported: Firn never deletes a version at the target. With mc, add "
                        "'--replicate delete-marker,existing-objects'. For an exact copy, use 'firn site add'.");
  }
  TRY_LET(const auto existing, read_switch(element, "ExistingObjectReplication"));
  rule.existing_objects = existing.value_or(false);
  const auto criteria = element.child("SourceSelectionCriteria");
  if (!criteria) return {};
  TRY(expect_only(*criteria, {"SseKmsEncryptedObjects", "ReplicaModifications"}));
  TRY_LET(rule.sse_kms_objects, read_switch(*criteria, "SseKmsEncryptedObjects"));
  TRY_LET(rule.replica_modifications, read_switch(*criteria, "ReplicaModifications"));
  return {};
}

/// A rule with a <Filter> must have these elements, and one without must not.
Result<> check_schema(const XmlElement& element, const push::Rule& rule) {
  for (const std::string_view name : {"DeleteMarkerReplication", "Priority"}) {
    if (element.child(name).has_value() != rule.legacy) continue;
    return rejected(std::string(name) + (rule.legacy ? " cannot be used" : " must be specified") +
                    " for this version of Cross Region Replication configuration schema.");
  }
  if (rule.legacy && rule.replica_modifications) return rejected("ReplicaModifications needs a rule with a Filter.");
  return {};
}

Result<std::uint32_t> read_priority(const XmlElement& element) {
  TRY_LET(const std::string text, read_text(element, "Priority"));
  const auto value = parse_number<std::int32_t>(trimmed(text, kWhiteSpace));
  if (!value) return Errc::malformed_xml;
  if (*value < 0) return rejected("Priority must be between 0 and 2147483647.");
  return static_cast<std::uint32_t>(*value);
}

Result<push::Rule> read_replication_rule(const XmlElement& element) {
  TRY(expect_only(element, {"ID", "Status", "Priority", "Prefix", "Filter", "Destination", "DeleteMarkerReplication",
                            "DeleteReplication", "ExistingObjectReplication", "SourceSelectionCriteria"}));
  push::Rule rule;
  TRY_LET(rule.id, read_text(element, "ID"));
  TRY_LET(const std::string status, read_text(element, "Status"));
  if (status != "Enabled" && status != "Disabled") return Errc::malformed_xml;
  rule.enabled = status == "Enabled";
  const auto filter = element.child("Filter");
  if (filter && element.child("Prefix")) return Errc::malformed_xml;
  rule.legacy = !filter;
  TRY(read_destination(element, rule));
  TRY(read_options(element, rule));
  TRY(check_schema(element, rule));
  if (!filter) {
    TRY_LET(rule.prefix, read_text(element, "Prefix"));
    rule.delete_markers = true;
    return rule;
  }
  TRY(read_replication_filter(*filter, rule));
  TRY_LET(rule.priority, read_priority(element));
  TRY_LET(const auto markers, read_switch(element, "DeleteMarkerReplication"));
  rule.delete_markers = markers.value_or(false);
  return rule;
}

void write_status(XmlWriter& xml, bool enabled) { xml.plain("Status", enabled ? "Enabled" : "Disabled"); }

void write_switch(XmlWriter& xml, std::string_view name, bool enabled) {
  xml.open(name);
  write_status(xml, enabled);
  xml.close(name);
}

void write_replication_filter(XmlWriter& xml, const push::Rule& rule) {
  xml.open("Filter");
  if (rule.conjunction) xml.open("And");
  if (rule.tags.empty() || !rule.prefix.empty()) xml.element("Prefix", rule.prefix);
  for (const auto& [key, value] : rule.tags) {
    xml.open("Tag");
    xml.element("Key", key);
    xml.element("Value", value);
    xml.close("Tag");
  }
  if (rule.conjunction) xml.close("And");
  xml.close("Filter");
}

void write_rule(XmlWriter& xml, const push::Rule& rule) {
  xml.open("Rule");
  xml.element("ID", rule.id);
  write_status(xml, rule.enabled);
  if (rule.legacy) {
    xml.element("Prefix", rule.prefix);
  } else {
    xml.number("Priority", rule.priority);
    write_replication_filter(xml, rule);
    write_switch(xml, "DeleteMarkerReplication", rule.delete_markers);
  }
  if (rule.existing_objects) write_switch(xml, "ExistingObjectReplication", true);
  if (rule.replica_modifications || rule.sse_kms_objects) {
    xml.open("SourceSelectionCriteria");
    if (rule.sse_kms_objects) write_switch(xml, "SseKmsEncryptedObjects", *rule.sse_kms_objects);
    if (rule.replica_modifications) write_switch(xml, "ReplicaModifications", *rule.replica_modifications);
    xml.close("SourceSelectionCriteria");
  }
  xml.open("Destination");
  xml.element("Bucket", rule.arn);
  xml.optional("StorageClass", rule.storage_class);
  if (!rule.replica_kms_key.empty()) {
    xml.open("EncryptionConfiguration");
    xml.element("ReplicaKmsKeyID", rule.replica_kms_key);
    xml.close("EncryptionConfiguration");
  }
  xml.close("Destination");
  xml.close("Rule");
}

}  // namespace

Result<push::Configuration> parse_replication(std::string_view document) {
  TRY_LET(const XmlDocument parsed, XmlDocument::parse(document));
  const XmlElement root = parsed.root();
  if (root.name() != "ReplicationConfiguration") return Errc::malformed_xml;
  TRY(expect_only(root, {"Role"}, "Rule"));
  push::Configuration configuration;
  TRY_LET(configuration.role, read_text(root, "Role"));
  for (const XmlElement& element : root.children()) {
    if (element.name() != "Rule") continue;
    TRY_LET(push::Rule rule, read_replication_rule(element));
    configuration.rules.push_back(std::move(rule));
  }
  if (configuration.rules.empty()) return Errc::malformed_xml;
  TRY(push::check_rules(configuration.rules));
  return configuration;
}

std::string render_replication(const push::Configuration& configuration) {
  XmlWriter xml("ReplicationConfiguration");
  xml.element("Role", configuration.role);
  for (const push::Rule& rule : configuration.rules) write_rule(xml, rule);
  return std::move(xml).finish();
}

}  // namespace firn::gateway
