#include "server/firn_api.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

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
  boost::system::error_code failure;
  json::value content = json::parse(reply.json, failure, {}, options);
  if (!content.is_object()) co_return error(Errc::internal, "the admin API returned no JSON object");
  co_return content;
}

std::string segment(std::string_view name) { return percent_encoded(name, ""); }

std::string text_in(const json::value& row, std::string_view name) {
  return text_at(row.as_object(), name).value_or("");
}

std::uint64_t number_in(const json::value& row, std::string_view name) {
  return number_at(row.as_object(), name).value_or(0);
}

bool flag_in(const json::value& row, std::string_view name) { return flag_at(row.as_object(), name).value_or(false); }

const json::array& rows_in(const json::value& row, std::string_view name) {
  static const json::array kNone;
  const json::value* const rows = row.as_object().if_contains(name);
  return rows != nullptr && rows->is_array() ? rows->get_array() : kNone;
}

const json::value* find_row(const json::array& rows, std::string_view name, std::string_view value) {
  const auto* found = std::ranges::find_if(rows, [&](const json::value& row) { return text_in(row, name) == value; });
  return found == rows.end() ? nullptr : found;
}

}  // namespace firn::minio_admin
