#include "rest/call.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "firn/base/percent_encoding.h"
#include "firn/base/try.h"
#include "firn/identity/decision.h"

namespace firn::iceberg {

Task<> Call::authorize(std::string_view table_action, const metadata::TableName& table) const {
  const std::string path = resource_name(table);
  const gateway::Resource resource{.bucket = caller.warehouse.name, .name = path};
  co_return co_await request.access->check(table_action, resource);
}

Task<bool> Call::is_allowed(std::string_view table_action, const metadata::TableName& table) const {
  const Result<> allowed = co_await authorize(table_action, table);
  if (!allowed && allowed.code() != Errc::access_denied) co_return allowed.error();
  co_return allowed.has_value();
}

Task<> Call::authorize_key(KeyUse use) const {
  gateway::TextPairs context;
  gateway::Resource resource{.bucket = caller.warehouse.name, .name = use.key, .context = &context};
  if (use.action == "s3:ListBucket") {
    resource.name = {};
    context.emplace_back("s3:prefix", use.key);
  } else if (use.is_prefix) {
    context.emplace_back(identity::kEveryKeyBelow, "true");
  }
  resource.only_deny = use.only_deny;
  if (use.only_deny) co_return request.access->check_policies(use.action, resource);
  if (use.table) context.emplace_back(identity::kTableOfKey, table_arn(*use.table));
  // The external authoriser has allowed the commit, and is not asked again for each of the table's own files.
  if (use.table && !use.is_prefix && request.access->check_policies(use.action, resource)) co_return Unit{};
  const Result<> allowed = co_await request.access->check(use.action, resource);
  if (allowed.code() != Errc::access_denied) co_return allowed;
  co_return client_error(Errc::access_denied,
                         fmt::format("The request needs {} on s3://{}/{}{}. {}", use.action, resource.bucket, use.key,
                                     use.is_prefix ? "*" : "", allowed.error().message));
}

json::object Call::s3_properties() const {
  json::object properties{{"s3.path-style-access", "true"}, {"s3.region", region}, {"client.region", region}};
  const auto is_visible = [](char byte) { return byte > ' ' && byte <= '~'; };
  if (const std::string* host = request.header("host"); host && std::ranges::all_of(*host, is_visible)) {
    const std::string* forwarded = request.header("x-forwarded-proto");
    const bool secure = request.tls || (forwarded && *forwarded == "https");
    properties["s3.endpoint"] = fmt::format("{}://{}", secure ? "https" : "http", *host);
  }
  // A proxy that forwards the client's address may also have replaced the Host header.
  const bool is_proxied =
      request.header("x-forwarded-for") != nullptr || request.header("x-forwarded-proto") != nullptr;
  if (is_proxied && !s3_url.empty()) properties["s3.endpoint"] = s3_url;
  return properties;
}

std::string Call::table_arn(const metadata::TableName& table) const {
  return gateway::table_arn(caller.warehouse.name, table);
}

Response json_response(const json::object& body) {
  return {.headers = {{"Content-Type", "application/json"}}, .body = json::serialize(body)};
}

Result<metadata::NamespaceName> split_namespace(std::string_view joined) {
  metadata::NamespaceName levels;
  for (std::size_t start = 0; start <= joined.size() && levels.size() <= metadata::kNamespaceLevelsMax;) {
    levels.emplace_back(joined.substr(start, joined.find('\x1f', start) - start));
    start += levels.back().size() + 1;
  }
  TRY(check_name(levels));
  return levels;
}

Result<metadata::NamespaceName> namespace_in(const json::object& holder) {
  TRY(check_shape(holder, "request", {{"namespace", Shape::string_list}}));
  metadata::NamespaceName levels;
  for (const json::value& level : items(holder, "namespace")) {
    if (levels.size() <= metadata::kNamespaceLevelsMax) levels.emplace_back(level.as_string());
  }
  TRY(check_name(levels));
  return levels;
}

Result<metadata::TableName> identifier_in(const json::object& holder, std::string_view name) {
  TRY(check_shape(holder, "request", {{name, Shape::object}}));
  const json::object& identifier = child(holder, name);
  TRY(check_shape(identifier, "identifier", {{"name", Shape::string}}));
  metadata::TableName table{.name = std::string(text(identifier, "name"))};
  TRY_LET(table.levels, namespace_in(identifier));
  TRY(check_name(table));
  return table;
}

std::string encode_name(std::string_view name) { return percent_encoded(name, "-_"); }

}  // namespace firn::iceberg
