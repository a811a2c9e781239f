#include "firn/base/log.h"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/locale/utf.hpp>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/log_format.h"
#include "firn/base/log_history.h"

namespace firn::log {
namespace {

constexpr const char* kPattern = "%Y-%m-%dT%H:%M:%S.%eZ %l %v";
/// Together they bound the history to about 1 MiB.
constexpr std::size_t kHistoryLines = 1'000;
constexpr std::size_t kHistoryLineBytes = 1'024;

std::atomic<Level> current_level{Level::info};
std::atomic<bool> json_lines{false};

spdlog::level::level_enum to_spdlog(Level level) {
  switch (level) {
    case Level::trace:
      return spdlog::level::trace;
    case Level::debug:
      return spdlog::level::debug;
    case Level::info:
      return spdlog::level::info;
    case Level::warn:
      return spdlog::level::warn;
    case Level::error:
      return spdlog::level::err;
    case Level::off:
      break;
  }
  return spdlog::level::off;
}

/// Never destroyed: threads and destructors that end after main may still log.
spdlog::logger& logger() {
  static spdlog::logger& instance = [&]() -> spdlog::logger& {
    auto* made = new spdlog::logger("firn", std::make_shared<spdlog::sinks::stderr_sink_mt>());
    made->set_pattern(kPattern, spdlog::pattern_time_type::utc);
    made->set_level(spdlog::level::trace);  // `enabled` has decided already.
    return *made;
  }();
  return instance;
}

/// Never destroyed, like the logger.
spdlog::sinks::ringbuffer_sink_mt& history() {
  static auto* const instance = [] {
    auto* made = new spdlog::sinks::ringbuffer_sink_mt(kHistoryLines);
    made->set_formatter(std::make_unique<spdlog::pattern_formatter>(kPattern, spdlog::pattern_time_type::utc, ""));
    return made;
  }();
  return *instance;
}

/// The length of the control character at the start of `text`. 0 if there is none.
std::size_t control_bytes(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x20 || first == 0x7F) return 1;
  // U+0080 to U+009F, which terminals obey too.
  return first == 0xC2 && text.size() > 1 && static_cast<unsigned char>(text[1]) < 0xA0 ? 2 : 0;
}

std::string escaped(std::string_view text) {
  std::string safe;
  safe.reserve(text.size() + 16);
  while (!text.empty()) {
    const std::size_t control = control_bytes(text);
    for (const char c : text.substr(0, control)) {
      fmt::format_to(std::back_inserter(safe), "\\x{:02x}", static_cast<unsigned char>(c));
    }
    if (control == 0) safe += text.front();
    text.remove_prefix(std::max<std::size_t>(control, 1));
  }
  return safe;
}

/// Replaces each byte that is not UTF-8 with U+FFFD.
std::string valid_utf8(std::string_view text) {
  namespace utf = boost::locale::utf;
  std::string valid;
  for (const char *at = text.data(), *end = at + text.size(); at != end;) {
    const char* const begin = at;
    if (utf::is_valid_codepoint(utf::utf_traits<char>::decode(at, end))) {
      valid.append(begin, at);
    } else {
      valid += "\ufffd";
      at = begin + 1;
    }
  }
  return valid;
}

/// `text` has no control characters. Bytes that are not UTF-8 become U+FFFD, as JSON requires.
std::string json_escaped(std::string_view text) {
  namespace utf = boost::locale::utf;
  std::string safe;
  for (const char *at = text.data(), *end = at + text.size(); at != end;) {
    const char* const begin = at;
    if (utf::is_valid_codepoint(utf::utf_traits<char>::decode(at, end))) {
      if (*begin == '"' || *begin == '\\') safe += '\\';
      safe.append(begin, at);
    } else {
      safe += "\\ufffd";
      at = begin + 1;
    }
  }
  return safe;
}

constexpr std::array<std::pair<std::string_view, Level>, 6> kLevels = {{
    {"trace", Level::trace},
    {"debug", Level::debug},
    {"info", Level::info},
    {"warn", Level::warn},
    {"error", Level::error},
    {"off", Level::off},
}};

}  // namespace

void set_level(Level level) { current_level.store(level, std::memory_order_relaxed); }
Level level() { return current_level.load(std::memory_order_relaxed); }
bool enabled(Level level) { return level >= current_level.load(std::memory_order_relaxed) && level != Level::off; }

bool parse(std::string_view name, Level& level) {
  for (const auto& [known, value] : kLevels) {
    if (known != name) continue;
    level = value;
    return true;
  }
  return false;
}

void write(Level level, std::string_view text) {
  if (!enabled(level)) return;
  const auto line = escaped(text);
  logger().log(to_spdlog(level), json_lines.load(std::memory_order_relaxed) ? json_escaped(line) : line);
  if (level < Level::info) return;
  history().log({"firn", to_spdlog(level), {line.data(), std::min(line.size(), kHistoryLineBytes)}});
}

std::vector<std::string> recent_lines() {
  auto lines = history().last_formatted();
  for (std::string& line : lines) line = valid_utf8(line);
  return lines;
}

void use_json() {
  logger().set_pattern(R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l","message":"%v"})",
                       spdlog::pattern_time_type::utc);
  json_lines.store(true, std::memory_order_relaxed);
}

void detail::format_and_write(Level level, fmt::string_view format, fmt::format_args args) {
  write(level, fmt::vformat(format, args));
}

}  // namespace firn::log
