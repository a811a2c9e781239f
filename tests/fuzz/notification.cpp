// Notification configurations. An accepted one renders to XML that parses to the same rules, and sends no event twice
// to one target.
#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/events/rules.h"
#include "s3/notification/document.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn;
  // The first line is a key, and the rest is the document.
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view key = input.substr(0, input.find('\n'));
  const auto rules = gateway::parse_notification(input.substr(key.size()));
  if (!rules) return 0;
  FIRN_ASSERT(gateway::parse_notification(gateway::render_notification(*rules)).value() == *rules);
  std::set<std::string_view> targets;
  for (const events::Rule& rule : *rules) {
    if (events::find_rule({&rule, 1}, events::EventType::put, key)) FIRN_ASSERT(targets.insert(rule.target).second);
  }
  return 0;
}
