#include "paths.h"

#include <algorithm>
#include <system_error>

#include "text.h"

namespace firn::config {
namespace {

Error invalid_path(std::string_view path, const std::string& why) {
  std::string shown(path);
  std::ranges::replace_if(shown, [](unsigned char c) { return c < ' '; }, '?');
  return client_error(Errc::invalid_argument, "\"" + shown + "\" " + why);
}

}  // namespace

Result<std::string> clean_path(std::string_view text, const Environment& environment) {
  std::string path(unquote(text));
  if (has_outer_quote(path)) return invalid_path(path, "has an unmatched quote; remove it");
  const auto head = path.substr(0, path.find('/'));
  if (head.starts_with('~') || (head.starts_with('$') && is_variable_name(head.substr(1)))) {
    if (head.starts_with('~') && head != "~") return invalid_path(path, "begins with ~NAME; write the full path");
    const std::string variable = head == "~" ? "HOME" : head.substr(1);
    const char* value = environment(variable.c_str());
    if (value == nullptr || trim(value).empty()) {
      return invalid_path(path, "needs the variable " + variable + ", which is not set; write the full path");
    }
    path.replace(0, head.size(), trim(value));
  }
  // The caller reports a NUL, as it does an empty path.
  if (std::ranges::any_of(path, [](unsigned char c) { return c != 0 && c < ' '; })) {
    return invalid_path(path, "contains a control character; remove it");
  }
  return path;
}

Result<> check_no_pattern(const std::string& directory) {
  std::error_code ignored;
  if (directory.find_first_of("{}*") == std::string::npos || std::filesystem::exists(directory, ignored)) return {};
  return invalid_path(directory, "looks like a pattern; only drives expands ranges, written with three dots: {1...4}");
}

std::filesystem::path absolute_directory(std::string_view text) {
  const auto path = std::filesystem::absolute(text).lexically_normal();
  return path.has_filename() ? path : path.parent_path();
}

}  // namespace firn::config
