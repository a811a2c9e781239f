#include "s3_options.h"

#include <string>
#include <string_view>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"

namespace firn::server {

using iceberg::kOptional;
using iceberg::Shape;

Result<outbound::S3Options> s3_options_of(const boost::json::object& body) {
  TRY(iceberg::check_shape(body, "request",
                           {{"session_token", Shape::string, kOptional},
                            {"role_arn", Shape::string, kOptional},
                            {"proxy", Shape::string, kOptional},
                            {"virtual_host", Shape::boolean, kOptional}}));
  const auto text = [&](std::string_view name) { return std::string(iceberg::optional_text(body, name).value_or("")); };
  return outbound::S3Options{text("session_token"), text("role_arn"), text("proxy"),
                             iceberg::flag(body, "virtual_host")};
}

Result<S3Access> s3_access_of(const boost::json::object& body) {
  TRY(iceberg::check_shape(body, "request",
                           {{"url", Shape::string},
                            {"region", Shape::string, kOptional},
                            {"access_key", Shape::string, kOptional},
                            {"secret_key", Shape::string, kOptional},
                            {"ca_pem", Shape::string, kOptional}}));
  TRY_LET(const outbound::S3Options options, s3_options_of(body));
  const auto text = [&](std::string_view name) { return std::string(iceberg::optional_text(body, name).value_or("")); };
  return S3Access{text("url"), text("region"), text("access_key"), text("secret_key"), text("ca_pem"), options};
}

boost::json::object with_s3_options(boost::json::object described, const outbound::S3Options& options) {
  described["role_arn"] = options.role_arn;
  described["proxy"] = options.proxy;
  described["virtual_host"] = options.virtual_host;
  return described;
}

}  // namespace firn::server
