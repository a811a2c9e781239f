#include "firn/iceberg/remote_catalogs.h"

#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/metadata/client.h"
#include "route.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;

/// In the order of iceberg::CatalogAuth.
constexpr auto kAuthNames = std::to_array<std::string_view>({"none", "bearer", "oauth2"});

json::object catalog_json(const iceberg::RemoteCatalog& catalog) {
  return {{"name", catalog.name},
          {"url", catalog.url},
          {"warehouse", catalog.warehouse},
          {"auth", kAuthNames.at(static_cast<std::size_t>(catalog.auth))},
          {"added_unix_ms", catalog.added_ms}};
}

/// Splits a list of NAME=VALUE.
Result<iceberg::CatalogSettings::Fields> fields_of(const json::object& body, std::string_view member) {
  iceberg::CatalogSettings::Fields fields;
  for (const json::value& each : iceberg::items(body, member)) {
    const std::string_view text = each.as_string();
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) return iceberg::invalid("Each of the {} must be NAME=VALUE", member);
    fields.emplace_back(text.substr(0, equals), text.substr(equals + 1));
  }
  return fields;
}

Result<iceberg::CatalogSettings> catalog_settings_of(const json::object& body) {
  TRY(iceberg::check_shape(body, "request",
                           {{"url", Shape::string},
                            {"warehouse", Shape::string, kOptional},
                            {"auth", Shape::string, kOptional},
                            {"client_id", Shape::string, kOptional},
                            {"secret", Shape::string, kOptional},
                            {"scope", Shape::string, kOptional},
                            {"token_url", Shape::string, kOptional},
                            {"ca_pem", Shape::string, kOptional},
                            {"timeout_seconds", Shape::int32, kOptional},
                            {"headers", Shape::string_list, kOptional},
                            {"token_parameters", Shape::string_list, kOptional},
                            {"basic_client_auth", Shape::boolean, kOptional},
                            {"proxy", Shape::string, kOptional},
                            {"replace", Shape::boolean, kOptional}}));
  const auto* auth = std::ranges::find(kAuthNames, iceberg::optional_text(body, "auth").value_or("none"));
  if (auth == kAuthNames.end()) return iceberg::invalid("auth must be none, bearer or oauth2");
  const auto member = [&body](std::string_view name) {
    return std::string(iceberg::optional_text(body, name).value_or(""));
  };
  TRY_LET(const auto headers, fields_of(body, "headers"));
  TRY_LET(const auto token_parameters, fields_of(body, "token_parameters"));
  return iceberg::CatalogSettings{
      .url = member("url"),
      .warehouse = member("warehouse"),
      .auth = static_cast<iceberg::CatalogAuth>(auth - kAuthNames.begin()),
      .client_id = member("client_id"),
      .secret = member("secret"),
      .scope = member("scope"),
      .token_url = member("token_url"),
      .ca_pem = member("ca_pem"),
      .timeout_seconds = static_cast<std::uint32_t>(iceberg::optional_number(body, "timeout_seconds").value_or(0)),
      .headers = headers,
      .token_parameters = token_parameters,
      .basic_client_auth = iceberg::flag(body, "basic_client_auth"),
      .proxy = member("proxy")};
}

}  // namespace

Task<json::object> list_catalogs(iceberg::RemoteCatalogs& catalogs, metadata::Client& metadata) {
  CO_TRY_LET(const auto all, co_await catalogs.list());
  json::array rows;
  for (const iceberg::RemoteCatalog& catalog : all) {
    const auto bucket = co_await metadata.find_bucket(catalog.name);
    json::object row = catalog_json(catalog);
    row["hides_warehouse"] = bucket.has_value();
    rows.push_back(std::move(row));
  }
  co_return json::object{{"catalogs", std::move(rows)}};
}

/// The settings come in the body, because the access log records the query.
Task<json::object> add_catalog(const RouteRequest& request, iceberg::RemoteCatalogs& catalogs) {
  CO_TRY_LET(const json::object body, iceberg::parse_json_object(request.http.body));
  CO_TRY_LET(iceberg::CatalogSettings settings, catalog_settings_of(body));
  const auto added = co_await catalogs.add(request.path.name, std::move(settings), iceberg::flag(body, "replace"));
  // A failure of the other catalog must not be reported as Firn's own 500 or 403.
  CO_TRY(as_bad_request(added, Errc::io_error, Errc::access_denied, Errc::revision_mismatch));
  co_return catalog_json(*added);
}

Task<json::object> remove_catalog(const RouteRequest& request, iceberg::RemoteCatalogs& catalogs) {
  CO_TRY(as_bad_request(co_await catalogs.remove(request.path.name)));
  co_return json::object{{"name", request.path.name}};
}

}  // namespace firn::server
