#include <filesystem>

#include "firn/backup/service.h"
#include "firn/base/json_reader.h"
#include "firn/base/try.h"
#include "firn/metadata/backup_times.h"
#include "firn/metadata/node.h"
#include "on_demand_jobs.h"
#include "route.h"
#include "s3_options.h"

namespace firn::server {
namespace {

Task<boost::json::object> write_backup_file(metadata::Node& metadata, std::string file) {
  if (auto written = co_await metadata::run_recorded_backup(metadata.client(), metadata.backup(file)); !written) {
    if (written.code() == Errc::already_exists) co_return client_error(Errc::already_exists, file + " already exists");
    co_return std::move(written).error();
  }
  std::error_code ignored;
  co_return boost::json::object{{"file", file}, {"bytes", std::filesystem::file_size(file, ignored)}};
}

Result<backup::Location> export_location(const std::string& body) {
  const boost::json::value parsed = parse_json(body);
  const auto text = [&parsed](std::string_view name) { return std::string(text_in(parsed, name)); };
  if (!backup::is_s3_url(text("location"))) {
    return client_error(Errc::invalid_argument, "the body must be a JSON object whose location is s3://BUCKET/PREFIX");
  }
  TRY_LET(outbound::S3Options options, s3_options_of(parsed.get_object()));
  return backup::parse_location(text("location"), {text("url"), text("region"), text("access_key"), text("secret_key"),
                                                   text("ca_pem"), std::move(options)});
}

}  // namespace

Task<boost::json::object> start_backup(const RouteRequest& request, OnDemandJobs& jobs, metadata::Node& metadata) {
  CO_TRY_LET(const auto file, absolute_path(request, "file"));
  co_return jobs.start("backup", write_backup_file(metadata, file.string()));
}

Task<boost::json::object> list_backups(backup::Service& backups) { return backups.list(); }

Task<boost::json::object> export_backup(const RouteRequest& request, OnDemandJobs& jobs, backup::Service& backups) {
  CO_TRY_LET(backup::Location location, export_location(request.http.body));
  co_return jobs.start("backup", backups.export_to(std::move(location)));
}

Task<boost::json::object> prepare_backup_download(OnDemandJobs& jobs, backup::Service& backups) {
  co_return jobs.start("backup", backups.prepare_download());
}

Task<boost::json::object> download_backup(const RouteRequest& request, backup::Service& backups) {
  CO_TRY_LET(const std::uint64_t offset, parse_number(request.http.parameter("offset"), "offset"));
  co_return co_await backups.read_download(request.path.name, offset);
}

}  // namespace firn::server
