#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/gateway/authorizer.h"

namespace firn::gateway {

/// The limit for the body of an admin request.
inline constexpr std::size_t kAdminBodyBytesMax = std::size_t{1} << 20;

/// An authenticated and authorised request below /firn/admin/v1/.
struct AdminRequest {
  std::string method;                                           ///< "GET", "POST" …
  std::string path;                                             ///< The path after the prefix: "status", "jobs/scrub".
  std::vector<std::pair<std::string, std::string>> parameters;  ///< Decoded, in the order sent.
  std::string body = {};
  Identity identity = {};
  Access* access = nullptr;    ///< For the further resources that a route touches.
  bool is_unfiltered = false;  ///< Another API has authorised the caller to see all rows.

  /// The first of that name, or `fallback`.
  std::string parameter(std::string_view name, std::string_view fallback = {}) const {
    for (const auto& [key, value] : parameters) {
      if (key == name) return value;
    }
    return std::string(fallback);
  }
};

struct AdminReply {
  unsigned status = 200;
  std::string json;
};

/// Handles admin requests. The gateway only authenticates and forwards them. Callable from any io thread.
class AdminHandler {
 public:
  virtual ~AdminHandler() = default;
  /// The action that is checked for a route, with `path` as the resource. Must have static storage. Called
  /// before authentication, for unknown routes too. For a policy::ScopedAction the gateway only checks that some
  /// resource allows it.
  virtual std::string_view action([[maybe_unused]] std::string_view method,
                                  [[maybe_unused]] std::string_view path) const {
    return "firn:Admin";
  }
  /// A failure is returned as an S3 error.
  virtual Task<AdminReply> handle(AdminRequest request) = 0;
};

}  // namespace firn::gateway
