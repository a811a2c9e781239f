#pragma once

#include <algorithm>
#include <array>
#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/result.h"

namespace firn::cli {

/// An option ("--rate") or a positional argument ("BUCKET") of a command.
struct Option {
  enum class Kind : std::uint8_t {
    flag,
    text,
    path,           ///< Text that the shell completes as a file name.
    paths,          ///< One or more.
    texts,          ///< One or more.
    existing_file,  ///< A local file.
    number,         ///< From `min` to `max`.
    bytes,          ///< A number with an optional unit: "2MiB".
    choice,         ///< One of the words of `placeholder`: "bash|zsh|fish".
  };

  std::string_view name;
  Kind kind = Kind::flag;
  std::string_view placeholder;  ///< Stands for the value in the help.
  std::string_view help;
  bool required = false;
  std::uint64_t min = 0;
  std::uint64_t max = UINT64_MAX;
  std::string_view former_name;  ///< A released spelling that keeps working.
  std::string_view implied;      ///< For a choice: the value if the option is given without one.
  bool is_limit = false;  ///< Without it the command gives more, so an empty value, as from "$UNSET", is an error.

  constexpr bool positional() const { return !name.starts_with('-'); }
};

constexpr Option limiting(Option option) {
  option.is_limit = true;
  return option;
}

/// For commands that share a group of options.
template <std::size_t... Sizes>
constexpr auto join_options(const Option (&... groups)[Sizes]) {
  std::array<Option, (Sizes + ...)> joined;
  auto next = joined.begin();
  ((next = std::ranges::copy(groups, next).out), ...);
  return joined;
}

/// The option for the CA of another system, which each command used to name differently.
constexpr Option remote_ca_option(std::string_view former_name, std::string_view help) {
  return {.name = "--remote-ca-file",
          .kind = Option::Kind::existing_file,
          .placeholder = "FILE",
          .help = help,
          .former_name = former_name};
}

/// The parsed values of the global options and of one command's options, by `Option::name`.
///
/// An option that was not given is false, empty or zero. Asking for an option that the command does not declare is a
/// bug.
class Arguments {
 public:
  struct Value {
    bool flag = false;
    std::uint64_t number = 0;
    std::string text;
    std::vector<std::string> list;
  };

  /// The reference stays valid while other options are declared.
  Value& declare(std::string_view name) { return values_[name]; }
  /// Adds a command's options to the global ones. A command option hides a global option of the same name.
  void merge(Arguments own) { globals_ = std::exchange(values_, std::move(own.values_)); }

  bool flag(std::string_view name) const { return at(name).flag; }
  std::uint64_t number(std::string_view name) const { return at(name).number; }
  const std::string& text(std::string_view name) const { return at(name).text; }
  const std::vector<std::string>& list(std::string_view name) const { return at(name).list; }
  std::uint64_t global_number(std::string_view name) const { return globals_.at(name).number; }

 private:
  const Value& at(std::string_view name) const;

  std::map<std::string_view, Value> values_, globals_;
};

/// Returns null for a variable that is not set.
using Environment = std::function<const char*(const char*)>;

enum class ExitCode : std::uint8_t { success = 0, failure = 1, usage = 2, damage_found = 3 };

/// The output of a command without --json, and its exit code with or without it.
struct Report {
  std::string text;
  ExitCode exit_code = ExitCode::success;
};

/// One row of the command table. The parser, the help, the manual page and the shell completions are generated from it.
/// examples.cpp has its examples.
///
/// A row without `request` and `render` is a group: "metadata" is the parent of "metadata backup".
struct Command {
  std::string_view name;     ///< All words after "firn".
  std::string_view summary;  ///< One short sentence.
  std::span<const Option> options;
  /// Does the work. The result is the output of --json. Errc::invalid_argument exits with ExitCode::usage.
  Result<boost::json::object> (*request)(const Arguments&, const Environment&) = nullptr;
  /// Must tolerate missing fields, which older servers do not send. May throw if a field has the wrong type.
  Report (*render)(const boost::json::object& result, const Arguments&) = nullptr;
  std::string_view details;  ///< Follows the summary in the command's own help and in the manual page.

  bool is_group() const { return request == nullptr; }
  /// "metadata" and "backup" for "metadata backup". The parent of a top-level command is empty.
  std::string_view parent() const;
  std::string_view last_word() const;
};

/// A mistake on the command line.
Error usage(std::string message);

/// The same error, with another sentence in its message.
Error followed_by(const Error& failure, const std::string& sentence);

struct Outcome {
  boost::json::object result;
  Report report;
};

/// Calls `request` and `render`. An error has a message for the user.
Result<Outcome> run(const Command& command, const Arguments& arguments, const Environment& environment);

}  // namespace firn::cli
