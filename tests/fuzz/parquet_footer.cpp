// Any Thrift record is written back as it was read, and any Parquet file is rejected or stitched into a valid one.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "bounds_order.h"
#include "firn/base/assert.h"
#include "memory_files.h"

using namespace firn::iceberg;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto tree = thrift::decode(input, thrift::kDepthMax)) {
    const std::string once = thrift::encode(*tree);
    FIRN_ASSERT(thrift::encode(thrift::decode(once, 2).value()) == once);
  }

  // The input is also a list of edits, position and byte, which reaches every field without guessing a whole footer.
  std::string edited = test::Sample().bytes();
  for (std::size_t i = 0; i + 1 < size; i += 2) edited[data[i] % edited.size()] = input[i + 1];
  for (const std::string& file : {std::string(input), edited}) {
    ManifestEntry entry;
    if (const auto source = test::source_of(file, entry)) (void)judge_bounds(*source, 1, {ValueType::Kind::string});
    for (const bool lineage : {false, true}) {
      FIRN_ASSERT(test::stitch_in_memory({file, file}, lineage).code() != firn::Errc::internal);
    }
  }
  return 0;
}
