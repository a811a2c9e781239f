#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <utility>

#include "firn/kms/keys.h"
#include "route.h"

namespace firn::server {

namespace json = boost::json;

Task<json::object> get_kms_status(kms::Keys* keys) {
  if (keys == nullptr) co_return Errc::kms_not_configured;
  CO_TRY_LET(const kms::Status status, co_await keys->status());
  json::array rows;
  for (const kms::MasterKeyStatus& key : status.master_keys) {
    rows.push_back(json::object{{"name", key.name},
                                {"source", key.source},
                                {"bucket_keys", key.bucket_keys},
                                {"sealing_keys", key.sealing_keys},
                                {"problem", key.problem},
                                {"dismissed", key.dismissed}});
  }
  co_return json::object{{"default_key", status.default_key}, {"master_keys", std::move(rows)}};
}

Task<json::object> dismiss_kms_keys(kms::Keys* keys) {
  if (keys == nullptr) co_return Errc::kms_not_configured;
  CO_TRY_LET(const auto names, co_await keys->dismiss());
  co_return json::object{{"dismissed", json::array(names.begin(), names.end())}};
}

Task<json::object> rotate_kms_keys(const RouteRequest& request, kms::Keys* keys) {
  if (keys == nullptr) co_return Errc::kms_not_configured;
  const std::string from = request.http.parameter("from"), to = request.http.parameter("to");
  CO_TRY_LET(const std::uint64_t count, co_await keys->rotate(from, to));
  co_return json::object{{"rewrapped_keys", count}};
}

}  // namespace firn::server
