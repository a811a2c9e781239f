#include "firn/iceberg/rest_service.h"

#include <algorithm>
#include <array>
#include <span>

#include "firn/base/try.h"
#include "firn/gateway/authorized_bucket.h"
#include "firn/gateway/client_auth.h"
#include "firn/iceberg/s3_path.h"
#include "firn/identity/principal.h"
#include "firn/metadata/sites.h"
#include "firn/objects/store.h"
#include "offload.h"
#include "outcomes.h"
#include "rest/errors.h"
#include "rest/handlers.h"
#include "rest/idempotency.h"
#include "rest/scan_plans.h"
#include "rest/visibility.h"

namespace firn::iceberg {
namespace rest {
namespace {

/// The members of a request body that are checked before its handler runs, and its size limit.
struct Body {
  std::size_t bytes_max = 0;
  std::span<const Member> members;
};

constexpr std::size_t kSmallBytes = 1 << 20;
/// A DeleteObjects body with 1,000 keys of the greatest length fits.
constexpr std::size_t kSignBytes = 2 << 20;
/// A plan task holds its request as a JSON string.
constexpr std::size_t kPlanTaskBytes = 4 * kSmallBytes;
constexpr std::size_t kLargeBytes = gateway::kServiceBodyBytesMax;

constexpr Member kNamespaceMembers[] = {{"properties", Shape::string_map, kOptional}};
constexpr Member kPropertyMembers[] = {{"updates", Shape::string_map, kOptional},
                                       {"removals", Shape::string_list, kOptional}};
constexpr Member kCreateMembers[] = {{"name", Shape::string}, {"stage-create", Shape::boolean, kOptional}};
constexpr Member kRegisterMembers[] = {
    {"name", Shape::string}, {"metadata-location", Shape::string}, {"overwrite", Shape::boolean, kOptional}};
constexpr Member kTransactionMembers[] = {{"table-changes", Shape::object_list}};
constexpr Member kReportMembers[] = {{"report-type", Shape::string}};
constexpr Member kPlanTaskMembers[] = {{"plan-task", Shape::string}};
constexpr Member kSignMembers[] = {{"method", Shape::string},          {"uri", Shape::string},
                                   {"region", Shape::string},          {"headers", Shape::object},
                                   {"body", Shape::string, kOptional}, {"provider", Shape::string, kOptional}};

struct Route {
  std::string_view method;
  std::string_view path;       ///< As the specification writes it, which `endpoints` repeats.
  std::string_view operation;  ///< The label in metrics and the access log.
  std::string_view action;     ///< Empty for the token route, which checks a secret itself.
  Handler handler;
  Body body = {};
  Replay replay = nullptr;           ///< Set if the route honours Idempotency-Key.
  Task<> (*admit)(Call&) = nullptr;  ///< Set if the body names the resource. It replaces the gateway's check.
};

Task<Response> get_config(Call& call);
Task<Response> get_token(Call& call) { co_return gateway::token_response(call.request); }
Task<Response> replay_no_content(Call&, std::string_view) { co_return no_content(); }

// clang-format off
constexpr auto kRoutes = std::to_array<Route>({
    {"GET", "/v1/config", "IcebergGetConfig", "s3tables:GetTableBucket", get_config},
    {"POST", "/v1/oauth/tokens", "IcebergGetToken", "", get_token, {gateway::kTokenRequestBytesMax}},

    {"GET", "/v1/{prefix}/namespaces", "IcebergListNamespaces", "s3tables:ListNamespaces", list_namespaces},
    {"POST", "/v1/{prefix}/namespaces", "IcebergCreateNamespace",
     "s3tables:CreateNamespace", create_namespace, {kSmallBytes, kNamespaceMembers}, replay_create_namespace,
     admit_namespace},
    {"GET", "/v1/{prefix}/namespaces/{namespace}", "IcebergLoadNamespace", "s3tables:GetNamespace", load_namespace},
    {"HEAD", "/v1/{prefix}/namespaces/{namespace}", "IcebergNamespaceExists", "s3tables:GetNamespace", namespace_exists},
    {"DELETE", "/v1/{prefix}/namespaces/{namespace}", "IcebergDropNamespace",
     "s3tables:DeleteNamespace", drop_namespace, {}, replay_no_content},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/properties", "IcebergUpdateNamespace",
     "s3tables:UpdateNamespace", update_properties, {kSmallBytes, kPropertyMembers}, replay_update_properties},

    {"GET", "/v1/{prefix}/namespaces/{namespace}/tables", "IcebergListTables", "s3tables:ListTables", list_tables},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/tables", "IcebergCreateTable",
     "s3tables:CreateTable", create_table, {kLargeBytes, kCreateMembers}, replay_table, admit_table},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/register", "IcebergRegisterTable",
     "s3tables:CreateTable", register_table, {kSmallBytes, kRegisterMembers}, replay_table, admit_table},
    {"GET", "/v1/{prefix}/namespaces/{namespace}/tables/{table}", "IcebergLoadTable",
     "s3tables:GetTableMetadataLocation", load_table},
    {"HEAD", "/v1/{prefix}/namespaces/{namespace}/tables/{table}", "IcebergTableExists",
     "s3tables:GetTable", table_exists},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/tables/{table}", "IcebergCommitTable",
     "s3tables:UpdateTableMetadataLocation", commit_table, {kLargeBytes}, replay_table},
    {"DELETE", "/v1/{prefix}/namespaces/{namespace}/tables/{table}", "IcebergDropTable",
     "s3tables:DeleteTable", drop_table, {}, replay_no_content},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/tables/{table}/metrics", "IcebergReportMetrics",
     "s3tables:GetTable", report_metrics, {kSmallBytes, kReportMembers}},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/tables/{table}/plan", "IcebergPlanScan",
     "s3tables:GetTableData", plan_scan, {kSmallBytes}},
    {"GET", "/v1/{prefix}/namespaces/{namespace}/tables/{table}/plan/{plan-id}", "IcebergFetchPlan",
     "s3tables:GetTableData", fetch_plan},
    {"DELETE", "/v1/{prefix}/namespaces/{namespace}/tables/{table}/plan/{plan-id}", "IcebergCancelPlan",
     "s3tables:GetTableData", cancel_plan},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/tables/{table}/tasks", "IcebergFetchScanTasks",
     "s3tables:GetTableData", fetch_scan_tasks, {kPlanTaskBytes, kPlanTaskMembers}},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/tables/{table}/sign", "IcebergSignRequest",
     "s3tables:GetTableData", sign_request, {kSignBytes, kSignMembers}},
    {"GET", "/v1/{prefix}/namespaces/{namespace}/tables/{table}/credentials", "IcebergLoadCredentials",
     "s3tables:GetTableData", load_credentials},
    {"POST", "/v1/{prefix}/tables/rename", "IcebergRenameTable",
     "s3tables:RenameTable", rename_table, {kSmallBytes}, replay_no_content, admit_rename},
    {"POST", "/v1/{prefix}/transactions/commit", "IcebergCommitTransaction",
     "s3tables:UpdateTableMetadataLocation", commit_transaction, {kLargeBytes, kTransactionMembers}, replay_no_content,
     admit_transaction},

    {"GET", "/v1/{prefix}/namespaces/{namespace}/views", "IcebergListViews", "s3tables:ListTables", list_tables},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/views", "IcebergCreateView",
     "s3tables:CreateTable", create_table, {kLargeBytes, kCreateMembers}, replay_table, admit_table},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/register-view", "IcebergRegisterView",
     "s3tables:CreateTable", register_table, {kSmallBytes, kRegisterMembers}, replay_table, admit_table},
    {"GET", "/v1/{prefix}/namespaces/{namespace}/views/{view}", "IcebergLoadView",
     "s3tables:GetTableMetadataLocation", load_table},
    {"HEAD", "/v1/{prefix}/namespaces/{namespace}/views/{view}", "IcebergViewExists", "s3tables:GetTable", table_exists},
    {"POST", "/v1/{prefix}/namespaces/{namespace}/views/{view}", "IcebergCommitView",
     "s3tables:UpdateTableMetadataLocation", commit_table, {kLargeBytes}, replay_table},
    {"DELETE", "/v1/{prefix}/namespaces/{namespace}/views/{view}", "IcebergDropView",
     "s3tables:DeleteTable", drop_table, {}, replay_no_content},
    {"POST", "/v1/{prefix}/views/rename", "IcebergRenameView",
     "s3tables:RenameTable", rename_table, {kSmallBytes}, replay_no_content, admit_rename},
});
// clang-format on

/// The values of a path's placeholders.
struct PathValues {
  std::string_view warehouse;
  std::optional<std::string_view> levels;
  std::optional<std::string_view> name;
};

std::optional<PathValues> match(std::string_view pattern, const std::vector<std::string>& segments) {
  PathValues values;
  for (const std::string& segment : segments) {
    if (pattern.empty()) return std::nullopt;
    const std::string_view part = pattern.substr(1, pattern.find('/', 1) - 1);
    pattern.remove_prefix(part.size() + 1);
    if (part == "{prefix}") {
      values.warehouse = segment;
    } else if (part == "{namespace}") {
      values.levels = segment;
    } else if (part == "{table}" || part == "{view}") {
      values.name = segment;
    } else if (part != segment && part != "{plan-id}") {
      return std::nullopt;
    }
  }
  return pattern.empty() ? std::optional(values) : std::nullopt;
}

bool only_reads(const Route& route) { return route.method == "GET" || route.method == "HEAD"; }

metadata::TableKind kind_of(const Route& route) {
  return route.path.find("view") != std::string_view::npos ? metadata::TableKind::view : metadata::TableKind::table;
}

Result<metadata::TableName> name_in(const Route& route, const gateway::ServiceRequest& request) {
  PathValues values = *match(route.path, request.segments);
  const std::string* parent = route.handler == list_namespaces ? request.parameter("parent") : nullptr;
  if (parent && !parent->empty()) values.levels = *parent;
  metadata::TableName name{.name = std::string(values.name.value_or(""))};
  if (!values.levels) return name;
  // Iceberg's Java client takes a missing db.history for a metadata table of the table db, which has no namespace.
  if (values.levels->empty() && only_reads(route)) {
    return values.name ? missing(kind_of(route), name) : missing(name.levels);
  }
  TRY_LET(name.levels, split_namespace(*values.levels));
  if (values.name) TRY(check_name(name));
  return name;
}

/// The start of the names of all resources that the body of such a route can name.
std::string resource_prefix(const Route& route, metadata::TableName name) {
  if (route.admit == admit_namespace) return "namespace/";
  if (name.levels.empty()) return "table/";
  name.name = "-";
  std::string prefix = resource_name(name);
  prefix.pop_back();
  return prefix;
}

/// The bucket that a configuration request asks for, as "name" or "s3://name".
Result<std::string> requested_warehouse(const gateway::ServiceRequest& request) {
  const std::string* warehouse = request.parameter("warehouse");
  if (!warehouse || warehouse->empty()) return invalid("Set the catalog property warehouse to the name of a bucket");
  const auto path = parse_s3_path(*warehouse);
  if (path && !path->key.empty()) return invalid("A warehouse is a whole bucket: use s3://{}", path->bucket);
  return path ? std::string(path->bucket) : *warehouse;
}

/// The client's own settings take precedence over `defaults`.
Response config_response(const Call& call) {
  json::array endpoints;
  for (const Route& route : kRoutes) endpoints.emplace_back(fmt::format("{} {}", route.method, route.path));
  return json_response({{"defaults", call.s3_properties()},
                        {"overrides", json::object{{"prefix", call.caller.warehouse.name}}},
                        {"endpoints", std::move(endpoints)},
                        {"idempotency-key-lifetime", "PT12H"}});  // Outcomes are kept for a day.
}

Task<Response> get_config(Call& call) {
  const metadata::ListNamespaces probe{.bucket = call.caller.warehouse.id, .limit = 1};
  CO_TRY(co_await call.client.read(probe));  // Fails below feature level 2.
  co_return config_response(call);
}

/// Stays the same across a job's runs, which have other addresses, tokens and sessions.
std::string client_name(const gateway::ServiceRequest& request) {
  constexpr std::size_t kPartBytesMax = 100;
  const auto& principal = request.identity.principal;
  std::string name = principal ? (principal->role_arn.empty() ? principal->name : principal->role_arn) : "";
  if (name.empty()) name = request.identity.anonymous() ? "anonymous" : "root";
  for (const std::string_view header : {"user-agent", "x-client-version"}) {
    const std::string* value = request.header(header);
    if (value == nullptr) continue;
    name += ", ";
    for (const char byte : value->substr(0, kPartBytesMax)) name += byte < ' ' ? '?' : byte;
  }
  return name;
}

Result<json::object> parse_body(const Route& route, std::string_view text) {
  TRY_LET(json::object body, parse_json_object(text));
  for (const Member& member : route.body.members) TRY(check_shape(body, "request", {member}));
  return body;
}

}  // namespace
}  // namespace rest

RestService::RestService(Runtime& runtime, objects::Store& store, Catalog& catalog, std::string region,
                         std::string s3_url)
    : runtime_(runtime),
      store_(store),
      catalog_(catalog),
      region_(std::move(region)),
      s3_url_(std::move(s3_url)),
      plans_(std::make_unique<ScanPlans>()) {}

RestService::~RestService() = default;

gateway::Mount RestService::mount() {
  return {"/_iceberg", gateway::Authentication::bearer_or_sigv4, this, rest::error_response, true};
}

Result<gateway::ServiceRoute> RestService::route(const gateway::ServiceRequest& request) const {
  bool path_exists = false;
  for (std::size_t index = 0; index < rest::kRoutes.size(); ++index) {
    const rest::Route& route = rest::kRoutes[index];
    const auto values = rest::match(route.path, request.segments);
    path_exists |= values.has_value();
    if (!values || route.method != request.method) continue;
    gateway::ServiceRoute found{.operation = route.operation,
                                .action = route.action,
                                .bucket = std::string(values->warehouse),
                                .body_bytes_max = route.body.bytes_max,
                                .is_public = route.action.empty(),
                                .index = index,
                                .handler_authorizes = route.admit != nullptr,
                                .names_prefix = route.admit != nullptr,
                                .parses_json = route.body.bytes_max > 0};
    TRY_LET(const metadata::TableName name, rest::name_in(route, request));
    found.name = found.names_prefix ? rest::resource_prefix(route, name) : resource_name(name);
    found.handler_authorizes |= rest::only_reads(route) && !name.levels.empty();
    if (route.handler == rest::get_config) {
      TRY_LET(found.bucket, rest::requested_warehouse(request));
    }
    return found;
  }
  if (path_exists) return Errc::method_not_allowed;
  return client_error(Errc::not_implemented, "The catalog does not serve this path. /v1/config lists its endpoints");
}

Task<gateway::ServiceResponse> RestService::handle(const gateway::ServiceRequest& request,
                                                   const gateway::ServiceRoute& route) {
  const rest::Route& row = rest::kRoutes[route.index];
  metadata::RequestClient& client = gateway::metadata_of(request);
  const std::string& s3_url = request.server_url != nullptr ? *request.server_url : s3_url_;
  Call call{runtime_, store_, client, catalog_, *plans_, region_, request, row.action, s3_url};
  call.caller.request_client = &client;
  if (route.is_public) co_return co_await row.handler(call);

  call.kind = rest::kind_of(row);
  CO_TRY_LET(call.name, rest::name_in(row, request));
  Result<> allowed;
  if (route.handler_authorizes && !row.admit) {
    allowed = co_await request.access->check(route.action, {.bucket = route.bucket, .name = route.name});
  }
  auto warehouse = co_await gateway::find_authorized_bucket(store_, request, route);
  if (!allowed && (!warehouse || allowed.code() != Errc::access_denied)) co_return allowed.error();
  CO_TRY_LET(call.caller.warehouse, std::move(warehouse));
  if (!allowed && (co_await rest::is_empty_parent(call)).value_or(false)) {
    co_return json_response({{"identifiers", json::array()}, {"next-page-token", nullptr}});
  }
  if (!allowed) co_return co_await rest::absence_or_denial(call, allowed.error());
  // Exactly the routes that change the catalog have a `replay`.
  if (row.replay) CO_TRY(co_await metadata::check_writable(call.client, call.caller.warehouse));
  call.caller.client = rest::client_name(request);
  call.caller.cause = {.principal = request.identity.access_key,
                       .source_address = std::string(request.source_address),
                       .request_id = request.request_id};
  call.caller.authorize = [&call](KeyUse use) { return call.authorize_key(use); };
  if (row.body.bytes_max > 0) {
    const auto parse = [&] { return rest::parse_body(row, request.body); };
    CO_TRY_LET(call.body, co_await offload<json::object>(runtime_, request.body.size(), parse));
  }
  if (row.admit) CO_TRY(co_await row.admit(call));
  const std::string* key = request.header("idempotency-key");
  if (key && row.replay) co_return co_await rest::run_once(call, *key, row.handler, row.replay);
  co_return co_await row.handler(call);
}

}  // namespace firn::iceberg
