#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/events/notifier.h"
#include "firn/events/targets.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "route.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;

/// Without the credentials.
json::object event_target_json(const std::string& name, const events::Target& target) {
  const events::TargetType& type = events::row_of(events::kTargetTypes, target.type);
  json::object row{{"name", name}, {"type", type.name}, {"arn", events::format_arn(name, target.type)}};
  for (const events::TargetSetting& setting : type.settings) row[setting.name] = target.*setting.member;
  if (type.has_tls_flag) row["tls"] = target.tls;
  row["auth"] = target.secret.empty() ? "none" : target.sasl.empty() ? type.auth : target.sasl;
  return row;
}

json::object status_json(const events::TargetStatus& status) {
  json::object row{{"name", status.name}, {"type", "missing"}};
  if (status.target) row = event_target_json(status.name, *status.target);
  json::array buckets;
  events::BucketStatus total;
  for (const events::BucketStatus& bucket : status.buckets) {
    buckets.push_back(json::object{{"bucket", bucket.bucket},
                                   {"configured", bucket.configured},
                                   {"lag_changes", bucket.lag_changes},
                                   {"lag_seconds", bucket.lag_seconds},
                                   {"last_error", bucket.error},
                                   {"gaps", bucket.gaps},
                                   {"skipped_changes", bucket.skipped_changes},
                                   {"last_gap_unix_ms", bucket.last_gap_ms}});
    total.lag_changes += bucket.lag_changes;
    total.lag_seconds = std::max(total.lag_seconds, bucket.lag_seconds);
    total.gaps += bucket.gaps;
    if (total.error.empty()) total.error = bucket.error;
  }
  row["lag_changes"] = total.lag_changes;
  row["lag_seconds"] = total.lag_seconds;
  row["last_error"] = total.error;
  row["gaps"] = total.gaps;
  row["buckets"] = std::move(buckets);
  return row;
}

Result<events::Target::Type> event_target_type_of(const json::object& body) {
  if (const auto name = iceberg::optional_text(body, "type")) return events::parse_type(*name);
  // Clients before release 0.5.0 send no type.
  const bool has_url = !iceberg::optional_text(body, "url").value_or("").empty();
  const bool has_brokers = !iceberg::optional_text(body, "brokers").value_or("").empty();
  if (has_url == has_brokers) return iceberg::invalid("give a type, or either a webhook's URL or Kafka's brokers");
  return has_url ? events::Target::Type::webhook : events::Target::Type::kafka;
}

Result<events::Target> event_target_of(const json::object& body) {
  TRY(iceberg::check_shape(body, "request",
                           {{"type", Shape::string, kOptional},
                            {"url", Shape::string, kOptional},
                            {"brokers", Shape::string, kOptional},
                            {"topic", Shape::string, kOptional},
                            {"tls", Shape::boolean, kOptional},
                            {"sasl", Shape::string, kOptional},
                            {"user", Shape::string, kOptional},
                            {"secret", Shape::string, kOptional},
                            {"ca_pem", Shape::string, kOptional},
                            {"replace", Shape::boolean, kOptional},
                            {"skip_check", Shape::boolean, kOptional}}));
  const auto member = [&body](std::string_view name) {
    return std::string(iceberg::optional_text(body, name).value_or(""));
  };
  TRY_LET(const events::Target::Type type, event_target_type_of(body));
  events::Target target{.type = type,
                        .brokers = member("brokers"),
                        .topic = member("topic"),
                        .tls = iceberg::flag(body, "tls"),
                        .sasl = member("sasl"),
                        .user = member("user"),
                        .secret = member("secret"),
                        .ca_pem = member("ca_pem")};
  for (const events::TargetSetting& setting : events::row_of(events::kTargetTypes, type).settings) {
    TRY(iceberg::check_shape(body, "request", {{setting.name, Shape::string, kOptional}}));
    target.*setting.member = member(setting.name);
  }
  target.set_url(member("url"));
  return target;
}

}  // namespace

Task<json::object> list_event_targets(events::Notifier& notifier) {
  CO_TRY_LET(const auto all, co_await notifier.targets().list());
  json::array rows;
  for (const events::TargetStatus& status : all) rows.push_back(status_json(status));
  co_return json::object{{"targets", std::move(rows)}};
}

/// The settings come in the body, because the access log records the query.
Task<json::object> add_event_target(const RouteRequest& request, events::Notifier& notifier) {
  CO_TRY_LET(const json::object body, iceberg::parse_json_object(request.http.body));
  CO_TRY_LET(const events::Target target, event_target_of(body));
  const events::Targets::AddOptions options{.replace = iceberg::flag(body, "replace"),
                                            .connect = !iceberg::flag(body, "skip_check")};
  CO_TRY(as_bad_request(co_await notifier.targets().add(request.path.name, target, options)));
  co_return event_target_json(request.path.name, target);
}

Task<json::object> remove_event_target(const RouteRequest& request, events::Notifier& notifier) {
  CO_TRY_LET(const std::uint64_t discarded, as_bad_request(co_await notifier.targets().remove(request.path.name)));
  co_return json::object{{"name", request.path.name}, {"discarded_changes", discarded}};
}

Task<json::object> check_event_target(const RouteRequest& request, events::Notifier& notifier) {
  CO_TRY(as_bad_request(co_await notifier.targets().check(request.path.name)));
  co_return json::object{{"name", request.path.name}};
}

}  // namespace firn::server
