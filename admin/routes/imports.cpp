#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/import/importer.h"
#include "route.h"
#include "s3_options.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;

Result<importing::Options> options_of(const json::object& body) {
  TRY_LET(const S3Access access, s3_access_of(body));
  TRY(iceberg::check_shape(body, "request",
                           {{"buckets", Shape::string_list, kOptional},
                            {"bytes_per_second", Shape::count, kOptional},
                            {"transfers", Shape::count, kOptional},
                            {"timeout_seconds", Shape::count, kOptional},
                            {"refresh", Shape::boolean, kOptional},
                            {"accept_etag_mismatch", Shape::boolean, kOptional},
                            {"final", Shape::boolean, kOptional},
                            {"force", Shape::boolean, kOptional}}));
  const auto count = [&](std::string_view name) {
    return static_cast<std::uint64_t>(iceberg::optional_number(body, name).value_or(0));
  };
  importing::Options options{.url = access.url,
                             .region = access.region,
                             .ca_pem = access.ca_pem,
                             .access_key = access.access_key,
                             .secret_key = access.secret_key,
                             .bytes_per_second = count("bytes_per_second"),
                             .transfers = count("transfers"),
                             .timeout_seconds = count("timeout_seconds"),
                             .refresh = iceberg::flag(body, "refresh"),
                             .accept_etag_mismatch = iceberg::flag(body, "accept_etag_mismatch"),
                             .is_final = iceberg::flag(body, "final"),
                             .force = iceberg::flag(body, "force"),
                             .access = access.options};
  for (const json::value& bucket : iceberg::items(body, "buckets")) options.buckets.emplace_back(bucket.as_string());
  return options;
}

}  // namespace

Task<json::object> get_import(const RouteRequest&, importing::Importer& importer) { co_return importer.status(); }

Task<json::object> start_import(const RouteRequest& request, importing::Importer& importer) {
  CO_TRY_LET(const json::object body, iceberg::parse_json_object(request.http.body));
  CO_TRY_LET(importing::Options options, options_of(body));
  co_return co_await importer.begin(std::move(options));
}

Task<json::object> cancel_import(const RouteRequest&, importing::Importer& importer) {
  importer.cancel();
  co_return importer.status();
}

}  // namespace firn::server
