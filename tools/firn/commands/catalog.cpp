#include <string>
#include <utility>

#include "command.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "remote_credentials.h"
#include "request.h"
#include "target_requests.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;

constexpr Option kCatalogName{"NAME", Kind::text, "", "The catalog's name in Firn, as in NAME/NAMESPACE.TABLE.", true};

constexpr Option kCatalogAddOptions[]{
    kCatalogName,
    {"--url", Kind::text, "URL", "The catalog's Iceberg REST URL, without /v1.", true},
    {"--warehouse", Kind::text, "NAME", "The warehouse to ask the catalog for."},
    {"--auth", Kind::choice, "none|bearer|oauth2", "The default follows from the credentials that are set."},
    {"--credentials-file", Kind::existing_file, "FILE", "Read the two variables from this file's NAME=VALUE lines."},
    {"--scope", Kind::text, "SCOPE", "The OAuth2 scope. The default is catalog."},
    {"--token-url", Kind::text, "URL", "The OAuth2 token endpoint. The default is the catalog's own."},
    remote_ca_option("--catalog-ca-file", "Trust only these PEM certificates for both URLs."),
    {"--token-parameter", Kind::texts, "NAME=VALUE", "A field of the OAuth2 request, such as audience or resource."},
    {"--basic-client-auth", Kind::flag, "", "Send the OAuth2 client id and secret in a Basic header."},
    {"--header", Kind::texts, "NAME=VALUE", "A header for all requests, such as Polaris-Realm=prod."},
    kProxyOption,
    {"--timeout", Kind::number, "SECONDS", "How long the catalog may stay silent. The default is 30.", false, 1, 300},
    {"--replace", Kind::flag, "", "Change the settings of an existing catalog, such as its credentials."},
};
constexpr Option kCatalogRemoveOptions[]{kCatalogName};

constexpr TargetRoutes kCatalogRoutes{
    "catalogs", "abcdefghijklmnopqrstuvwxyz0123456789._-",
    "a catalog's name has only lower-case letters, digits, dots, hyphens and underscores"};

Result<boost::json::object> catalog_authentication(const Arguments& arguments, const Environment& environment) {
  std::string auth = arguments.text("--auth");
  TRY_LET(Credential given, read_remote_credential(arguments.text("--credentials-file"), environment));
  if (auth.empty() && !given.access_key.empty()) auth = "oauth2";
  if (auth.empty()) auth = given.secret_key.empty() ? "none" : "bearer";
  boost::json::object fields{{"auth", auth}};
  if (auth == "none") return fields;
  if (auth == "oauth2") {
    if (given.access_key.empty()) given.access_key = prompt_for("Client id");
    if (given.access_key.empty())
      return client_error(Errc::invalid_argument, "set FIRN_REMOTE_ACCESS_KEY to the client id");
    fields["client_id"] = given.access_key;
  }
  if (given.secret_key.empty()) given.secret_key = prompt_for(auth == "bearer" ? "Token" : "Client secret");
  if (given.secret_key.empty()) {
    return client_error(Errc::invalid_argument, "set FIRN_REMOTE_SECRET_KEY to the token or the client secret");
  }
  fields["secret"] = given.secret_key;
  return fields;
}

Result<boost::json::object> catalog_settings(const Arguments& arguments, const Environment& environment) {
  TRY_LET(boost::json::object body, catalog_authentication(arguments, environment));
  body["url"] = arguments.text("--url");
  body["warehouse"] = arguments.text("--warehouse");
  body["scope"] = arguments.text("--scope");
  body["token_url"] = arguments.text("--token-url");
  const auto& headers = arguments.list("--header");
  const auto& parameters = arguments.list("--token-parameter");
  body["headers"] = boost::json::array(headers.begin(), headers.end());
  body["token_parameters"] = boost::json::array(parameters.begin(), parameters.end());
  body["basic_client_auth"] = arguments.flag("--basic-client-auth");
  body["proxy"] = arguments.text(kProxyOption.name);
  body["timeout_seconds"] = arguments.number("--timeout");
  TRY(add_authorities(arguments, body));
  return body;
}

Report render_catalog_add(const boost::json::object& result, const Arguments&) {
  const std::string name = text_at(result, "name");
  return {"Added catalog " + name + ". Firn maintains those of its tables whose files are in this store.\n" +
          "To see them, run: firn table list " + name + "\n"};
}

Report render_catalog_list(const boost::json::object& result, const Arguments&) {
  const auto catalogs = array_at(result, "catalogs");
  if (catalogs.empty()) return {"No other catalog is configured.\n"};
  Table table({"NAME", "URL", "WAREHOUSE", "AUTH"});
  std::string warnings;
  for (const auto& each : catalogs) {
    const auto& catalog = each.as_object();
    const std::string name = text_at(catalog, "name"), warehouse = text_at(catalog, "warehouse");
    table.add({name, text_at(catalog, "url"), warehouse.empty() ? "-" : warehouse, text_at(catalog, "auth")});
    if (!flag_in(catalog, "hides_warehouse")) continue;
    warnings += "Warning: a bucket is also named " + name + ". In firn table commands the name means the catalog.\n";
  }
  return {table.text() + warnings};
}

Report render_catalog_remove(const boost::json::object& result, const Arguments&) {
  return {"Removed catalog " + text_at(result, "name") + ". Its tables are unchanged.\n"};
}

}  // namespace

extern const Command kCatalogAdd{
    .name = "catalog add",
    .summary = "Maintain the tables of another Iceberg REST catalog.",
    .options = kCatalogAddOptions,
    .request = request_target_add<kCatalogRoutes, catalog_settings>,
    .render = render_catalog_add,
    .details =
        "For OAuth2, set FIRN_REMOTE_ACCESS_KEY to the client id and FIRN_REMOTE_SECRET_KEY to the client secret. For "
        "a "
        "bearer token, set only FIRN_REMOTE_SECRET_KEY. With --auth, a missing value is asked for on the terminal."};

extern const Command kCatalogList{.name = "catalog list",
                                  .summary = "List the other catalogs.",
                                  .request = request_target_list<kCatalogRoutes>,
                                  .render = render_catalog_list};

extern const Command kCatalogRemove{.name = "catalog remove",
                                    .summary = "Stop maintaining a catalog's tables, and delete its credentials.",
                                    .options = kCatalogRemoveOptions,
                                    .request = request_target_remove<kCatalogRoutes>,
                                    .render = render_catalog_remove};

}  // namespace firn::cli
