#pragma once

#include <cstdint>
#include <string_view>

#include "call.h"
#include "firn/base/runtime.h"
#include "firn/ldap/server.h"

namespace firn::gateway {
class AdminHandler;
}
namespace firn::objects {
class Store;
}

namespace firn::minio_admin {

struct Backend {
  identity::Directory& directory;
  objects::Store& store;
  Runtime& runtime;
  gateway::AdminHandler& admin;
  ldap::Server* ldap;  ///< Null unless LDAP is configured.
};

/// A response. Null stands for an empty body.
using Reply = Result<json::value>;

/// One request of MinIO's admin API. Exactly one of `read`, `edit`, `run` and `stream` is set.
struct Route {
  enum class Body : std::uint8_t { none, json, sealed_json, sealed_list, raw };
  /// For `lines` the reply is an array, which is sent as one JSON value on each line. For `text` it is a string.
  enum class Format : std::uint8_t { json, lines, text };

  std::string_view operation;
  std::string_view method;
  std::string_view path;  ///< Below the version. A final "*" stands for a name.
  std::string_view action;
  Reply (*read)(const Call&, const identity::View&) = nullptr;
  Reply (*edit)(const Call&, identity::Transaction&) = nullptr;
  Task<json::value> (*run)(const Call&, const Backend&) = nullptr;
  Body body = Body::none;
  bool seals_response = false;
  Format format = Format::json;
  unsigned status = 200;
  /// Whether the request concerns only the calling user, who then needs no statement that allows the action.
  bool (*is_own)(const Call&, const identity::View&) = nullptr;
  std::string_view other_action = {};  ///< Is accepted in place of `action`.
  /// Asks the LDAP server for the entry that the body names, which may not be stored yet.
  Task<> (*look_up)(Call&, ldap::Server&, const identity::View&) = nullptr;
  Task<gateway::ServiceResponse> (*stream)(const Call&, const Backend&) = nullptr;
};

const Route& route_at(std::size_t index);
/// Errc::not_implemented, with the `firn` command to use if there is one.
Result<std::size_t> find_route(std::string_view method, std::string_view path);
/// The same error for any path.
Error unserved(std::string_view path);

}  // namespace firn::minio_admin
