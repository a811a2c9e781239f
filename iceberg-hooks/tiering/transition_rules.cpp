#include "transition_rules.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace firn::iceberg::tiering {

bool has_transition(const lifecycle::Rule& rule) { return rule.enabled && !rule.transitions.empty(); }

TransitionRules::TransitionRules(const lifecycle::Rules& rules, std::chrono::milliseconds day) : day_(day) {
  std::set<std::string> tiers;
  for (const lifecycle::Rule& rule : rules.rules) {
    if (!has_transition(rule)) continue;
    for (const lifecycle::Transition& transition : rule.transitions) tiers.insert(transition.tier);
  }
  for (const std::string& tier : tiers) {
    lifecycle::Rules& own = by_tier_.emplace_back(rules);
    for (lifecycle::Rule& rule : own.rules) {
      std::erase_if(rule.transitions, [&](const lifecycle::Transition& each) { return each.tier != tier; });
    }
    std::erase_if(own.rules, [](const lifecycle::Rule& rule) { return !has_transition(rule); });
  }
}

Placement TransitionRules::place(std::string_view key, const metadata::TableFile& file, UnixMs since_ms,
                                 UnixMs now) const {
  const metadata::Object object{.size_bytes = file.size_bytes, .attributes = {.tags = file.tags}};
  Placement placement;
  std::optional<UnixMs> latest_ms;
  for (const lifecycle::Rules& rules : by_tier_) {
    auto transition = lifecycle::first_transition(rules, key, object, since_ms, day_);
    if (!transition) continue;
    const UnixMs due_ms = transition->due_ms;
    if (due_ms > now) {
      placement.next_ms = std::min(placement.next_ms, due_ms);
    } else if (!latest_ms || due_ms > *latest_ms) {
      latest_ms = due_ms;
      placement.tier = std::move(transition->tier);
    }
  }
  return placement;
}

}  // namespace firn::iceberg::tiering
