#pragma once

#include <string>
#include <vector>

#include "firn/policy/policy.h"

namespace firn::policy {

/// The resources of the policy's Allow statements, each with its variables replaced and cut at its first wildcard.
/// They are only hints at where a right may apply: actions, conditions and Deny statements are not considered.
std::vector<std::string> resource_prefixes(const Policy& policy, const Context& context);

}  // namespace firn::policy
