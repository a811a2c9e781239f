#include "command_line.h"

#include <CLI/CLI.hpp>
#include <map>

#include "command_table.h"
#include "help.h"

namespace firn::cli {
namespace {

CLI::Option* add_option(CLI::App& app, const Option& option, Arguments::Value& value) {
  using enum Option::Kind;
  const std::string name(option.name);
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
    case choice:
      return app.add_option(name, value.text)->check(CLI::IsMember(choices_of(option)));
    case text:
    case path:
      break;
  }
  return app.add_option(name, value.text);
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
      return usage_error(failure.what());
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
      add_option(app, option, node.arguments.declare(option.name))->required(option.required);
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

  Error usage_error(std::string message) const {
    const Command* const command = selected();
    if (command == nullptr || command->is_group()) {
      const auto extra = root_.remaining(true);
      if (!extra.empty()) {
        message = (extra.front().starts_with('-') ? "unknown option '" : "unknown command '") + extra.front() + "'";
      }
    }
    const std::string name = command == nullptr ? "firn" : "firn " + std::string(command->name);
    return client_error(Errc::invalid_argument, message + ". Run '" + name + " --help' for usage.");
  }

  CLI::App root_{"", "firn"};
  std::map<std::string_view, Node> nodes_;  // By command name. The root has the empty name.
};

}  // namespace

Result<std::variant<Invocation, Printed>> read_command_line(int argc, const char* const* argv) {
  return Parser().parse(argc, argv);
}

}  // namespace firn::cli
