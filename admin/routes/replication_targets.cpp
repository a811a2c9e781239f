#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/push/pusher.h"
#include "firn/push/targets.h"
#include "route.h"
#include "s3_options.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;

/// Without the credentials.
json::object replication_target_json(const std::string& name, const push::Target& target) {
  return with_s3_options({{"name", name},
                          {"arn", push::format_arn(name, target)},
                          {"url", target.url},
                          {"bucket", target.bucket},
                          {"region", target.region},
                          {"bandwidth", target.bytes_per_second},
                          {"allow_onward_replication", target.allow_onward}},
                         target.options);
}

json::object bucket_json(const push::BucketStatus& status) {
  json::array failures;
  for (const push::Failure& failure : status.failures) {
    failures.push_back(json::object{
        {"key", failure.key}, {"version_id", metadata::to_string(failure.version)}, {"error", failure.error}});
  }
  return {{"bucket", status.bucket},
          {"lag_changes", status.lag_changes},
          {"lag_seconds", status.lag_seconds},
          {"scanning", status.scanning},
          {"scanned_objects", status.scanned_versions},
          {"last_error", status.error},
          {"failures", std::move(failures)}};
}

Result<push::Target> replication_target_of(const json::object& body) {
  TRY_LET(const S3Access access, s3_access_of(body));
  TRY(iceberg::check_shape(body, "request",
                           {{"bucket", Shape::string},
                            {"bandwidth", Shape::count, kOptional},
                            {"allow_onward_replication", Shape::boolean, kOptional},
                            {"replace", Shape::boolean, kOptional}}));
  return push::Target{
      .url = access.url,
      .bucket = std::string(body.at("bucket").as_string()),
      .region = access.region,
      .access_key = access.access_key,
      .secret_key = access.secret_key,
      .ca_pem = access.ca_pem,
      .bytes_per_second = static_cast<std::uint64_t>(iceberg::optional_number(body, "bandwidth").value_or(0)),
      .allow_onward = iceberg::flag(body, "allow_onward_replication"),
      .options = access.options};
}

}  // namespace

Task<json::object> list_replication_targets(const RouteRequest&, push::Pusher& pusher) {
  CO_TRY_LET(const auto all, co_await pusher.targets().list());
  json::array rows;
  for (const push::TargetStatus& status : all) {
    json::object row = status.target ? replication_target_json(status.name, *status.target) : json::object();
    row["name"] = status.name;
    row["missing"] = !status.target;
    json::array buckets;
    for (const push::BucketStatus& bucket : status.buckets) buckets.push_back(bucket_json(bucket));
    row["buckets"] = std::move(buckets);
    rows.push_back(std::move(row));
  }
  co_return json::object{{"targets", std::move(rows)}};
}

/// The settings come in the body, because the access log records the query.
Task<json::object> add_replication_target(const RouteRequest& request, push::Pusher& pusher) {
  CO_TRY_LET(const json::object body, iceberg::parse_json_object(request.http.body));
  CO_TRY_LET(const push::Target target, replication_target_of(body));
  CO_TRY_LET(const auto added,
             as_bad_request(co_await pusher.targets().add(request.path.name, target, iceberg::flag(body, "replace"))));
  json::object row = replication_target_json(request.path.name, added.target);
  row["warning"] = added.warning;
  co_return row;
}

Task<json::object> remove_replication_target(const RouteRequest& request, push::Pusher& pusher) {
  CO_TRY(as_bad_request(co_await pusher.targets().remove(request.path.name)));
  co_return json::object{{"name", request.path.name}};
}

Task<json::object> resync_replication_target(const RouteRequest& request, push::Pusher& pusher) {
  const std::string bucket(request.http.parameter("bucket"));
  CO_TRY_LET(const auto buckets, as_bad_request(co_await pusher.targets().resync(request.path.name, bucket)));
  co_return json::object{{"name", request.path.name}, {"buckets", json::array(buckets.begin(), buckets.end())}};
}

}  // namespace firn::server
