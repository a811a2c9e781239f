#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "firn/outbound/s3_options.h"

namespace firn::server {

/// Reads the members that all requests with another S3 store share. Errc::invalid_argument.
Result<outbound::S3Options> s3_options_of(const boost::json::object& body);

struct S3Access {
  std::string url, region, access_key, secret_key, ca_pem;
  outbound::S3Options options;
};
/// The same, with the store's URL, which is required, and its region, keys and CA.
Result<S3Access> s3_access_of(const boost::json::object& body);

/// Adds the options that are no secret.
boost::json::object with_s3_options(boost::json::object described, const outbound::S3Options& options);

}  // namespace firn::server
