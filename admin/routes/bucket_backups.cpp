#include "routes/bucket_backups.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/bucket_backup/runs.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "route.h"
#include "s3_options.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;

json::object backup_json(const bucket_backup::Status& status) {
  json::object row{{"bucket", status.bucket},
                   {"newest_point", nullptr},
                   {"age_seconds", status.age_seconds},
                   {"lag_seconds", status.lag_seconds},
                   {"complete", status.is_complete},
                   {"compared_objects", nullptr},
                   {"settled", status.is_settled},
                   {"skipped_objects", status.skipped},
                   {"first_skipped", status.first_skipped},
                   {"expiry_problem", status.expiry_problem},
                   {"last_error", status.error}};
  if (status.point_ms != 0) row["newest_point"] = rfc3339(status.point_ms);
  if (status.compared_objects) row["compared_objects"] = *status.compared_objects;
  if (!status.settings) return row;
  const push::Target& target = status.settings->target;
  row["url"] = target.url;
  row["target_bucket"] = target.bucket;
  row["region"] = target.region;
  row["bandwidth"] = target.bytes_per_second;
  row["keep_days"] = status.settings->keep_days;
  row["interval_seconds"] = status.settings->interval_seconds;
  return with_s3_options(std::move(row), target.options);
}

/// The settings come in the body, because the access log records the query.
Result<json::object> backup_body(const RouteRequest& request) {
  TRY_LET(json::object body, iceberg::parse_json_object(request.http.body.empty() ? "{}" : request.http.body));
  TRY(iceberg::check_shape(body, "request",
                           {{"bucket", Shape::string, kOptional},
                            {"bandwidth", Shape::count, kOptional},
                            {"keep_days", Shape::count, kOptional},
                            {"interval_seconds", Shape::count, kOptional},
                            {"kms_key", Shape::string, kOptional},
                            {"replace", Shape::boolean, kOptional},
                            {"at", Shape::string, kOptional},
                            {"deep", Shape::boolean, kOptional},
                            {"table", Shape::string, kOptional},
                            {"as", Shape::string, kOptional},
                            {"prefix", Shape::string, kOptional},
                            {"overwrite", Shape::boolean, kOptional}}));
  return body;
}

Result<push::Target> backup_target_of(const RouteRequest& request, const json::object& body) {
  TRY_LET(const S3Access access, s3_access_of(body));
  const std::string bucket(text_in(body, "bucket"));
  return push::Target{.url = access.url,
                      .bucket = bucket.empty() ? request.path.name : bucket,
                      .region = access.region,
                      .access_key = access.access_key,
                      .secret_key = access.secret_key,
                      .ca_pem = access.ca_pem,
                      .bytes_per_second = number_in(body, "bandwidth"),
                      .options = access.options};
}

/// The target in the request, or else that of the bucket's backup.
Task<push::Target> find_backup_target(const RouteRequest& request, const json::object& body,
                                      bucket_backup::Backups& backups) {
  if (body.contains("url")) co_return backup_target_of(request, body);
  auto settings = co_await backups.find(request.path.name);
  if (settings.code() == Errc::not_found) {
    co_return denial("The bucket " + request.path.name + " has no backup here. Name its target with --url.");
  }
  CO_TRY(settings);
  settings->target.bytes_per_second = number_in(body, "bandwidth");
  co_return std::move(settings->target);
}

Task<json::object> begin_backup_run(const RouteRequest& request, bucket_backup::Backups& backups,
                                    bucket_backup::Runs& runs, bool verifies) {
  CO_TRY_LET(const json::object body, backup_body(request));
  bucket_backup::Request run{.bucket = request.path.name,
                             .verifies = verifies,
                             .is_deep = flag_in(body, "deep"),
                             .table = std::string(text_in(body, "table")),
                             .new_name = std::string(text_in(body, "as")),
                             .prefix = std::string(text_in(body, "prefix")),
                             .overwrites = flag_in(body, "overwrite")};
  if (const auto at = find_string(body, "at")) {
    run.at_ms = parse_rfc3339(*at);
    if (!run.at_ms) co_return refusal("--at must be a time with a zone, such as 2027-01-03T22:00:00Z");
  }
  CO_TRY_LET(run.target, co_await find_backup_target(request, body, backups));
  co_return co_await runs.begin(std::move(run));
}

}  // namespace

Task<json::array> describe_bucket_backups(bucket_backup::Backups& backups) {
  CO_TRY_LET(const auto all, co_await backups.list());
  json::array rows;
  for (const bucket_backup::Status& status : all) rows.push_back(backup_json(status));
  co_return rows;
}

Task<json::object> list_bucket_backups(bucket_backup::Backups& backups) {
  CO_TRY_LET(json::array rows, co_await describe_bucket_backups(backups));
  co_return json::object{{"backups", std::move(rows)}};
}

Task<json::object> add_bucket_backup(const RouteRequest& request, bucket_backup::Backups& backups) {
  CO_TRY_LET(const json::object body, backup_body(request));
  const auto count = [&body](std::string_view name) {
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(number_in(body, name), UINT32_MAX));
  };
  bucket_backup::Settings settings{.keep_days = count("keep_days"),
                                   .interval_seconds = count("interval_seconds"),
                                   .kms_key = std::string(text_in(body, "kms_key"))};
  CO_TRY_LET(settings.target, backup_target_of(request, body));
  CO_TRY_LET(const auto warnings,
             co_await backups.add(request.path.name, std::move(settings), flag_in(body, "replace")));
  co_return json::object{{"bucket", request.path.name}, {"warnings", json::array(warnings.begin(), warnings.end())}};
}

Task<json::object> remove_bucket_backup(const RouteRequest& request, bucket_backup::Backups& backups) {
  CO_TRY(as_bad_request(co_await backups.remove(request.path.name)));
  co_return json::object{{"bucket", request.path.name}};
}

Task<json::object> list_backup_points(const RouteRequest& request, bucket_backup::Backups& backups) {
  CO_TRY_LET(const json::object body, backup_body(request));
  CO_TRY_LET(push::Target target, co_await find_backup_target(request, body, backups));
  const auto points = co_await bucket_backup::Backups::list_points(std::move(target));
  if (!points) co_return denial("Cannot list the points: " + describe_failure(points.error()));
  json::array rows;
  for (const bucket_backup::ListedPoint& point : *points) {
    rows.push_back(json::object{{"time", rfc3339(point.time_ms)}, {"stored", iso8601_seconds(point.stored_ms)}});
  }
  co_return json::object{{"bucket", request.path.name}, {"points", std::move(rows)}};
}

Task<json::object> verify_bucket_backup(const RouteRequest& request, bucket_backup::Backups& backups,
                                        bucket_backup::Runs& runs) {
  return begin_backup_run(request, backups, runs, true);
}

Task<json::object> restore_bucket_backup(const RouteRequest& request, bucket_backup::Backups& backups,
                                         bucket_backup::Runs& runs) {
  return begin_backup_run(request, backups, runs, false);
}

Task<json::object> get_backup_run(bucket_backup::Runs& runs) { co_return runs.importer().status(); }

Task<json::object> cancel_backup_run(bucket_backup::Runs& runs) {
  runs.importer().cancel();
  co_return runs.importer().status();
}

}  // namespace firn::server
