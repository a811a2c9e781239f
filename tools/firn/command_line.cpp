#include "command_line.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>

#include "command_table.h"
#include "help.h"
#include "suggestions.h"
#include "text.h"

namespace firn::cli {
namespace {

CLI::Option* add_option(CLI::App& app, const Option& option, Arguments::Value& value) {
  using enum Option::Kind;
  std::string name(option.name);
  if (!option.former_name.empty()) name += "," + std::string(option.former_name);
  switch (option.kind) {
    case flag:
      return app.add_flag(name, value.flag);
    case number:
      return app.add_option(name, value.number)->check(CLI::Range(option.min, option.max));
    case bytes:
      return app.add_option(name, value.number)->transform(CLI::AsSizeValue(false));
    case paths:
    case texts:
      return app.add_option(name, value.list);
    case existing_file:
      return app.add_option(name, value.text)->check(CLI::ExistingFile);
    case choice: {
      CLI::Option* const added = app.add_option(name, value.text)->check(CLI::IsMember(choices_of(option)));
      return option.implied.empty() ? added : added->expected(0, 1)->default_str(std::string(option.implied));
    }
    case text:
    case path:
      break;
  }
  return app.add_option(name, value.text);
}

/// "add, list, remove".
std::string member_names(const Command& group) {
  std::string names;
  for (const Command* member : commands_in(group.name))
    names += (names.empty() ? "" : ", ") + std::string(member->last_word());
  return names;
}

/// The command table as a tree of CLI11 subcommands. CLI11 only parses: help.h formats the help.
class Parser {
 public:
  Parser() {
    root_.set_version_flag("--version", "firn " + std::string(version()));
    root_.require_subcommand(1);
    declare(root_, "", global_options());
    for (const Command* command : all_commands()) {
      // Fall-through lets global options follow the command.
      CLI::App* app =
          nodes_.at(command->parent()).app->add_subcommand(std::string(command->last_word()))->fallthrough();
      if (command->is_group()) app->require_subcommand(1);
      declare(*app, command->name, command->options);
    }
  }

  /// CLI11 reports errors and --help by exceptions. They end here.
  Result<std::variant<Invocation, Printed>> parse(int argc, const char* const* argv) {
    using Parsed = std::variant<Invocation, Printed>;
    try {
      root_.parse(argc, argv);
    } catch (const CLI::CallForHelp&) {
      return Parsed(Printed{help_text(selected())});
    } catch (const CLI::CallForVersion& text) {
      return Parsed(Printed{std::string(text.what()) + "\n"});
    } catch (const CLI::ParseError& failure) {
      const bool asks_group_for_help = root_.remaining(true) == std::vector<std::string>{"help"} && !is_runnable();
      if (asks_group_for_help) return Parsed(Printed{help_text(selected())});
      return usage_error(failure);
    }
    Invocation invocation{selected(), std::move(nodes_.at("").arguments)};
    invocation.arguments.merge(std::move(nodes_.at(invocation.command->name).arguments));
    return Parsed(std::move(invocation));
  }

 private:
  struct Node {
    CLI::App* app = nullptr;
    Arguments arguments;
  };

  void declare(CLI::App& app, std::string_view name, std::span<const Option> options) {
    Node& node = nodes_[name];
    node.app = &app;
    for (const Option& option : options) {
      CLI::Option* const added =
          add_option(app, option, node.arguments.declare(option.name))->required(option.required);
      if (option.is_limit)
        added->check([](const std::string& value) { return value.empty() ? "must not be empty" : ""; });
    }
  }

  /// The innermost command or group on the command line, or null. The table lists members after their group.
  const Command* selected() const {
    const Command* innermost = nullptr;
    for (const Command* command : all_commands()) {
      if (nodes_.at(command->name).app->parsed()) innermost = command;
    }
    return innermost;
  }

  bool is_runnable() const { return selected() != nullptr && !selected()->is_group(); }

  Error usage_error(const CLI::ParseError& failure) const {
    const Command* const command = selected();
    std::vector<std::string> extra = root_.remaining(true);
    std::erase(extra, "--");
    const bool only_extras = dynamic_cast<const CLI::ExtrasError*>(&failure) != nullptr;
    std::string message = failure.what();
    if (!extra.empty() && extra.front().starts_with('-')) {
      // A misspelt option also explains why a required one is missing.
      const bool is_cause = only_extras || !is_runnable() || resembles_option(command, extra.front());
      if (is_cause) return unknown_option(command, extra.front());
    } else if (!extra.empty()) {
      if (!is_runnable()) return unknown_command(command, extra);
      if (only_extras) message = "unexpected argument '" + printable(extra.front()) + "'";
    } else if (!is_runnable() && dynamic_cast<const CLI::RequiredError*>(&failure) != nullptr) {
      message = "a subcommand is required" + (command == nullptr ? "" : ": " + member_names(*command));
    }
    return usage(message + ". " + help_pointer(command));
  }

  CLI::App root_{"", "firn"};
  std::map<std::string_view, Node> nodes_;  // By command name. The root has the empty name.
};

}  // namespace

Result<std::variant<Invocation, Printed>> read_command_line(int argc, const char* const* argv) {
  return Parser().parse(argc, argv);
}

}  // namespace firn::cli
