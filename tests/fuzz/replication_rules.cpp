// Replication configurations. An accepted one renders to XML that parses to the same rules.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/push/configuration.h"
#include "s3/replication/document.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn;
  // The first line is a key, and the rest is the document.
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view key = input.substr(0, input.find('\n'));
  auto parsed = gateway::parse_replication(input.substr(key.size()));
  if (!parsed) return 0;
  FIRN_ASSERT(gateway::parse_replication(gateway::render_replication(*parsed)).value().rules == parsed->rules);

  const push::TargetsByName targets{{"a", {.bucket = "one"}}, {"b", {.bucket = "two"}}, {"c", {.bucket = "two"}}};
  if (!push::resolve_targets(*parsed, targets)) return 0;
  for (const push::Rule& rule : parsed->rules) {
    FIRN_ASSERT(rule.arn.ends_with(":" + targets.at(rule.target).bucket));
    const push::Rule* chosen = push::find_rule(parsed->rules, rule.target, key, rule.tags);
    if (rule.enabled && key.starts_with(rule.prefix))
      FIRN_ASSERT(chosen != nullptr && chosen->priority >= rule.priority);
  }
  return 0;
}
