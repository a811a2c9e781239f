#include "command.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "firn/base/assert.h"
#include "firn/base/try.h"

namespace firn::cli {
namespace {

/// Rejects a number that would be ignored without its flag.
Result<> check_needs(const Command& command, const Arguments& arguments, const std::string& number,
                     const std::string& flag) {
  const auto has = [&](const std::string& name) {
    return std::ranges::count(command.options, name, &Option::name) > 0;
  };
  if (has(number) && has(flag) && arguments.number(number) != 0 && !arguments.flag(flag))
    return usage(number + " needs " + flag);
  return {};
}

}  // namespace

const Arguments::Value& Arguments::at(std::string_view name) const {
  if (const auto own = values_.find(name); own != values_.end()) return own->second;
  const auto found = globals_.find(name);
  FIRN_ASSERT(found != globals_.end());
  return found->second;
}

std::string_view Command::parent() const {
  const auto space = name.rfind(' ');
  return name.substr(0, space == std::string_view::npos ? 0 : space);
}

std::string_view Command::last_word() const { return parent().empty() ? name : name.substr(parent().size() + 1); }

Error usage(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

Error followed_by(const Error& failure, const std::string& sentence) {
  Error longer = failure;
  longer.message += (failure.message.ends_with('.') ? " " : ". ") + sentence;
  return longer;
}

Result<Outcome> run(const Command& command, const Arguments& arguments, const Environment& environment) {
  TRY(check_needs(command, arguments, "--stall-timeout", "--wait"));
  TRY(check_needs(command, arguments, "--interval", "--watch"));
  // Boost.JSON throws if a value has the wrong type.
  try {
    auto result = command.request(arguments, environment);
    if (!result) return std::move(result).error();
    Report report = command.render(*result, arguments);
    return Outcome{*std::move(result), std::move(report)};
  } catch (const std::exception& unexpected) {
    return client_error(Errc::io_error, std::string("unexpected response from the server: ") + unexpected.what() +
                                            "; check that firn and firnd have the same version");
  }
}

}  // namespace firn::cli
