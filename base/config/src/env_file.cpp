#include "env_file.h"

#include <algorithm>
#include <utility>

#include "firn/base/ascii.h"
#include "text.h"

namespace firn::config {
namespace {

Error invalid_env_file(std::string why) { return client_error(Errc::invalid_argument, std::move(why)); }

/// Position of the quote that ends the value: only white space or a comment may follow it.
std::size_t closing_quote(std::string_view text) {
  for (auto at = text.find(text.front(), 1); at != std::string_view::npos; at = text.find(text.front(), at + 1)) {
    const auto next = text.find_first_not_of(" \t", at + 1);
    if (next == std::string_view::npos || (next > at + 1 && text[next] == '#')) return at;
  }
  return std::string_view::npos;
}

Result<std::string> parse_value(std::string_view text, const Environment& environment) {
  const auto trimmed = trim(text);
  if (!trimmed.starts_with('"') && !trimmed.starts_with('\'')) {
    return expand_variables(trim(text.substr(0, std::min(text.find(" #"), text.find("\t#")))), environment);
  }
  const auto end = closing_quote(trimmed);
  if (end == std::string_view::npos) return invalid_env_file("the value's quote is not closed at the end of the line");
  const auto inside = trimmed.substr(1, end - 1);
  if (trimmed.front() == '\'') return std::string(inside);
  return expand_variables(inside, environment);
}

/// Names of settings are upper case, however they were typed. Other names serve only for ${NAME}.
std::string canonical_name(std::string_view name) {
  const auto upper = to_upper(name);
  return upper.starts_with("MINIO_") || upper.starts_with("FIRN_") ? upper : std::string(name);
}

}  // namespace

Result<EnvFile> parse_env_file(std::string_view bytes, const std::string& path, const Environment& environment) {
  const auto text = decode_text(bytes);
  if (!text) return invalid_env_file(path + ": " + text.error().message);
  EnvFile file;
  const Environment visible = [&](const char* name) {
    const auto found = file.variables.find(name);
    return found == file.variables.end() ? environment(name) : found->second.c_str();
  };
  std::size_t number = 0, value_bytes = 0;
  for (std::string_view rest = *text; !rest.empty();) {
    auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const auto where = path + ", line " + std::to_string(++number) + ": ";
    line = trim(line);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    if (const auto start = lower_case(line.substr(0, 7)); start == "export " || start == "export\t")
      line.remove_prefix(7);
    const auto equals = line.find('=');
    const auto name = canonical_name(trim(line.substr(0, equals)));
    if (equals == std::string_view::npos || !is_variable_name(name))
      return invalid_env_file(where + "expected NAME=value");
    auto value = parse_value(line.substr(equals + 1), visible);
    if (!value) return invalid_env_file(where + name + ": " + value.error().message);
    if ((value_bytes += value->size()) > kFileBytesMax)
      return invalid_env_file(where + "the expanded values are too long");
    if (const auto earlier = file.variables.find(name); earlier != file.variables.end() && earlier->second != *value) {
      file.warnings.push_back(where + name + " is set again; the last value is used");
    }
    file.variables[name] = *std::move(value);
  }
  return file;
}

}  // namespace firn::config
