
#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/gateway/bucket_access.h"
#include "firn/iceberg/namespaces.h"
#include "firn/iceberg/s3_path.h"
#include "firn/objects/quota_ledger.h"
#include "firn/objects/settings_cache.h"
#include "firn/objects/store.h"
#include "location_rights.h"
#include "locations.h"
#include "rest/handlers.h"
#include "rest/visibility.h"

namespace firn::iceberg::rest {
namespace {

/// Bounds the response to a client that does not page.
constexpr std::size_t kUnpagedNamesMax = 100'000;

Properties properties_in(const json::object& holder, std::string_view name) {
  Properties properties;
  for (const auto& entry : child(holder, name)) properties.emplace(entry.key(), entry.value().as_string());
  return properties;
}

Response namespace_response(const metadata::NamespaceName& levels, const Properties& properties) {
  json::object values;
  for (const auto& [name, value] : properties) values[name] = value;
  return json_response({{"namespace", json::array(levels.begin(), levels.end())}, {"properties", std::move(values)}});
}

/// A page token is the last name of the previous page, in hexadecimal.
Result<> read_paging(const gateway::ServiceRequest& request, NameQuery& query) {
  const std::string* token = request.parameter("pageToken");
  if (token && (token->size() > 2 * metadata::kCatalogNameBytesMax || !from_hex(*token, query.start_after))) {
    return invalid("Invalid pageToken");
  }
  const std::string* size = request.parameter("pageSize");
  if (!size) return {};
  const std::uint32_t limit = parse_number<std::uint32_t>(*size).value_or(0);
  if (limit == 0) return invalid("Invalid pageSize");
  if (token) query.limit = std::min(limit, query.limit);
  return {};
}

json::value list_entry(const NameQuery& query, const std::string& name) {
  json::array levels(query.parent.begin(), query.parent.end());
  if (query.kind) return json::object{{"namespace", std::move(levels)}, {"name", name}};
  levels.emplace_back(name);
  return levels;
}

metadata::NamespaceName child_of(metadata::NamespaceName parent, const std::string& name) {
  parent.push_back(name);
  return parent;
}

/// Without a pageToken, even an empty one, the specification asks for all names at once.
Task<Response> list(Call& call, NameQuery& query, std::string_view member) {
  CO_TRY(read_paging(call.request, query));
  const bool paged = call.request.parameter("pageToken") != nullptr;
  const bool is_filtered = !query.kind && lists_only_own_namespaces(call);
  const std::uint32_t page_size = query.limit;
  if (is_filtered) query.limit = metadata::kPageRowsMax;
  json::array entries;
  bool more = true;
  while (more && !(paged && entries.size() == page_size)) {
    if (entries.size() >= kUnpagedNamesMax) co_return invalid("More than {} names: use pageToken", kUnpagedNamesMax);
    CO_TRY_LET(const auto page, co_await list_names(call.client, call.caller, query));
    more = page.truncated;
    for (const std::string& name : page.rows) {
      if (is_filtered && !has_right_in(call, child_of(query.parent, name))) {
        query.start_after = name;
      } else if (paged && entries.size() == page_size) {
        more = true;
        break;
      } else {
        entries.push_back(list_entry(query, name));
        query.start_after = name;
      }
    }
  }
  json::object body;
  body[member] = std::move(entries);
  body["next-page-token"] = more ? json::value(to_hex(query.start_after)) : json::value();
  co_return json_response(body);
}

/// The tables of a namespace get folders in its location, so only a caller who controls a prefix may direct them there.
Task<> check_location(const Call& call, const Properties& properties) {
  const std::string& warehouse = call.caller.warehouse.name;
  const auto location = properties.find("location");
  if (location == properties.end() || !key_in(warehouse, location->second)) co_return Unit{};
  if (location->second == default_namespace_location(warehouse, call.name.levels)) co_return Unit{};
  CO_TRY_LET(const std::string prefix, key_prefix(warehouse, location->second));
  co_return co_await check_controls(call.caller, prefix);
}

Task<std::uint64_t> count_namespaces(const Call& call) {
  std::uint64_t count = 0;
  for (std::vector<NameQuery> pending(1); !pending.empty();) {
    NameQuery query = std::move(pending.back());
    pending.pop_back();
    const auto page = co_await list_names(call.client, call.caller, query);
    if (page.code() == Errc::no_such_namespace) continue;
    if (!page) co_return page.error();
    count += page->rows.size();
    for (const std::string& name : page->rows) {
      if (query.parent.size() + 1 == metadata::kNamespaceLevelsMax) break;
      pending.emplace_back().parent = query.parent;
      pending.back().parent.push_back(name);
    }
    if (!page->truncated) continue;
    query.start_after = page->rows.back();
    pending.push_back(std::move(query));
  }
  co_return count;
}

/// Errc::quota_exceeded unless the warehouse has room for the namespace with these properties added.
Task<> check_namespace_quota(const Call& call, Properties properties) {
  CO_TRY_LET(const std::uint64_t quota,
             co_await gateway::read_quota(call.store, call.caller.warehouse.id, call.caller.token()));
  if (quota == 0) co_return Unit{};
  auto stored = co_await iceberg::load_namespace(call.client, call.caller, call.name.levels);
  if (!stored && stored.code() != Errc::no_such_namespace) co_return stored.error();
  if (stored && properties.empty()) co_return Unit{};
  if (stored) properties.merge(*stored);
  std::uint64_t bytes = 0;
  for (const std::string& level : call.name.levels) bytes += level.size();
  for (const auto& [name, value] : properties) bytes += name.size() + value.size();
  const std::uint64_t added = stored ? 0 : 1;
  const auto ledger = call.store.settings().quota_ledger(call.caller.warehouse.id);
  std::atomic<std::uint64_t>& count = ledger->namespaces();
  // Counting takes a query for each namespace, so the last count serves while it leaves room.
  if (count == 0 || !gateway::check_records_fit(quota, count + added, bytes)) {
    CO_TRY_LET(count, co_await count_namespaces(call));
  }
  CO_TRY(gateway::check_records_fit(quota, count + added, bytes));
  count += added * call.name.levels.size();  // Missing ancestors are created too.
  co_return Unit{};
}

}  // namespace

Task<Response> list_namespaces(Call& call) {
  NameQuery query{.parent = call.name.levels};
  co_return co_await list(call, query, "namespaces");
}

Task<Response> list_tables(Call& call) {
  NameQuery query{.parent = call.name.levels, .kind = call.kind};
  co_return co_await list(call, query, "identifiers");
}

Task<> admit_namespace(Call& call) {
  CO_TRY_LET(call.name.levels, namespace_in(call.body));
  co_return co_await call.authorize(call.action, call.name);
}

Task<Response> create_namespace(Call& call) {
  const Properties properties = properties_in(call.body, "properties");
  CO_TRY(co_await check_location(call, properties));
  CO_TRY(co_await check_namespace_quota(call, properties));
  CO_TRY(co_await iceberg::create_namespace(call.client, call.caller, call.name.levels, properties));
  co_return namespace_response(call.name.levels, properties);
}

Task<Response> replay_create_namespace(Call& call, std::string_view) {
  co_return namespace_response(call.name.levels, properties_in(call.body, "properties"));
}

Task<Response> load_namespace(Call& call) {
  CO_TRY_LET(Properties properties, co_await iceberg::load_namespace(call.client, call.caller, call.name.levels));
  // Without a location, Trino creates a table unstaged and then rejects the table's location as not empty.
  properties.emplace("location", default_namespace_location(call.caller.warehouse.name, call.name.levels));
  co_return namespace_response(call.name.levels, properties);
}

Task<Response> namespace_exists(Call& call) {
  CO_TRY(co_await iceberg::load_namespace(call.client, call.caller, call.name.levels));
  co_return no_content();
}

Task<Response> update_properties(Call& call) {
  PropertyChanges changes{.updates = properties_in(call.body, "updates")};
  for (const json::value& name : items(call.body, "removals")) changes.removals.emplace_back(name.as_string());
  CO_TRY(co_await check_location(call, changes.updates));
  CO_TRY(co_await check_namespace_quota(call, changes.updates));
  CO_TRY_LET(const std::string existed, co_await update_namespace(call.client, call.caller, call.name.levels, changes));
  co_return co_await replay_update_properties(call, existed);
}

Task<Response> replay_update_properties(Call& call, std::string_view detail) {
  json::array updated, removed, missing;
  for (const auto& entry : child(call.body, "updates")) updated.emplace_back(entry.key());
  const json::array& removals = items(call.body, "removals");
  for (std::size_t i = 0; i < removals.size(); ++i) (detail.at(i) == '1' ? removed : missing).push_back(removals[i]);
  json::object body;
  body["updated"] = std::move(updated);
  body["removed"] = std::move(removed);
  body["missing"] = std::move(missing);
  co_return json_response(body);
}

Task<Response> drop_namespace(Call& call) {
  CO_TRY(co_await iceberg::drop_namespace(call.client, call.caller, call.name.levels));
  co_return no_content();
}

}  // namespace firn::iceberg::rest
