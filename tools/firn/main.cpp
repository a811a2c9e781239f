#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <cstdio>
#include <cstdlib>
#include <variant>

#include "command.h"
#include "command_line.h"
#include "firn/base/log.h"

namespace {

using namespace firn;

int fail(const Error& failure, bool json) {
  const std::string why =
      failure.message.empty() ? std::string(to_string(failure.code)) + " " + failure.detail : failure.message;
  if (json) fmt::print("{}\n", boost::json::serialize(boost::json::object{{"error", why}}));
  fmt::print(stderr, "firn: {}\n", why);
  return static_cast<int>(failure.code == Errc::invalid_argument ? cli::ExitCode::usage : cli::ExitCode::failure);
}

}  // namespace

int main(int argc, char** argv) {
  log::set_level(log::Level::warn);
  const auto line = cli::read_command_line(argc, argv);
  if (!line) return fail(line.error(), false);
  if (const auto* printed = std::get_if<cli::Printed>(&*line)) {
    fmt::print("{}", printed->text);
    return EXIT_SUCCESS;
  }
  const auto& [command, arguments] = std::get<cli::Invocation>(*line);
  const bool json = arguments.flag("--json");
  const auto outcome = cli::run(*command, arguments, [](const char* name) -> const char* { return std::getenv(name); });
  if (!outcome) return fail(outcome.error(), json);
  fmt::print("{}", json ? boost::json::serialize(outcome->result) + "\n" : outcome->report.text);
  return static_cast<int>(outcome->report.exit_code);
}
