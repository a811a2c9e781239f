#include "rest_table.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <vector>

#include "firn/base/json_reader.h"
#include "firn/base/percent_encoding.h"
#include "firn/base/try.h"
#include "firn/objects/names.h"
#include "json_fields.h"
#include "request.h"

namespace firn::cli {
namespace {

/// Each level of a nested column takes three levels of JSON. This exceeds the depth that the catalog accepts.
constexpr std::size_t kMetadataDepthMax = 1024;

/// The percent-encoded levels and name of NAMESPACE.TABLE. A backslash makes the next character literal.
std::vector<std::string> encoded_name_parts(std::string_view text) {
  std::vector<std::string> parts(1);
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '.') {
      parts.emplace_back();
      continue;
    }
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    parts.back() += percent_encoded(text.substr(i, 1), "-_");
  }
  return parts;
}

Result<std::string> rest_path_of(std::string_view table) {
  const std::size_t slash = table.find('/');
  const std::string_view warehouse = table.substr(0, slash);
  auto levels = encoded_name_parts(slash == std::string_view::npos ? "" : table.substr(slash + 1));
  if (!objects::check_bucket_name(warehouse) || levels.size() < 2 || std::ranges::count(levels, "") > 0) {
    return usage("TABLE must be WAREHOUSE/NAMESPACE.TABLE, where WAREHOUSE is a bucket");
  }
  const std::string name = std::move(levels.back());
  levels.pop_back();
  return fmt::format("/_iceberg/v1/{}/namespaces/{}/tables/{}", warehouse, fmt::join(levels, "%1F"), name);
}

}  // namespace

Result<RestTable> RestTable::named_by(const Arguments& arguments, const Environment& environment) {
  TRY_LET(std::string path, rest_path_of(arguments.text("TABLE")));
  TRY_LET(AdminClient server, connect(arguments, environment));
  return RestTable(std::move(server), std::move(path));
}

Result<boost::json::object> RestTable::call(const std::string& method, AdminClient::Parameters parameters,
                                            const boost::json::object& body) const {
  outbound::UnsignedRequest request{.method = method, .path = path_, .query = std::move(parameters)};
  if (!body.empty()) {
    request.headers.emplace_back("content-type", "application/json");
    request.body = boost::json::serialize(body);
  }
  TRY_LET(const outbound::Response response, server_.send(std::move(request), AdminClient::Path::encoded));
  if (response.status == 204) return boost::json::object();
  boost::json::parse_options options;
  options.max_depth = kMetadataDepthMax;
  auto value = parse_json(response.body, options);
  if (!value.is_object()) return unexpected_status(response.status);
  if (response.status == 200) return std::move(value.as_object());

  const boost::json::object problem = object_at(value.as_object(), "error");
  const std::string type = text_at(problem, "type");
  if (type.empty()) return unexpected_status(response.status);
  if (type == "NoSuchWarehouseException") {
    return client_error(Errc::not_found,
                        type + ": no bucket has that name. This command does not reach other catalogs.");
  }
  return client_error(code_of_status(response.status), type + ": " + text_at(problem, "message"));
}

}  // namespace firn::cli
