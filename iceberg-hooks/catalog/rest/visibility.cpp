#include "rest/visibility.h"

#include <string>
#include <string_view>

#include "firn/base/try.h"
#include "firn/gateway/decision_causes.h"
#include "firn/iceberg/namespaces.h"
#include "outcomes.h"

namespace firn::iceberg::rest {

boost::asio::awaitable<Error> absence_or_denial(const Call& call, Error denial) {
  if (gateway::was_denied_explicitly(call.request)) co_return denial;
  metadata::TableName parent;
  for (const std::string& level : call.name.levels) {
    metadata::NamespaceName levels = parent.levels;
    levels.push_back(level);
    const auto found = co_await iceberg::load_namespace(call.client, call.caller, levels);
    if (found) {
      parent.levels = std::move(levels);
      continue;
    }
    if (found.code() != Errc::no_such_namespace) break;
    if (!co_await call.authorize("s3tables:ListNamespaces", parent)) break;
    // Iceberg's Java client tries a metadata table only after NoSuchTableException.
    co_return call.name.name.empty() ? missing(call.name.levels) : missing(call.kind, call.name);
  }
  co_return denial;
}

Task<bool> is_empty_parent(const Call& call) {
  constexpr std::string_view kOpen = "s3tables:GetNamespace";
  if (call.action != "s3tables:ListTables" || gateway::was_denied_explicitly(call.request)) co_return false;
  const std::string name = resource_name(call.name);
  const gateway::Resource resource{.bucket = call.caller.warehouse.name, .name = name};
  if (!call.request.access->check_policies(kOpen, resource)) co_return false;
  if (!gateway::depends_on_grants(call.request, kOpen, resource)) co_return false;
  const NameQuery query{.parent = call.name.levels, .kind = call.kind, .limit = 1};
  CO_TRY_LET(const auto page, co_await list_names(call.client, call.caller, query));
  co_return page.rows.empty() && !page.truncated;
}

bool lists_only_own_namespaces(const Call& call) {
  const std::string parent = resource_name(call.name);
  return gateway::depends_on_grants(call.request, call.action, {.bucket = call.caller.warehouse.name, .name = parent});
}

bool has_right_in(const Call& call, const metadata::NamespaceName& levels) {
  const auto may = [&call](std::string_view action, const std::string& name, bool is_prefix) {
    const gateway::Resource resource{.bucket = call.caller.warehouse.name, .name = name, .any_key = is_prefix};
    return call.request.access->check_policies(action, resource).has_value();
  };
  const std::string name = resource_name({.levels = levels});
  if (may("s3tables:GetNamespace", name, false) || may("s3tables:ListTables", name, false)) return true;
  const std::string tables = "table" + name.substr(name.find('/'));
  constexpr std::string_view kLoad = "s3tables:GetTableMetadataLocation";
  return may(kLoad, tables + '/', true) || may(kLoad, tables + '.', true);
}

}  // namespace firn::iceberg::rest
