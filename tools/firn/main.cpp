#include <fmt/format.h>
#include <unistd.h>

#include <boost/json/serialize.hpp>
#include <cstdio>
#include <cstdlib>
#include <variant>

#include "admin_client.h"
#include "command.h"
#include "command_line.h"
#include "firn/base/log.h"
#include "firn/base/terminal_text.h"
#include "firn/tls/openssl_check.h"
#include "watch.h"

namespace {

using namespace firn;

/// Advice for a person at a terminal. Scripts get the message alone.
const char* advice_for(const Error& failure) {
  if (failure.code == Errc::drive_unreachable)
    return "Check that firnd is running, or select a server with --endpoint.\n";
  if (failure.message.ends_with("wrong version number (SSL routines)"))
    return "The server does not use TLS: try http://.\n";
  if (cli::has_s3_code(failure, "InvalidAccessKeyId") || cli::has_s3_code(failure, "SignatureDoesNotMatch")) {
    return "Check the credential. 'firn --help' lists where it comes from.\n";
  }
  return "";
}

std::string describe(const Error& failure) {
  return failure.message.empty() ? std::string(to_string(failure.code)) + " " + failure.detail : failure.message;
}

/// Errc::slow_down is a failure on a running server. Its status shows the usual causes, such as a lost quorum.
Error with_status_hint(const Error& failure, const cli::Command& command) {
  if (failure.code != Errc::slow_down || command.name == "status") return failure;
  return cli::followed_by(failure, "Run 'firn status' to check the server's health.");
}

int fail(const Error& failure, bool json) {
  const std::string why = describe(failure);
  if (json) fmt::print("{}\n", escape_terminal_controls(boost::json::serialize(boost::json::object{{"error", why}})));
  fmt::print(stderr, "firn: {}\n{}", why, isatty(STDERR_FILENO) == 1 ? advice_for(failure) : "");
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
  if (const auto usable = check_openssl(); !usable) return fail(usable.error(), json);
  const cli::Environment environment = [](const char* name) -> const char* { return std::getenv(name); };
  if (cli::is_watched(*command, arguments)) {
    return fail(with_status_hint(cli::watch(*command, arguments, environment), *command), json);
  }
  const auto outcome = cli::run(*command, arguments, environment);
  if (!outcome) return fail(with_status_hint(outcome.error(), *command), json);
  fmt::print("{}",
             json ? escape_terminal_controls(boost::json::serialize(outcome->result)) + "\n" : outcome->report.text);
  return static_cast<int>(outcome->report.exit_code);
}
