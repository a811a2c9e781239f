#pragma once

#include <string>
#include <variant>

#include "command.h"
#include "firn/base/result.h"

namespace firn::cli {

/// A command and its arguments. The command is never a group.
struct Invocation {
  const Command* command = nullptr;
  Arguments arguments;
};

/// The output of --help or --version.
struct Printed {
  std::string text;
};

/// Errc::invalid_argument has a message for the user.
Result<std::variant<Invocation, Printed>> read_command_line(int argc, const char* const* argv);

}  // namespace firn::cli
