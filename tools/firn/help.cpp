#include "help.h"

#include <algorithm>
#include <sstream>

#include "command_table.h"
#include "examples.h"
#include "firn/base/assert.h"

#ifndef FIRN_VERSION
#error "FIRN_VERSION is set by CMake"
#endif

namespace firn::cli {
namespace {

using config::help_section;
using config::wrap_help;

/// "--rate BYTES", "--drives DIR...", "BUCKET".
std::string usage_of(const Option& option) {
  using enum Option::Kind;
  std::string usage(option.name);
  if (!option.positional() && option.kind != flag) usage += " " + std::string(option.placeholder);
  return option.kind == paths || option.kind == texts ? usage + "..." : usage;
}

std::vector<Definition> describe_commands(std::string_view group) {
  std::vector<Definition> definitions;
  for (const Command* command : commands_in(group)) {
    definitions.push_back({std::string(command->last_word()), std::string(command->summary)});
  }
  return definitions;
}

std::string topic_sections() {
  const auto commands = describe_commands("");
  std::size_t width = 0;
  for (const auto& command : commands) width = std::max(width, command.term.size());
  std::string text;
  for (const CommandTopic& topic : command_topics()) {
    std::vector<Definition> members;
    for (const std::string_view name : topic.names) {
      const auto found = std::ranges::find(commands, name, &Definition::term);
      FIRN_ASSERT(found != commands.end());
      members.push_back(*found);
    }
    text += help_section(topic.title, members, width);
  }
  return text;
}

std::string example_section(const std::vector<std::string_view>& lines) {
  std::string text = "\nExamples:\n";
  for (const std::string_view line : lines) text += "  " + std::string(line) + "\n";
  return text;
}

std::string program_help() {
  return "Usage: firn [OPTION]... COMMAND\n\n" + wrap_help(kProgramSummary) + topic_sections() +
         example_section({"firn status", "firn bucket create lake", "firn user add spark",
                          "firn grant write lake/sales --user spark"}) +
         help_section("Options", describe_global_options()) + help_section("Connection", describe_connection()) +
         help_section("Exit codes", describe_exit_codes()) + "\nRun 'firn help COMMAND' for details and examples.\n";
}

/// Breaks the synopsis between options, never inside one.
std::string usage_lines(const Command& command) {
  std::string text = synopsis(command);
  constexpr char kNoBreak = '\x1f';
  for (std::size_t i = 0; i + 1 < text.size(); ++i) {
    if (text[i] == ' ' && text[i + 1] != '[' && text[i + 1] != '-') text[i] = kNoBreak;
  }
  constexpr std::string_view kLabel = "Usage: ";
  text = wrap_help(text, kLabel.size());
  std::ranges::replace(text, kNoBreak, ' ');
  return std::string(kLabel) + text;
}

}  // namespace

std::string_view version() { return FIRN_VERSION; }

std::string help_text(const Command* command) {
  if (command == nullptr) return program_help();
  std::string text = usage_lines(*command) + "\n" + wrap_help(command->summary);
  if (!command->details.empty()) text += "\n" + wrap_help(command->details);
  return text + help_section("Commands", describe_commands(command->name)) +
         help_section("Arguments", describe_options(command->options)) + example_section(examples_of(*command)) +
         help_section("Global options", describe_global_options());
}

std::string synopsis(const Command& command) {
  std::string text = "firn " + std::string(command.name);
  for (const Option& option : command.options) {
    text += option.required ? " " + usage_of(option) : " [" + usage_of(option) + "]";
  }
  return command.is_group() ? text + " COMMAND" : text;
}

std::vector<Definition> describe_options(std::span<const Option> options) {
  std::vector<Definition> definitions;
  for (const Option& option : options) {
    definitions.push_back({usage_of(option), std::string(option.help)});
    if (!option.former_name.empty())
      definitions.back().text += " Also spelled " + std::string(option.former_name) + ".";
  }
  return definitions;
}

std::vector<Definition> describe_global_options() {
  auto definitions = describe_options(global_options());
  definitions.push_back({"-h, --help", "Print the help and exit."});
  definitions.push_back({"--version", "Print the version and exit."});
  return definitions;
}

std::vector<Definition> describe_connection() {
  return {
      {"Endpoint", "--endpoint, then FIRN_ENDPOINT, then the address that firnd listens on with the same settings."},
      {"Credential",
       "FIRN_ROOT_USER and FIRN_ROOT_PASSWORD, then the file root-credentials on a drive, then AWS_ACCESS_KEY_ID "
       "and AWS_SECRET_ACCESS_KEY with AWS_SESSION_TOKEN, then the token in AWS_WEB_IDENTITY_TOKEN_FILE."}};
}

std::vector<Definition> describe_exit_codes() {
  return {{"0", "Success."},
          {"1", "The command failed or was incomplete."},
          {"2", "The command line or a setting is invalid."},
          {"3", "A check completed and found damage or an inconsistency."}};
}

std::vector<std::string> choices_of(const Option& option) {
  std::vector<std::string> choices;
  if (option.kind != Option::Kind::choice) return choices;
  std::istringstream words{std::string(option.placeholder)};
  for (std::string word; std::getline(words, word, '|');) choices.push_back(word);
  return choices;
}

}  // namespace firn::cli
