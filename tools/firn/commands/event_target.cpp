#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "command.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "remote_credentials.h"
#include "request.h"
#include "target_requests.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;

constexpr Option kEventTargetName{"NAME", Kind::text, "", "The target's name, which is part of its ARN.", true};

constexpr Option kEventTargetAddOptions[]{
    kEventTargetName,
    {"--url", Kind::text, "URL", "The URL of a webhook."},
    {"--brokers", Kind::text, "HOST:PORT,...", "The bootstrap brokers of a Kafka cluster."},
    {"--topic", Kind::text, "TOPIC", "The Kafka topic."},
    {"--redis", Kind::text, "HOST:PORT", "The address of a Redis server."},
    {"--key", Kind::text, "KEY", "The Redis key."},
    {"--format", Kind::choice, "namespace|access",
     "Keep a Redis hash of the objects (namespace, the default), or a list of all events (access)."},
    {"--tls", Kind::flag, "", "Connect to Kafka or Redis with TLS."},
    {"--auth", Kind::choice, "none|bearer|plain|scram-sha-256|scram-sha-512|password",
     "The default is none without credentials, else bearer for a webhook, SASL plain for Kafka and password for "
     "Redis."},
    {"--credentials-file", Kind::existing_file, "FILE", "Read the two variables from this file's NAME=VALUE lines."},
    remote_ca_option("--target-ca-file", "Trust only these PEM certificates for the target."),
    {"--skip-check", Kind::flag, "", "Add the target without connecting to it."},
    {"--replace", Kind::flag, "", "Change the settings of an existing target. Its backlog is kept."},
};
constexpr Option kEventTargetNameOptions[]{kEventTargetName};

constexpr TargetRoutes kEventTargetRoutes{"event-targets"};

struct EventTargetType {
  std::string_view name;
  const char* option;  ///< Selects the type, and names its server.
  const char* server_member;
  const char* destination_member;  ///< The place within the server, or null.
  std::string_view auth;           ///< The default with credentials.
};
constexpr EventTargetType kEventTargetTypes[]{
    {"webhook", "--url", "url", nullptr, "bearer"},
    {"kafka", "--brokers", "brokers", "topic", "plain"},
    {"redis", "--redis", "address", "key", "password"},
};

Result<boost::json::object> target_authentication(const EventTargetType& type, const Arguments& arguments,
                                                  const Environment& environment) {
  std::string auth = arguments.text("--auth");
  TRY_LET(Credential given, read_remote_credential(arguments.text("--credentials-file"), environment));
  if (auth.empty() && !given.secret_key.empty()) auth = type.auth;
  boost::json::object fields;
  if (auth.empty() || auth == "none") return fields;
  const bool sasl = auth == "plain" || auth.starts_with("scram-");
  if (type.auth != (sasl ? "plain" : auth)) {
    return usage("--auth bearer is for webhooks, SASL is for Kafka, and password is for Redis");
  }
  if (sasl) {
    if (given.access_key.empty()) given.access_key = prompt_for("User name");
    if (given.access_key.empty()) return usage("set FIRN_REMOTE_ACCESS_KEY to the user name");
    fields["sasl"] = auth;
  }
  if (auth != "bearer") fields["user"] = given.access_key;
  if (given.secret_key.empty()) given.secret_key = prompt_for(auth == "bearer" ? "Token" : "Password");
  if (given.secret_key.empty()) return usage("set FIRN_REMOTE_SECRET_KEY to the token or the password");
  fields["secret"] = given.secret_key;
  return fields;
}

Result<boost::json::object> event_target_settings(const Arguments& arguments, const Environment& environment) {
  const auto is_given = [&arguments](const EventTargetType& type) { return !arguments.text(type.option).empty(); };
  if (std::ranges::count_if(kEventTargetTypes, is_given) != 1) {
    return usage("give either --url, or --brokers and --topic, or --redis and --key");
  }
  const EventTargetType& type = *std::ranges::find_if(kEventTargetTypes, is_given);
  TRY_LET(boost::json::object body, target_authentication(type, arguments, environment));
  body["type"] = type.name;
  body[type.server_member] = arguments.text(type.option);
  const std::string &key = arguments.text("--key"), &format = arguments.text("--format");
  if (type.name == "redis") {
    body["key"] = key;
    body["format"] = format.empty() ? "namespace" : format;
  } else if (!key.empty() || !format.empty()) {
    return usage("--key and --format are for Redis");
  }
  body["topic"] = arguments.text("--topic");
  body["tls"] = arguments.flag("--tls");
  body["skip_check"] = arguments.flag("--skip-check");
  TRY(add_authorities(arguments, body));
  return body;
}

Report render_event_target_add(const boost::json::object& result, const Arguments&) {
  return {fmt::format("Added event target {}. Use this ARN in a bucket's notification configuration:\n{}\n",
                      text_at(result, "name"), text_at(result, "arn"))};
}

std::string warnings_of(const boost::json::object& target) {
  std::string warnings;
  for (const auto& each : array_at(target, "buckets")) {
    const auto& bucket = each.as_object();
    const std::string subject = text_at(target, "name") + ", bucket " + text_at(bucket, "bucket");
    if (const std::string error = text_at(bucket, "last_error"); !error.empty()) {
      warnings += fmt::format("{}: delivery is failing: {}\n", subject, error);
    }
    if (const auto gaps = number_in(bucket, "gaps"); gaps > 0) {
      warnings += fmt::format("{}: events were lost in {} ({})\n", subject, format_count(gaps, "gap"),
                              format_count(number_in(bucket, "skipped_changes"), "change"));
    }
  }
  return warnings;
}

Report render_event_target_list(const boost::json::object& result, const Arguments&) {
  const auto targets = array_at(result, "targets");
  if (targets.empty()) return {"No event target is configured.\n"};
  Table table({"NAME", "ARN", "DESTINATION", "BUCKETS", "LAG"});
  std::string warnings;
  for (const auto& each : targets) {
    const auto& target = each.as_object();
    const std::string type = text_at(target, "type");
    const auto* const row = std::ranges::find(kEventTargetTypes, type, &EventTargetType::name);
    std::string destination = row == std::end(kEventTargetTypes) ? type : text_at(target, row->server_member);
    if (row != std::end(kEventTargetTypes) && row->destination_member != nullptr) {
      destination = text_at(target, row->destination_member) + " at " + destination;
    }
    const auto changes = number_in(target, "lag_changes");
    const std::string lag = format_count(changes, "change") + ", " + format_duration(number_in(target, "lag_seconds"));
    table.add({text_at(target, "name"), text_at(target, "arn"), destination,
               std::to_string(array_at(target, "buckets").size()), changes == 0 ? "none" : lag});
    warnings += warnings_of(target);
  }
  return {table.text() + warnings};
}

Report render_event_target_check(const boost::json::object& result, const Arguments&) {
  return {"Event target " + text_at(result, "name") + " passed the check.\n"};
}

Report render_event_target_remove(const boost::json::object& result, const Arguments&) {
  std::string text = "Removed event target " + text_at(result, "name") + ".";
  if (const auto discarded = number_in(result, "discarded_changes"); discarded > 0) {
    text += " Discarded its backlog of " + format_count(discarded, "change") + ".";
  }
  return {text + "\n"};
}

}  // namespace

extern const Command kEventTargetAdd{
    .name = "event-target add",
    .summary = "Add a webhook, a Kafka topic or a Redis key that buckets can send events to.",
    .options = kEventTargetAddOptions,
    .request = request_target_add<kEventTargetRoutes, event_target_settings>,
    .render = render_event_target_add,
    .details =
        "For a webhook's bearer token, set FIRN_REMOTE_SECRET_KEY. For SASL, set FIRN_REMOTE_ACCESS_KEY to the user "
        "name and FIRN_REMOTE_SECRET_KEY to the password. Redis takes the same, and its user name is optional. With "
        "--auth, a missing value is asked for on the terminal."};

extern const Command kEventTargetList{.name = "event-target list",
                                      .summary = "List the event targets with their ARNs, lag and errors.",
                                      .request = request_target_list<kEventTargetRoutes>,
                                      .render = render_event_target_list};

extern const Command kEventTargetCheck{.name = "event-target check",
                                       .summary = "Test the connection to an event target.",
                                       .options = kEventTargetNameOptions,
                                       .request = request_target_check<kEventTargetRoutes>,
                                       .render = render_event_target_check,
                                       .details =
                                           "A webhook receives an s3:TestEvent message. Kafka is asked for the leaders "
                                           "of the topic's partitions, and Redis for the type of the key."};

extern const Command kEventTargetRemove{.name = "event-target remove",
                                        .summary = "Remove an event target that no bucket uses.",
                                        .options = kEventTargetNameOptions,
                                        .request = request_target_remove<kEventTargetRoutes>,
                                        .render = render_event_target_remove,
                                        .details = "Its credentials and its undelivered events are deleted."};

}  // namespace firn::cli
