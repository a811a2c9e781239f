#include <boost/json/object.hpp>
#include <string>

#include "firn/metadata/dialect.h"
#include "firn/objects/settings_cache.h"
#include "firn/objects/store.h"
#include "route.h"

namespace firn::server {
namespace {

/// Whether an ARN in the text has two slashes after its bucket. JSON may escape a slash.
bool names_leading_slash(std::string policy) {
  std::erase(policy, '\\');
  for (std::size_t at = policy.find(":::"); at != std::string::npos; at = policy.find(":::", at)) {
    at = policy.find_first_of("/\"", at);
    if (at != std::string::npos && policy.compare(at, 2, "//") == 0) return true;
  }
  return false;
}

}  // namespace

Task<boost::json::object> set_bucket_dialect(const RouteRequest& request, objects::Store& store) {
  const auto dialect = metadata::parse_dialect(request.http.parameter("dialect"));
  if (!dialect) co_return client_error(Errc::invalid_argument, "The dialect must be aws or minio.");
  CO_TRY_LET(const metadata::Bucket bucket, co_await store.metadata().find_bucket(request.path.name));
  CO_TRY_LET(const auto settings, co_await store.settings().read(bucket.id));
  const std::string* const policy = settings->find("policy");
  if (dialect == metadata::BucketDialect::minio && policy != nullptr && names_leading_slash(*policy)) {
    co_return client_error(Errc::invalid_bucket_state,
                           "The bucket's policy names keys that start with a slash. With MinIO's dialect those "
                           "statements would match nothing, so remove that slash first.");
  }
  CO_TRY(co_await metadata::set_dialect(store.metadata(), bucket.id, *dialect));
  co_return boost::json::object{{"bucket", bucket.name}, {"dialect", metadata::to_string(*dialect)}};
}

}  // namespace firn::server
