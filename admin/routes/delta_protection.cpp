#include "firn/metadata/delta_protection.h"

#include <boost/json/object.hpp>
#include <string>

#include "firn/objects/store.h"
#include "route.h"

namespace firn::server {

Task<boost::json::object> set_delta_protection(const RouteRequest& request, objects::Store& store) {
  const std::string mode = request.http.parameter("delta");
  if (mode != "protect" && mode != "off")
    co_return client_error(Errc::invalid_argument, "delta must be protect or off.");
  CO_TRY_LET(const metadata::Bucket bucket, co_await store.metadata().find_bucket(request.path.name));
  CO_TRY(co_await metadata::set_delta_protection(store.metadata(), bucket.id, mode == "protect"));
  co_return boost::json::object{{"bucket", bucket.name}, {"delta", mode}};
}

}  // namespace firn::server
