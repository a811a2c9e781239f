// Any body of the console's question about rights is rejected, or yields needs within the limits.
#include <cstddef>
#include <cstdint>

#include "firn/base/assert.h"
#include "firn/base/json_reader.h"
#include "needs.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::console;
  const boost::json::value body = firn::parse_json({reinterpret_cast<const char*>(data), size});
  if (!body.is_object()) return 0;
  const auto needs = read_needs(body.get_object());
  if (!needs) return 0;
  FIRN_ASSERT(needs->size() <= kNeedsMax);
  for (const Need& need : *needs) {
    FIRN_ASSERT(need.key.size() <= kNeedTextBytesMax &&
                need.table.levels.size() <= firn::metadata::kNamespaceLevelsMax);
    FIRN_ASSERT(need.key.empty() || (need.table.levels.empty() && !need.bucket.empty()));
  }
  return 0;
}
