#include "firn/objects/checksum.h"

#include <algorithm>
#include <vector>

namespace firn::objects {

namespace {

constexpr std::size_t kMd5BlockBytes = 64;

}  // namespace

void BodyHasher::update(ByteView bytes) {
  while (!bytes.empty()) {
    const ByteView block = bytes.first(std::min(bytes.size(), kBlockBytes));
    md5_.update(block);
    checksum_.update(block);
    bytes = bytes.subspan(block.size());
  }
}

void update_side_by_side(std::span<BodyUpdate> updates) {
  std::vector<Md5Update> lanes;
  for (bool ended = updates.empty(); !ended;) {
    std::size_t round = BodyHasher::kBlockBytes;
    for (const BodyUpdate& update : updates) round = std::min(round, update.bytes.size());
    // All lanes are full until the first body ends. The others stop at a whole block of MD5.
    const auto next = [round](const BodyUpdate& update) {
      return update.bytes.first(update.bytes.size() == round ? round : round - round % kMd5BlockBytes);
    };
    lanes.clear();
    for (const BodyUpdate& update : updates) {
      lanes.push_back({&update.hasher->md5_, next(update), update.sink->alongside()});
    }
    update_side_by_side(lanes);
    for (BodyUpdate& update : updates) {
      const ByteView block = next(update);
      update.hasher->checksum_.update(block);
      update.sink->take(block);
      update.bytes = update.bytes.subspan(block.size());
      ended = ended || update.bytes.empty();
    }
  }
}

}  // namespace firn::objects
