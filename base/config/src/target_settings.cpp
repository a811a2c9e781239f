#include "target_settings.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string_view>

#include "firn/base/ascii.h"
#include "firn/config/quantities.h"

namespace firn::config {
namespace {

/// The variables of one target: PREFIX, the setting, and `suffix`, which is empty or "_NAME".
struct TargetVariables {
  std::string_view prefix;
  std::string suffix;
  Variables& variables;

  std::string text(std::string_view setting) const {
    return variables.text(std::string(prefix).append(setting) + suffix);
  }
  bool is_on(std::string_view setting) const { return parse_boolean(text(setting)) == true; }
};

EventTarget read_webhook(const TargetVariables& given) {
  return {.type = "webhook", .url = given.text("ENDPOINT"), .secret = given.text("AUTH_TOKEN")};
}

EventTarget read_kafka(const TargetVariables& given) {
  EventTarget target{
      .type = "kafka", .brokers = given.text("BROKERS"), .topic = given.text("TOPIC"), .tls = given.is_on("TLS")};
  if (!given.is_on("SASL")) return target;
  const std::string mechanism = lower_case(given.text("SASL_MECHANISM"));
  target.sasl = mechanism == "sha256" ? "scram-sha-256" : mechanism == "sha512" ? "scram-sha-512" : "plain";
  target.user = given.text("SASL_USERNAME");
  target.secret = given.text("SASL_PASSWORD");
  return target;
}

EventTarget read_redis(const TargetVariables& given) {
  EventTarget target{.type = "redis",
                     .address = given.text("ADDRESS"),
                     .key = given.text("KEY"),
                     .format = lower_case(given.text("FORMAT")),
                     .user = given.text("USER"),
                     .secret = given.text("PASSWORD")};
  if (target.format.empty()) target.format = "namespace";
  if (target.secret.empty()) target.user.clear();  // As in MinIO.
  return target;
}

struct TargetGroup {
  std::string_view prefix;
  EventTarget (&read)(const TargetVariables&);
};

/// The first target with a name gets it. Append new groups, so that an upgrade takes no name from a target in use.
constexpr auto kTargetGroups = std::to_array<TargetGroup>({
    {"MINIO_NOTIFY_WEBHOOK_", read_webhook},
    {"MINIO_NOTIFY_KAFKA_", read_kafka},
    {"MINIO_AUDIT_WEBHOOK_", read_webhook},
    {"MINIO_AUDIT_KAFKA_", read_kafka},
    {"MINIO_NOTIFY_REDIS_", read_redis},
});

/// Nothing if the target is not enabled.
std::optional<EventTarget> read_event_target(const TargetGroup& group, const std::string& suffix,
                                             Variables& variables) {
  const TargetVariables given{group.prefix, suffix, variables};
  if (!given.is_on("ENABLE")) return std::nullopt;
  // The change log is the queue.
  for (const std::string_view unneeded : {"QUEUE_DIR", "QUEUE_LIMIT", "QUEUE_SIZE"}) given.text(unneeded);
  EventTarget target = group.read(given);
  target.name = suffix.empty() ? "_" : suffix.substr(1);  // MinIO's name of the default target.
  return target;
}

}  // namespace

std::vector<EventTarget> read_event_targets(std::vector<std::string> names, Variables& variables, Config& config) {
  for (const auto& [name, value] : variables.from_file()) names.push_back(name);
  const std::set<std::string> sorted(names.begin(), names.end());
  std::vector<EventTarget> targets;
  for (const TargetGroup& group : kTargetGroups) {
    const std::string enable = std::string(group.prefix) + "ENABLE";
    const bool is_audit = group.prefix.starts_with("MINIO_AUDIT_");
    for (const std::string& name : sorted) {
      if (name != enable && !name.starts_with(enable + '_')) continue;
      auto target = read_event_target(group, name.substr(enable.size()), variables);
      if (!target) continue;
      if (is_audit) target->name = "minio-audit";
      if (is_audit && !config.audit_target.empty()) {
        config.warnings.push_back(name + " is ignored: the audit records already go to " + config.audit_target);
      } else if (std::ranges::count(targets, target->name, &EventTarget::name) != 0) {
        config.warnings.push_back(name + " is ignored: another event target has the name " + target->name);
      } else {
        if (is_audit) config.audit_target = target->name;
        targets.push_back(*std::move(target));
      }
    }
  }
  return targets;
}

}  // namespace firn::config
