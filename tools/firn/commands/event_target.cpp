#include <fmt/format.h>

#include <string>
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
    {"--tls", Kind::flag, "", "Connect to the brokers with TLS."},
    {"--auth", Kind::choice, "none|bearer|plain|scram-sha-256|scram-sha-512",
     "The default is none without credentials, else bearer for a webhook and SASL plain for Kafka."},
    {"--credentials-file", Kind::existing_file, "FILE", "Read the two variables from this file's NAME=VALUE lines."},
    remote_ca_option("--target-ca-file", "Trust only these PEM certificates for the target."),
    {"--skip-check", Kind::flag, "", "Add the target without connecting to it."},
    {"--replace", Kind::flag, "", "Change the settings of an existing target. Its backlog is kept."},
};
constexpr Option kEventTargetNameOptions[]{kEventTargetName};

constexpr TargetRoutes kEventTargetRoutes{"event-targets"};

Result<boost::json::object> target_authentication(const Arguments& arguments, const Environment& environment) {
  const bool webhook = !arguments.text("--url").empty();
  std::string auth = arguments.text("--auth");
  TRY_LET(Credential given, read_remote_credential(arguments.text("--credentials-file"), environment));
  if (auth.empty() && !given.secret_key.empty()) auth = webhook ? "bearer" : "plain";
  boost::json::object fields;
  if (auth.empty() || auth == "none") return fields;
  if (webhook != (auth == "bearer")) return usage("--auth bearer is for webhooks, and SASL is for Kafka");
  if (!webhook) {
    if (given.access_key.empty()) given.access_key = prompt_for("User name");
    if (given.access_key.empty()) return usage("set FIRN_REMOTE_ACCESS_KEY to the user name");
    fields["sasl"] = auth;
    fields["user"] = given.access_key;
  }
  if (given.secret_key.empty()) given.secret_key = prompt_for(webhook ? "Token" : "Password");
  if (given.secret_key.empty()) return usage("set FIRN_REMOTE_SECRET_KEY to the token or the password");
  fields["secret"] = given.secret_key;
  return fields;
}

Result<boost::json::object> event_target_settings(const Arguments& arguments, const Environment& environment) {
  if (arguments.text("--url").empty() == arguments.text("--brokers").empty()) {
    return usage("give either --url, or --brokers and --topic");
  }
  TRY_LET(boost::json::object body, target_authentication(arguments, environment));
  body["url"] = arguments.text("--url");
  body["brokers"] = arguments.text("--brokers");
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
    std::string destination = type == "webhook" ? text_at(target, "url") : type;
    if (type == "kafka") destination = text_at(target, "topic") + " at " + text_at(target, "brokers");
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
    .summary = "Add a webhook or a Kafka topic that buckets can send events to.",
    .options = kEventTargetAddOptions,
    .request = request_target_add<kEventTargetRoutes, event_target_settings>,
    .render = render_event_target_add,
    .details =
        "For a webhook's bearer token, set FIRN_REMOTE_SECRET_KEY. For SASL, set FIRN_REMOTE_ACCESS_KEY to the user "
        "name and FIRN_REMOTE_SECRET_KEY to the password. With --auth, a missing value is asked for on the terminal."};

extern const Command kEventTargetList{.name = "event-target list",
                                      .summary = "List the event targets with their ARNs, lag and errors.",
                                      .request = request_target_list<kEventTargetRoutes>,
                                      .render = render_event_target_list};

extern const Command kEventTargetCheck{
    .name = "event-target check",
    .summary = "Test the connection to an event target.",
    .options = kEventTargetNameOptions,
    .request = request_target_check<kEventTargetRoutes>,
    .render = render_event_target_check,
    .details = "A webhook receives an s3:TestEvent message. Kafka is asked for the leaders of the topic's partitions."};

extern const Command kEventTargetRemove{.name = "event-target remove",
                                        .summary = "Remove an event target that no bucket uses.",
                                        .options = kEventTargetNameOptions,
                                        .request = request_target_remove<kEventTargetRoutes>,
                                        .render = render_event_target_remove,
                                        .details = "Its credentials and its undelivered events are deleted."};

}  // namespace firn::cli
