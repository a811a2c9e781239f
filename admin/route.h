#pragma once

#include <concepts>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/gateway/admin.h"

// Types and functions shared by the handlers of the admin routes.

namespace firn::server {

/// The segments of a path that matched the placeholders of a route.
struct PathValues {
  std::uint16_t id = 0;  ///< "{id}" matches a number from 1 to 65535.
  std::string name;      ///< "{name}" matches any segment that is not empty.
};

/// Matches `path` against a pattern such as "drives/{id}/drain". A pattern has each placeholder at most once.
std::optional<PathValues> match_path(std::string_view pattern, std::string_view path);

struct RouteRequest {
  gateway::AdminRequest http;
  PathValues path;
  std::string_view action = {};  ///< The route's action.
};

/// Errc::invalid_argument unless `text` is a decimal number. The message calls it `name`.
Result<std::uint64_t> parse_number(std::string_view text, std::string_view name);

/// Errc::invalid_argument unless the query parameter is an absolute path.
Result<std::filesystem::path> absolute_path(const RouteRequest& request, std::string_view parameter);

/// The text of an error for administrators. Unlike that for S3 clients, it may name hosts and paths.
std::string describe_failure(const Error& failure);

/// For the routes of remote targets. An unknown or taken name would be reported as 500, although the request is at
/// fault. Errors with one of the `other_codes` also become Errc::invalid_request, if they have a message.
template <class T>
Result<T> as_bad_request(Result<T> result, std::same_as<Errc> auto... other_codes) {
  const bool is_other = (... || (result.code() == other_codes)) && !result.error().message.empty();
  if (!is_other && result.code() != Errc::not_found && result.code() != Errc::already_exists) return result;
  return client_error(Errc::invalid_request, describe_failure(result.error()));
}

// The API counts drives from 1.
constexpr std::uint64_t drive_number(DriveIndex drive) { return drive.value + std::uint64_t{1}; }
constexpr DriveIndex drive_index(std::uint64_t number) { return {static_cast<std::uint16_t>(number - 1)}; }

}  // namespace firn::server
