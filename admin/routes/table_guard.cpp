#include <boost/json/object.hpp>

#include "firn/base/log.h"
#include "firn/metadata/catalog.h"
#include "route.h"

namespace firn::server {
namespace {

/// Splits "NAMESPACE.TABLE" at its dots. A backslash makes the next character literal.
metadata::TableName split_name(std::string_view text) {
  metadata::TableName table;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '.') {
      table.levels.push_back(std::exchange(table.name, {}));
      continue;
    }
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    table.name += text[i];
  }
  return table;
}

Task<metadata::Table> find_table(metadata::Client& metadata, const std::string& text) {
  const std::size_t slash = text.find('/');
  metadata::GetTable query{.kind = metadata::TableKind::table};
  if (slash != std::string::npos) query.name = split_name(std::string_view(text).substr(slash + 1));
  if (query.name.levels.empty() || query.name.name.empty()) {
    co_return client_error(Errc::invalid_argument, "A table is named WAREHOUSE/NAMESPACE.TABLE.");
  }
  const std::string warehouse = text.substr(0, slash);
  CO_TRY_LET(const metadata::Bucket bucket, co_await metadata.find_bucket(warehouse));
  query.bucket = bucket.id;
  auto table = co_await metadata.read(query);
  if (table.code() == Errc::no_such_table)
    co_return client_error(Errc::no_such_table, "There is no table " + text + ".");
  co_return table;
}

}  // namespace

Task<boost::json::object> set_table_guard(const RouteRequest& request, metadata::Client& metadata) {
  const std::string name = request.http.parameter("table");
  const std::string state = request.http.parameter("state");
  if (state != "on" && state != "off") co_return client_error(Errc::invalid_argument, "state must be on or off.");
  CO_TRY_LET(const metadata::Table table, co_await find_table(metadata, name));
  const metadata::ConfigureTable command{.bucket = table.bucket, .id = table.id, .guard_off = state == "off"};
  CO_TRY_LET(const metadata::Table changed, co_await metadata.execute(command));
  log::info("the guard of table {} is {}", name, state);
  co_return boost::json::object{{"table", name}, {"guard", !changed.guard_off}};
}

}  // namespace firn::server
