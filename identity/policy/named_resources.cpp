#include "firn/policy/named_resources.h"

#include <algorithm>

#include "compiled_policy.h"

namespace firn::policy {

std::vector<std::string> resource_prefixes(const Policy& policy, const Context& context) {
  const auto* const compiled = dynamic_cast<const CompiledPolicy*>(&policy);
  if (compiled == nullptr) return {};
  Budget budget;
  const Lookup lookup{context, budget, policy.dialect()};
  std::vector<std::string> prefixes;
  for (const Statement& statement : compiled->statements()) {
    if (statement.effect != Effect::allow || statement.not_resource) continue;
    for (const Pattern& resource : statement.resources) {
      const std::optional<Symbols> symbols = resource.expand(lookup);
      if (!symbols) continue;
      const auto* const wildcard = std::ranges::find_if(*symbols, [](char16_t symbol) { return symbol >= kAnyText; });
      prefixes.emplace_back(symbols->begin(), wildcard);
    }
  }
  return prefixes;
}

}  // namespace firn::policy
