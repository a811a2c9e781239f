#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "condition.h"
#include "firn/base/result.h"
#include "firn/policy/policy.h"
#include "pattern.h"

namespace firn::policy {

/// A Principal or NotPrincipal element. Service principals match no caller, and are not kept.
struct Principals {
  bool negated = false;
  bool everyone = false;
  std::vector<std::string> accounts, canonical_ids;
  std::vector<std::string> arns;  ///< Users, roles and role sessions.
  std::vector<std::string> providers;
};

struct Statement {
  std::string sid;
  Effect effect = Effect::none;
  bool not_action = false, not_resource = false;
  std::vector<Pattern> actions;    ///< In lower case.
  std::vector<Pattern> resources;  ///< A statement without a Resource element has "*".
  std::vector<Condition> conditions;
  Principals principals;
};

struct Statements {
  Dialect dialect = Dialect::aws;
  std::vector<Statement> list;
  bool has_resource_mark = false;
};

/// Validates a document. Errc::malformed_policy.
Result<Statements> parse_statements(std::string_view json, Kind kind, std::string_view bucket);
/// Only the first step of that: the limits and the syntax of JSON.
Result<boost::json::object> parse_policy_json(std::string_view json, Kind kind);

}  // namespace firn::policy
