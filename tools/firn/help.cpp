#include "help.h"

#include <algorithm>
#include <sstream>

#include "command_table.h"

#ifndef FIRN_VERSION
#error "FIRN_VERSION is set by CMake"
#endif

namespace firn::cli {
namespace {

constexpr std::size_t kLineWidth = 100;

/// Breaks `text` between words. The caller has already filled `indent` columns of the first line.
std::string wrap(std::string_view text, std::size_t indent) {
  std::istringstream words{std::string(text)};
  std::string wrapped;
  std::size_t column = indent;
  for (std::string word; words >> word;) {
    if (column > indent) {
      const bool fits = column + 1 + word.size() <= kLineWidth;
      wrapped += fits ? " " : "\n" + std::string(indent, ' ');
      column = fits ? column + 1 : indent;
    }
    wrapped += word;
    column += word.size();
  }
  return wrapped + "\n";
}

std::string section(const std::string& title, const std::vector<Definition>& definitions) {
  if (definitions.empty()) return {};
  std::size_t width = 0;
  for (const auto& definition : definitions) width = std::max(width, definition.term.size());
  std::string text = "\n" + title + ":\n";
  for (const auto& [term, description] : definitions) {
    text += "  " + term + std::string(width - term.size() + 2, ' ') + wrap(description, width + 4);
  }
  return text;
}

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

}  // namespace

std::string_view version() { return FIRN_VERSION; }

std::string help_text(const Command* command) {
  if (command == nullptr) {
    return "Usage: firn [OPTION]... COMMAND\n\n" + wrap(kProgramSummary, 0) +
           section("Commands", describe_commands("")) + section("Options", describe_global_options()) +
           section("Connection", describe_connection()) + section("Exit codes", describe_exit_codes()) +
           "\nRun 'firn COMMAND --help' for details of a command.\n";
  }
  std::string text = "Usage: " + synopsis(*command) + "\n\n" + wrap(command->summary, 0);
  if (!command->details.empty()) text += "\n" + wrap(command->details, 0);
  return text + section("Commands", describe_commands(command->name)) +
         section("Arguments", describe_options(command->options)) +
         section("Global options", describe_global_options());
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
  for (const Option& option : options) definitions.push_back({usage_of(option), std::string(option.help)});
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
       "and AWS_SECRET_ACCESS_KEY."}};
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
