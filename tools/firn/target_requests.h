#pragma once

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <string>
#include <string_view>

#include "firn/base/try.h"
#include "request.h"

// The `Command::request` functions that all kinds of remote target share.

namespace firn::cli {

/// The admin routes of one kind of target.
struct TargetRoutes {
  std::string_view collection;
  std::string_view name_letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
  std::string_view name_rule = "a target's name has only letters, digits, hyphens and underscores";

  /// The path of the target that the argument NAME selects.
  Result<std::string> path(const Arguments& arguments) const {
    const std::string& name = arguments.text("NAME");
    if (name.empty() || name.find_first_not_of(name_letters) != std::string::npos) return usage(std::string(name_rule));
    return std::string(collection) + "/" + name;
  }
};

/// `kSettings(arguments, environment)` returns the body of the request, without the member for --replace.
template <const TargetRoutes& kRoutes, auto kSettings>
Result<boost::json::object> request_target_add(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, kRoutes.path(arguments));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  TRY_LET(boost::json::object body, kSettings(arguments, environment));
  body["replace"] = arguments.flag("--replace");
  return server.call("PUT", path, {}, boost::json::serialize(body));
}

template <const TargetRoutes& kRoutes>
Result<boost::json::object> request_target_list(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", std::string(kRoutes.collection));
}

template <const TargetRoutes& kRoutes>
Result<boost::json::object> request_target_check(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, kRoutes.path(arguments));
  return call(arguments, environment, "POST", path + "/check");
}

template <const TargetRoutes& kRoutes>
Result<boost::json::object> request_target_remove(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, kRoutes.path(arguments));
  return call(arguments, environment, "DELETE", path);
}

}  // namespace firn::cli
