#pragma once

#include <cstdint>
#include <string_view>
#include <variant>

#include "firn/base/result.h"

namespace firn::identity {
class Transaction;
}

namespace firn::iam_api {

struct Call;
struct StsCall;

/// The record on whose ARN an action is checked.
enum class Target : std::uint8_t {
  account,  ///< None: the resource is "*".
  user,     ///< UserName, or else the caller.
  group,
  role,
  managed_policy,
  provider,
};

using Read = Result<> (*)(Call&);
using Write = Result<> (*)(Call&, identity::Transaction&);
/// Makes its own checks.
using Sts = Task<> (*)(StsCall&);

struct Action {
  std::string_view name;
  Target target;
  /// For Form::restrict_to. Other parameters reach neither the handler nor the condition keys.
  std::string_view parameters;
  std::variant<Read, Write, Sts> handler;
  bool creates_target = false;
};

/// Null if Firn does not implement the action.
const Action* find_action(std::string_view name);

}  // namespace firn::iam_api
