// Lifecycle documents and their stored values. Accepted rules survive storing and rendering, and can be evaluated.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/lifecycle/evaluation.h"
#include "s3/lifecycle/rules_xml.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  // The same bytes as a damaged stored value.
  if (const auto decoded = lifecycle::decode_rules(input)) {
    FIRN_ASSERT(lifecycle::decode_rules(lifecycle::encode_rules(*decoded)));
  }
  const auto rules = gateway::parse_lifecycle(input);
  if (!rules) return 0;
  const std::string stored = lifecycle::encode_rules(*rules);
  const auto again = gateway::parse_lifecycle(gateway::write_lifecycle(lifecycle::decode_rules(stored).value()));
  FIRN_ASSERT(again && lifecycle::encode_rules(*again) == stored);

  // The index is never later than the action.
  constexpr UnixMs kNowMs = 1'700'000'000'000;
  const lifecycle::Evaluator evaluator(*rules, std::chrono::hours(24));
  const metadata::Object object{.size_bytes = size, .modified_ms = kNowMs};
  const std::string key = rules->rules.front().filter.prefix.value_or("key");
  const auto bounds = evaluator.bounds_after_put(key, size, kNowMs);
  if (const auto expiry = evaluator.expiry({key, object})) FIRN_ASSERT(bounds.expiry_ms <= expiry->due_ms);
  if (const auto move = evaluator.transition({key, object}, kNowMs)) FIRN_ASSERT(bounds.transition_ms <= move->due_ms);
  return 0;
}
