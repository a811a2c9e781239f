#include "rest/call.h"

#include <boost/json/serialize.hpp>
#include <cctype>

#include "firn/base/try.h"

namespace firn::iceberg {

Result<> Call::authorize(std::string_view table_action, const metadata::TableName& table) const {
  const std::string resource = resource_name(table);
  return request.authorize(table_action, {caller.warehouse.name, resource});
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

std::string encode_name(std::string_view name) {
  std::string encoded;
  for (const unsigned char byte : name) {
    if (std::isalnum(byte) != 0 || byte == '-' || byte == '_') {
      encoded += static_cast<char>(byte);
    } else {
      encoded += fmt::format("%{:02X}", byte);
    }
  }
  return encoded;
}

std::string resource_name(const metadata::TableName& name) {
  std::string resource;
  for (const std::string& level : name.levels) resource += (resource.empty() ? "" : ".") + encode_name(level);
  return name.name.empty() ? resource : resource + '/' + encode_name(name.name);
}

}  // namespace firn::iceberg
