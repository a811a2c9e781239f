#include "route.h"

#include "firn/base/numbers.h"
#include "firn/base/percent_decoding.h"

namespace firn::server {
namespace {

bool match_segment(std::string_view pattern, std::string_view segment, PathValues& values) {
  if (pattern == "{name}") {
    values.name = percent_decoded_leniently(segment, PlusSign::plus);  // The gateway has rejected bad escapes.
    return !segment.empty();
  }
  if (pattern != "{id}") return pattern == segment;
  const auto id = parse_number(segment, "id");
  if (!id || *id == 0 || *id > UINT16_MAX) return false;
  values.id = static_cast<std::uint16_t>(*id);
  return true;
}

}  // namespace

std::optional<PathValues> match_path(std::string_view pattern, std::string_view path) {
  constexpr auto kNone = std::string_view::npos;
  PathValues values;
  for (;;) {
    const auto pattern_end = pattern.find('/'), path_end = path.find('/');
    if (!match_segment(pattern.substr(0, pattern_end), path.substr(0, path_end), values)) return std::nullopt;
    if (pattern_end == kNone && path_end == kNone) return values;
    if (pattern_end == kNone || path_end == kNone) return std::nullopt;
    pattern.remove_prefix(pattern_end + 1);
    path.remove_prefix(path_end + 1);
  }
}

Result<std::uint64_t> parse_number(std::string_view text, std::string_view name) {
  if (const auto value = firn::parse_number(text)) return *value;
  return client_error(Errc::invalid_argument, std::string(name) + " must be a number");
}

Result<std::filesystem::path> absolute_path(const RouteRequest& request, std::string_view parameter) {
  std::filesystem::path path = request.http.parameter(parameter);
  if (path.is_absolute()) return path;
  return client_error(Errc::invalid_argument, std::string(parameter) + " must be an absolute path on the server");
}

std::string describe_failure(const Error& failure) {
  if (!failure.message.empty()) return failure.message;
  return failure.detail.empty() ? std::string(to_string(failure.code)) : failure.detail;
}

}  // namespace firn::server
