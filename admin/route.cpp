#include "route.h"

#include <charconv>

namespace firn::server {
namespace {

/// The gateway has already rejected paths with invalid escapes.
std::string percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '%' && at + 2 < text.size()) {
      std::from_chars(text.data() + at + 1, text.data() + at + 3, byte, 16);
      at += 2;
    }
    decoded.push_back(static_cast<char>(byte));
  }
  return decoded;
}

bool match_segment(std::string_view pattern, std::string_view segment, PathValues& values) {
  if (pattern == "{name}") {
    values.name = percent_decoded(segment);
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
  std::uint64_t value = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (failure == std::errc{} && end == text.data() + text.size()) return value;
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
