#include "values.h"

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/config/quantities.h"
#include "text.h"

namespace firn::config {

void lay_over(Values& under, const Values& over) {
  for (std::size_t i = 0; i < kKeys; ++i) {
    if (over[i]) under[i] = over[i];
  }
}

bool has_minio_syntax(const Values& values, Key key) { return given(values, key) && given(values, key)->minio_syntax; }

std::string name_of(const Values& values, Key key) {
  const Setting& row = setting(key);
  const auto& value = given(values, key);
  if (!value) return "the default of " + std::string(row.yaml);
  if (!value->origin.empty()) return value->origin;
  switch (value->source) {
    case Source::flag:
      return "--" + std::string(row.flag);
    case Source::firn:
      return std::string(row.variable);
    case Source::minio:
      return std::string(row.minio);
    case Source::file:
      return "\"" + std::string(row.yaml) + "\" in the configuration file";
  }
  return std::string(row.yaml);
}

Error bad_value(const Values& values, Key key, const std::string& why) {
  return client_error(Errc::invalid_argument, name_of(values, key) + ": " + why);
}

std::string text_of(const Values& values, Key key) {
  const auto& value = given(values, key);
  if (!value) return std::string(setting(key).fallback);
  std::string text;
  for (const auto& word : value->words) text += (text.empty() ? "" : " ") + word;
  return text;
}

std::vector<std::string> words_of(const Values& values, Key key) {
  const auto& value = given(values, key);
  return value ? value->words : std::vector<std::string>{};
}

Result<std::uint64_t> number_of(const Values& values, Key key) {
  const auto text = text_of(values, key);
  const auto checked = [&](std::optional<std::uint64_t> number, const char* why) -> Result<std::uint64_t> {
    if (!number) return bad_value(values, key, "\"" + text + "\" " + why);
    return *number;
  };
  if (setting(key).kind == Kind::bytes) {
    return checked(parse_size(text), "is not a size; write 1048576, 512MiB, 1.5Gi or 1G");
  }
  if (setting(key).kind == Kind::seconds) {
    return checked(parse_duration(text), "is not a duration in whole seconds; write 600, 30s, 1h30m or 90d");
  }
  return checked(parse_number(text), "is not a number; write digits only");
}

Result<bool> boolean_of(const Values& values, Key key) {
  const auto text = text_of(values, key);
  if (key == Key::metrics_public && has_minio_syntax(values, key)) {
    const auto type = lower_case(text);
    if (type == "public" || type == "jwt") return type == "public";
    return bad_value(values, key, "\"" + text + "\" is neither public nor jwt");
  }
  if (const auto on = parse_boolean(text)) return *on;
  return bad_value(values, key, "\"" + text + "\" is neither true nor false");
}

}  // namespace firn::config
