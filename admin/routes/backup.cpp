#include <filesystem>

#include "firn/metadata/node.h"
#include "on_demand_jobs.h"
#include "route.h"

namespace firn::server {
namespace {

Task<boost::json::object> backup(metadata::Node& metadata, std::string file) {
  if (auto written = co_await metadata.backup(file); !written) {
    if (written.code() == Errc::already_exists) co_return client_error(Errc::already_exists, file + " already exists");
    co_return std::move(written).error();
  }
  std::error_code ignored;
  co_return boost::json::object{{"file", file}, {"bytes", std::filesystem::file_size(file, ignored)}};
}

}  // namespace

Task<boost::json::object> start_backup(const RouteRequest& request, OnDemandJobs& jobs, metadata::Node& metadata) {
  CO_TRY_LET(const auto file, absolute_path(request, "file"));
  co_return jobs.start("backup", backup(metadata, file.string()));
}

}  // namespace firn::server
