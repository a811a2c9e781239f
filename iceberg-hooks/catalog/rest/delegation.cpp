#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>

#include "firn/base/digest.h"
#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/gateway/client_auth.h"
#include "firn/iceberg/shared_location.h"
#include "firn/identity/directory.h"
#include "firn/identity/sessions.h"
#include "location_rights.h"
#include "locations.h"
#include "rest/handlers.h"

namespace firn::iceberg::rest {
namespace {

using Credentials = std::optional<identity::TemporaryCredentials>;

constexpr UnixMs kCredentialsLifetimeMs = 3'600'000;

bool is_root_key(const identity::Principal* principal) {
  return principal != nullptr && principal->subject == identity::Subject::server_root && !principal->is_temporary() &&
         !principal->is_service_account;
}

/// A route of the table. A staged table's route also names its location, for which the catalog has no row.
std::string table_endpoint(const Call& call, const Loaded& loaded, std::string_view route) {
  const std::string levels = fmt::to_string(fmt::join(call.name.levels, "\x1f"));
  std::string path = fmt::format("v1/{}/namespaces/{}/tables/{}/{}", call.caller.warehouse.name, encode_name(levels),
                                 encode_name(call.name.name), route);
  if (!loaded.metadata_location.empty()) return path;
  return fmt::format("{}?staged={}&location={}", path, loaded.document->uuid(),
                     encode_name(loaded.document->location()));
}

struct Addressed {
  std::string location, uuid;
  std::optional<metadata::TableId> id = {};  ///< A staged table has none.
  bool is_shared = false;
};

Addressed addressed(const Loaded& loaded) {
  Addressed table{std::string(loaded.document->location()), std::string(loaded.document->uuid())};
  if (!loaded.metadata_location.empty()) table.id = loaded.id;
  table.is_shared = loaded.document->table && has_shared_location(*loaded.document->table);
  return table;
}

/// The table that such a route addresses.
Task<Addressed> addressed_table(Call& call) {
  const auto loaded = co_await call.catalog.load(call.caller, call.kind, call.name);
  const std::string* uuid = call.request.parameter("staged");
  const std::string* location = call.request.parameter("location");
  if (loaded && (!uuid || *uuid == loaded->document->uuid())) co_return addressed(*loaded);
  if (!loaded && (loaded.code() != Errc::no_such_table || !uuid)) co_return loaded.error();
  if (!location) co_return invalid("The parameter staged needs the parameter location");
  CO_TRY(co_await call.authorize("s3tables:CreateTable", call.name));
  Addressed staged{*location, *uuid};
  CO_TRY_LET(staged.is_shared, co_await call.catalog.check_staged(call.caller, call.name, *uuid, *location));
  co_return staged;
}

/// Credentials for the files of `call.name`. Nothing if the caller may not read its data.
Task<Credentials> vend(Call& call, const Addressed& table) {
  const identity::PrincipalPtr& principal = call.request.identity.principal;
  if (!principal || !call.request.directory) co_return Credentials();
  CO_TRY_LET(const bool reads, co_await call.is_allowed("s3tables:GetTableData", call.name));
  if (!reads) co_return Credentials();
  identity::TableScope scope{.bucket = call.caller.warehouse.name, .table_arn = call.table_arn(call.name)};
  CO_TRY_LET(scope.prefix, key_prefix(scope.bucket, table.location));
  scope.id = table.id;
  scope.is_shared = table.is_shared;
  if (!table.id) scope.uuid = table.uuid;
  scope.path = call.name.levels;
  scope.path.push_back(call.name.name);
  CO_TRY_LET(scope.write, co_await call.is_allowed("s3tables:PutTableData", call.name));

  identity::Session session = principal->session;
  session.table = std::move(scope);
  session.issued_ms = call.request.received_ms;
  session.expires_ms = session.issued_ms + kCredentialsLifetimeMs;
  if (principal->is_temporary()) session.expires_ms = std::min(session.expires_ms, principal->session.expires_ms);
  // Without the slash, the credentials for "sales" would cover "sales-eu".
  CO_TRY(FIRN_INVARIANT(session.table->prefix.empty() || session.table->prefix.ends_with('/')));
  CO_TRY(identity::check_derived(principal->session, session));
  CO_TRY(co_await call.client.barrier());
  CO_TRY_LET(identity::TemporaryCredentials issued,
             co_await call.request.directory->issue_after_barrier(std::move(session)));
  co_return Credentials(std::move(issued));
}

/// DuckDB does not merge these with the catalog's defaults, and would send the credentials to AWS without an endpoint.
json::object credentials_config(const Call& call, const identity::TemporaryCredentials& credentials) {
  json::object config = call.s3_properties();
  config["s3.access-key-id"] = credentials.access_key;
  config["s3.secret-access-key"] = credentials.secret_key;
  config["s3.session-token"] = credentials.token;
  config["s3.session-token-expires-at-ms"] = std::to_string(credentials.expires_ms);
  return config;
}

json::array storage_credentials(std::string_view location, const json::object& config) {
  json::array list;
  list.push_back(json::object{{"prefix", location}, {"config", config}});
  return list;
}

json::object signing_config(const std::string& endpoint) {
  return {{"s3.remote-signing-enabled", "true"},
          {"signer.endpoint", endpoint},
          {"s3.signer.endpoint", endpoint},  // PyIceberg, and Java before 1.11.
          {"s3.signer", "S3V4RestSigner"},
          {"py-io-impl", "pyiceberg.io.fsspec.FsspecFileIO"}};  // PyIceberg's default FileIO cannot sign remotely.
}

Result<gateway::RemoteSignRequest> read_request(const json::object& body) {
  if (optional_text(body, "provider").value_or("s3") != "s3") return invalid("Only S3 requests can be signed");
  gateway::RemoteSignRequest request{std::string(text(body, "method")), std::string(text(body, "uri")),
                                     std::string(text(body, "region"))};
  const auto payload = optional_text(body, "body");
  for (const auto& header : child(body, "headers")) {
    const std::string_view name = header.key();
    TRY(check_shape(child(body, "headers"), "headers", {{name, Shape::string_list}}));
    if (payload && boost::algorithm::iequals(name, "x-amz-content-sha256")) continue;
    for (const json::value& value : header.value().as_array()) request.headers.emplace_back(name, value.as_string());
  }
  // The signature must cover the submitted body.
  if (payload) request.headers.emplace_back("x-amz-content-sha256", to_hex(sha256(as_bytes(*payload))));
  return request;
}

bool stays_within(const gateway::RemoteSignature& signature, const std::string& warehouse) {
  if (signature.bucket != warehouse) return false;
  if (!signature.source_bucket.empty() && signature.source_bucket != warehouse) return false;
  return !signature.key.empty() || signature.operation == "DeleteObjects" || signature.operation == "ListObjects" ||
         signature.operation == "ListObjectsV2";
}

/// Signs with the table's credentials if the caller needs them for the location and the request is within it, and
/// otherwise with the caller's own. S3 checks the rights of either, so the choice can never add one.
Task<gateway::RemoteSignature> sign(Call& call, gateway::RemoteSignRequest request) {
  const auto own = gateway::sign_for_caller(call.request, request);
  const auto table = co_await addressed_table(call);
  // Engines still delete files after they drop the table.
  if (table.code() == Errc::no_such_table) co_return own;
  if (!table) co_return table.error();
  CO_TRY_LET(const std::string prefix, key_prefix(call.caller.warehouse.name, table->location));
  if (own && !own->key.empty() && !own->key.starts_with(prefix)) co_return own;
  const Result<> controls = co_await check_controls(call.caller, prefix);
  if (own && controls) co_return own;
  CO_TRY_LET(const Credentials credentials, co_await vend(call, *table));
  if (!credentials) co_return own;
  request.credentials = &*credentials;
  co_return gateway::sign_for_caller(call.request, request);
}

}  // namespace

Delegation delegation_of(const Call& call) {
  const std::string* wanted = call.request.header("x-iceberg-access-delegation");
  if (call.kind != metadata::TableKind::table || !wanted) return Delegation::none;
  // PyIceberg and DuckDB ask by default, and would replace the root key with credentials that expire.
  const bool vends = !is_root_key(call.request.identity.principal.get());
  if (vends && wanted->find("vended-credentials") != std::string::npos) return Delegation::credentials;
  return wanted->find("remote-signing") != std::string::npos ? Delegation::signing : Delegation::none;
}

Task<json::object> storage_access(Call& call, const Loaded& loaded, Delegation delegation) {
  json::object members;
  members["config"] = json::object();
  if (delegation == Delegation::signing) members["config"] = signing_config(table_endpoint(call, loaded, "sign"));
  if (delegation != Delegation::credentials) co_return members;
  Addressed table = addressed(loaded);
  if (!table.id) {
    CO_TRY_LET(table.is_shared, co_await call.catalog.check_staged(call.caller, call.name, table.uuid, table.location));
  }
  CO_TRY_LET(const Credentials credentials, co_await vend(call, table));
  if (!credentials) co_return members;
  json::object config = credentials_config(call, *credentials);
  config["client.refresh-credentials-endpoint"] = table_endpoint(call, loaded, "credentials");
  members["storage-credentials"] = storage_credentials(table.location, config);
  members["config"] = std::move(config);  // Trino and older clients read only this.
  co_return members;
}

Task<Response> load_credentials(Call& call) {
  CO_TRY_LET(const Addressed table, co_await addressed_table(call));
  CO_TRY_LET(const Credentials credentials, co_await vend(call, table));
  if (!credentials) co_return Errc::access_denied;
  json::object body;
  body["storage-credentials"] = storage_credentials(table.location, credentials_config(call, *credentials));
  Response response = json_response(body);
  response.headers.emplace_back("Cache-Control", "no-store");
  co_return response;
}

Task<Response> sign_request(Call& call) {
  CO_TRY_LET(const gateway::RemoteSignRequest request, read_request(call.body));
  CO_TRY_LET(const gateway::RemoteSignature signature, co_await sign(call, request));
  if (!stays_within(signature, call.caller.warehouse.name)) {
    co_return client_error(Errc::access_denied,
                           fmt::format("The {} request is not limited to the objects of the warehouse {}",
                                       signature.operation, call.caller.warehouse.name));
  }
  json::object headers;
  for (const auto& [name, value] : signature.headers) {
    headers.emplace(name, json::array()).first->value().as_array().emplace_back(value);
  }
  json::object body;
  body["uri"] = request.uri;
  body["headers"] = std::move(headers);
  co_return json_response(body);
}

}  // namespace firn::iceberg::rest
