#include "src/cached_tier_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "src/body_cache.h"

namespace firn::objects {
namespace {

/// Longer reads are scans, and bypass the cache.
constexpr std::uint64_t kCachedTierReadBytesMax = 8 << 20;
/// A read of at most this size at the end of a version is cached at once: a footer, or a small metadata file.
constexpr std::uint64_t kFooterReadBytesMax = 1 << 20;
/// No extent has such an offset, so a frame's key is never that of an extent's block.
constexpr std::uint64_t kFirstFrameOffset = std::uint64_t{1} << 62;

/// The part of a tier object's frame that belongs to one version. It is a cache block of its own, so a scan of the
/// small versions in a pack does not look like repeated reads.
struct TierFrame {
  ExtentId id;       ///< The bits of the tier object's id.
  ByteRange block;   ///< In the cache.
  ByteRange wanted;  ///< The caller's part of `block`.
  std::uint64_t version_offset = 0;
};

ExtentId cache_id_of(const Uuid& object) {
  ExtentId id;
  std::memcpy(&id.lease.value, object.bytes.data(), sizeof id.lease.value);
  std::memcpy(&id.counter, object.bytes.data() + sizeof id.lease.value, sizeof id.counter);
  return id;
}

/// None if the range is empty, or if the slices do not cover it.
std::vector<TierFrame> frames_in(const metadata::Tiered& location, ByteRange range) {
  std::vector<TierFrame> frames;
  std::uint64_t slice_begin = 0, at = range.offset;
  for (const metadata::TierSlice& slice : location.slices) {
    while (at < range.end() && at - slice_begin < slice.length) {
      // These offsets are in the tier object.
      const std::uint64_t offset = slice.offset + (at - slice_begin), aligned = offset - offset % kTierFrameBytes;
      const std::uint64_t begin = std::max(aligned, slice.offset);
      const std::uint64_t end = std::min(aligned + kTierFrameBytes, slice.offset + slice.length);
      if (end <= offset) return {};
      const ByteRange block{kFirstFrameOffset + begin * kCacheBlockBytes, end - begin};
      const ByteRange wanted{block.offset + (offset - begin), std::min(end - offset, range.end() - at)};
      frames.push_back({cache_id_of(slice.object), block, wanted, at - (offset - begin)});
      at += wanted.length;
    }
    slice_begin += slice.length;
  }
  if (at < range.end()) frames.clear();
  return frames;
}

bool is_footer_read(const metadata::Tiered& location, ByteRange range) {
  std::uint64_t stored_bytes = 0;
  for (const metadata::TierSlice& slice : location.slices) stored_bytes += slice.length;
  return range.length <= kFooterReadBytesMax && stored_bytes - range.end() < kTierFrameBytes;
}

using FrameBlocks = std::vector<std::shared_ptr<const CacheBlock>>;

/// All blocks or none. A response that began from the cache could not report an outage of the tier with a status.
FrameBlocks find_all(BodyCache& cache, const std::vector<TierFrame>& frames) {
  const auto is_cached = [&cache](const TierFrame& frame) { return cache.contains(frame.id, frame.wanted); };
  if (!std::ranges::all_of(frames, is_cached)) return {};
  FrameBlocks blocks;
  for (const TierFrame& frame : frames) {
    if (!blocks.emplace_back(cache.find(frame.id, frame.wanted))) return {};
  }
  return blocks;
}

class CachedFramesReader final : public ObjectReader {
 public:
  CachedFramesReader(std::shared_ptr<BodyCache> cache, std::vector<TierFrame> frames, FrameBlocks blocks,
                     std::uint64_t length_bytes)
      : cache_(std::move(cache)), frames_(std::move(frames)), blocks_(std::move(blocks)), length_bytes_(length_bytes) {}

  std::uint64_t length_bytes() const override { return length_bytes_; }
  Task<> prepare() override { co_return Unit{}; }
  Task<ByteView> next() override {
    if (at_ > 0) blocks_[at_ - 1].reset();
    if (at_ == frames_.size()) co_return ByteView{};
    ++at_;
    co_return blocks_[at_ - 1]->view(frames_[at_ - 1].wanted);
  }

 private:
  const std::shared_ptr<BodyCache> cache_;  // Must outlive the blocks.
  const std::vector<TierFrame> frames_;
  FrameBlocks blocks_;
  const std::uint64_t length_bytes_;
  std::size_t at_ = 0;
};

/// Reads entire frames from the tier, copies them into the cache, and returns the caller's range.
class FrameFillingReader final : public ObjectReader {
 public:
  FrameFillingReader(std::shared_ptr<BodyCache> cache, std::vector<TierFrame> frames, TierSource& tiers,
                     const metadata::Tiered& location, ByteRange range)
      : cache_(std::move(cache)),
        frames_(std::move(frames)),
        range_(range),
        position_(frames_.front().version_offset),
        source_(tiers.read(location,
                           {position_, frames_.back().version_offset + frames_.back().block.length - position_})) {}

  std::uint64_t length_bytes() const override { return range_.length; }
  Task<> prepare() override { return source_->prepare(); }
  Task<ByteView> next() override {
    while (position_ < range_.end()) {
      CO_TRY_LET(const ByteView bytes, co_await source_->next());
      if (bytes.empty()) co_return error(Errc::internal, "a tier read ended early");
      const std::uint64_t first = position_;
      fill(bytes);
      const std::uint64_t begin = std::max(first, range_.offset), end = std::min(position_, range_.end());
      if (begin < end) co_return bytes.subspan(begin - first, end - begin);
    }
    co_return ByteView{};
  }

 private:
  /// Advances `position_`. Without memory, a frame is left out.
  void fill(ByteView bytes) {
    while (!bytes.empty()) {
      const TierFrame& frame = frames_.at(at_);
      const std::uint64_t done = position_ - frame.version_offset;
      const ByteView part = bytes.first(std::min<std::uint64_t>(bytes.size(), frame.block.length - done));
      if (done == 0) block_ = cache_->allocate(frame.block);
      if (block_ && !block_->write(frame.block.offset + done, part)) block_.reset();
      position_ += part.size();
      bytes = bytes.subspan(part.size());
      if (done + part.size() < frame.block.length) return;
      // A frame that is cached already keeps its place.
      if (block_ && !cache_->contains(frame.id, frame.block)) cache_->put_unread(frame.id, std::move(block_));
      block_.reset();
      ++at_;
    }
  }

  const std::shared_ptr<BodyCache> cache_;
  const std::vector<TierFrame> frames_;
  const ByteRange range_;
  std::uint64_t position_;  // In the version: the next byte of `source_`.
  const std::unique_ptr<ObjectReader> source_;
  std::size_t at_ = 0;
  std::shared_ptr<CacheBlock> block_;
};

}  // namespace

std::unique_ptr<ObjectReader> read_tier_through(std::shared_ptr<BodyCache> cache, TierSource& tiers,
                                                const metadata::Tiered& location, ByteRange range) {
  // Unread blocks have a quarter of the cache. One read may take half of that.
  const bool fits = range.length <= std::min(kCachedTierReadBytesMax, cache->capacity_bytes() / 8);
  std::vector<TierFrame> frames;
  if (fits) frames = frames_in(location, range);
  if (frames.empty()) return tiers.read(location, range);
  if (FrameBlocks blocks = find_all(*cache, frames); !blocks.empty()) {
    return std::make_unique<CachedFramesReader>(std::move(cache), std::move(frames), std::move(blocks), range.length);
  }
  // A fill costs less than a request to the tier, so it needs no credit.
  const TierFrame& middle = frames[frames.size() / 2];
  const bool is_repeated =
      cache->admission(middle.id, middle.wanted, middle.block.length) != BodyCache::Admission::none;
  for (const TierFrame& frame : frames) cache->note_miss(frame.id, frame.wanted, frame.block.length);
  if (!is_repeated && !is_footer_read(location, range)) return tiers.read(location, range);
  return std::make_unique<FrameFillingReader>(std::move(cache), std::move(frames), tiers, location, range);
}

}  // namespace firn::objects
