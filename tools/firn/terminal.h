#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "command.h"

namespace firn::cli {

/// How progress may be shown on standard error.
struct Terminal {
  enum class Mode : std::uint8_t {
    absent,  ///< Standard error is a file or a pipe.
    quiet,   ///< A terminal that shows no progress: with --json, or if standard output goes into a pipe.
    plain,   ///< A terminal without escape sequences.
    live,
  };
  Mode mode = Mode::absent;
  bool colour = false;
  bool unicode = false;
};

/// Reads TERM, NO_COLOR and the locale.
Terminal detect_terminal(const Arguments& arguments, const Environment& environment);

/// Whether the descriptor is a terminal that understands escape sequences.
bool can_redraw(int descriptor, const Environment& environment);

struct WindowSize {
  std::size_t columns = 80;
  std::size_t rows = 24;
};
WindowSize window_size(int descriptor);

/// Splits `text` into lines of at most `columns`, counting every character that could be wide as two. Control
/// characters, bidirectional controls and invalid UTF-8 become "?", and without `unicode` so does all but ASCII.
std::vector<std::string> split_to_width(std::string_view text, std::size_t columns, bool unicode);

}  // namespace firn::cli
