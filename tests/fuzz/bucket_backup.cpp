// Any bytes as a point, an index or the lifecycle rules at the target of a bucket backup.
#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/base/buffer.h"
#include "firn/hash/checksum.h"
#include "format/index.h"
#include "format/point.h"
#include "writer/target_bucket.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace backup = firn::bucket_backup;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  (void)backup::decode_root(bytes);
  (void)backup::decode_page(bytes);
  (void)backup::decode_point(bytes);
  const std::string checked = fmt::format(R"({{"xxh3":"{:016x}",{})", firn::xxh3(firn::as_bytes(bytes)), bytes);
  if (const auto point = backup::decode_point(checked)) {
    const auto text = backup::encode_point(*point);
    FIRN_ASSERT(!text || backup::decode_point(*text));
  }
  const backup::Expiry expiry = backup::judge_expiry(bytes, 30);
  FIRN_ASSERT(expiry.problem.empty() == (expiry.state == backup::Expiry::State::right));
  if (const auto listing = firn::importing::parse_listing(bytes)) (void)backup::genuine_points(listing->keys);
  return 0;
}
