#include <boost/json/object.hpp>
#include <string>

#include "firn/base/try.h"
#include "firn/metadata/versions.h"
#include "firn/replication/identities.h"
#include "firn/replication/repair.h"
#include "route.h"

namespace firn::server {
namespace {

Result<std::string> bucket_of(const RouteRequest& request) {
  std::string bucket = request.http.parameter("bucket");
  if (bucket.empty()) return client_error(Errc::invalid_argument, "The parameter \"bucket\" is required.");
  return bucket;
}

}  // namespace

Task<boost::json::object> resync_site(const RouteRequest& request, const replication::Services& services) {
  CO_TRY_LET(const std::string bucket, bucket_of(request));
  const bool refetch = request.http.parameter("refetch") == "true";
  CO_TRY_LET(const auto started, co_await replication::start_resync(services, bucket, refetch));
  boost::json::object result{
      {"bucket", bucket}, {"source", started.source}, {"keeps_own_changes", started.keeps_own_changes}};
  co_return result;
}

Task<boost::json::object> skip_site_version(const RouteRequest& request, const replication::Services& services) {
  CO_TRY_LET(const std::string bucket, bucket_of(request));
  CO_TRY_LET(const auto skipped, co_await replication::skip_stuck_version(services, bucket));
  boost::json::object result{
      {"bucket", bucket}, {"key", skipped.key}, {"version_id", metadata::to_string(skipped.version)}};
  co_return result;
}

Task<boost::json::object> block_site_key(const RouteRequest& request, const replication::Services& services) {
  const std::string key = request.http.parameter("key");
  if (key.empty()) co_return client_error(Errc::invalid_argument, "The parameter \"key\" is required.");
  const bool is_blocked = request.http.parameter("undo") != "true";
  CO_TRY(co_await replication::block_key(services, key, is_blocked));
  boost::json::object result{{"key", key}, {"blocked", is_blocked}};
  co_return result;
}

}  // namespace firn::server
