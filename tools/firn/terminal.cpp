#include "terminal.h"

#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <boost/locale/utf.hpp>

namespace firn::cli {
namespace {

namespace utf = boost::locale::utf;

/// No character below U+1100 takes two columns.
constexpr utf::code_point kFirstWide = 0x1100;

std::string_view terminal_variable(const Environment& environment, const char* name) {
  const char* value = environment(name);
  return value == nullptr ? "" : value;
}

bool has_utf8_locale(const Environment& environment) {
  for (const char* name : {"LC_ALL", "LC_CTYPE", "LANG"}) {
    const std::string_view locale = terminal_variable(environment, name);
    if (!locale.empty()) return locale.ends_with("UTF-8") || locale.ends_with("utf8") || locale.ends_with("utf-8");
  }
  return false;
}

bool is_pipe(int descriptor) {
  struct stat file = {};
  return fstat(descriptor, &file) == 0 && (S_ISFIFO(file.st_mode) || S_ISSOCK(file.st_mode));
}

bool is_safe(utf::code_point code, bool unicode) {
  if (code >= 0x20 && code < 0x7F) return true;
  const bool reorders = code == 0x61C || code == 0x200E || code == 0x200F || (code >= 0x2028 && code <= 0x202E) ||
                        (code >= 0x2066 && code <= 0x2069);
  return unicode && code >= 0xA0 && utf::is_valid_codepoint(code) && !reorders;
}

}  // namespace

bool can_redraw(int descriptor, const Environment& environment) {
  const std::string_view term = terminal_variable(environment, "TERM");
  return isatty(descriptor) == 1 && !term.empty() && term != "dumb";
}

Terminal detect_terminal(const Arguments& arguments, const Environment& environment) {
  using enum Terminal::Mode;
  Terminal terminal{.unicode = has_utf8_locale(environment)};
  if (isatty(STDERR_FILENO) != 1) return terminal;
  // The next program of a pipeline, such as a pager, writes to the same terminal.
  if (arguments.flag("--json") || is_pipe(STDOUT_FILENO)) {
    terminal.mode = quiet;
  } else {
    terminal.mode = can_redraw(STDERR_FILENO, environment) ? live : plain;
  }
  terminal.colour = terminal.mode == live && terminal_variable(environment, "NO_COLOR").empty();
  return terminal;
}

WindowSize window_size(int descriptor) {
  winsize size{};
  if (ioctl(descriptor, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || size.ws_row == 0) return {};
  return {size.ws_col, size.ws_row};
}

std::vector<std::string> split_to_width(std::string_view text, std::size_t columns, bool unicode) {
  std::vector<std::string> lines(1);
  std::size_t used = 0;
  for (const char *at = text.data(), *end = at + text.size(); at != end;) {
    const char* const begin = at;
    const utf::code_point code = utf::utf_traits<char>::decode(at, end);
    if (!utf::is_valid_codepoint(code)) at = begin + 1;
    const bool safe = is_safe(code, unicode);
    const std::size_t width = safe && code >= kFirstWide ? 2 : 1;
    if (used > 0 && used + width > columns) {
      lines.emplace_back();
      used = 0;
    }
    lines.back() += safe ? std::string(begin, at) : "?";
    used += width;
  }
  return lines;
}

}  // namespace firn::cli
