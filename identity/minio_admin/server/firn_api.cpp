#include "server/firn_api.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/json_reader.h"
#include "firn/base/percent_encoding.h"
#include "firn/base/try.h"
#include "firn/gateway/admin.h"

namespace firn::minio_admin {

Task<json::value> ask_firn(const Call& call, const Backend& backend, std::string_view method, std::string path,
                           json::object body) {
  // A change also needs the route's own action, which the matching admin: action grants unless a statement denies it.
  if (method != "GET") {
    const gateway::Resource store;
    CO_TRY(co_await call.http.access->check(backend.admin.action(method, path), store));
  }
  gateway::AdminRequest request{.method = std::string(method),
                                .path = std::move(path),
                                .parameters = {},
                                .body = body.empty() ? std::string() : json::serialize(body),
                                .identity = call.http.identity,
                                .access = call.http.access,
                                .is_unfiltered = true};
  CO_TRY_LET(const gateway::AdminReply reply, co_await backend.admin.handle(std::move(request)));
  json::parse_options options;
  options.allow_invalid_utf8 = true;  // Paths of drives, and errors of other stores.
  json::value content = parse_json(reply.json, options);
  if (!content.is_object()) co_return error(Errc::internal, "the admin API returned no JSON object");
  co_return content;
}

std::string segment(std::string_view name) { return percent_encoded(name, ""); }

const json::value* find_row(const json::array& rows, std::string_view name, std::string_view value) {
  const auto* found = std::ranges::find_if(rows, [&](const json::value& row) { return text_in(row, name) == value; });
  return found == rows.end() ? nullptr : found;
}

}  // namespace firn::minio_admin
