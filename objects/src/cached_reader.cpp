#include "src/cached_reader.h"

#include <algorithm>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/packs.h"
#include "src/body_cache.h"

namespace firn::objects {
namespace {

using volume::ExtentPart;

/// Limits the lookups for a client that asks for an open range and hangs up early. Each run restarts the read-ahead.
constexpr std::uint64_t kFirstRunBytes = 64 << 20;
constexpr std::uint64_t kCachedRunBytesMax = 1 << 30;

/// The whole block that has this offset.
ByteRange block_at(const ExtentPart& part, std::uint64_t offset) {
  const std::uint64_t begin = offset - offset % kCacheBlockBytes;
  return {begin, std::min(kCacheBlockBytes, part.length_bytes - begin)};
}

/// The id under which reads of the part are remembered. Neighbours in a pack share pages of the history, so a scan of
/// them would look like repeated reads if they shared the id too.
ExtentId history_id(const ExtentPart& part) {
  if (!metadata::has_pack_length(part.length_bytes) || part.range.length > metadata::kInlineBytesMax) return part.id;
  return {part.id.lease, part.id.counter ^ (part.range.offset << 40)};
}

/// A position in a list of parts.
class Cursor {
 public:
  explicit Cursor(const std::vector<ExtentPart>& parts) : part_(parts.begin()), end_(parts.end()) {}

  bool at_end() const { return part_ == end_; }
  bool at_start_of_part() const { return done_ == 0; }
  const ExtentPart& part() const { return *part_; }
  /// From here to the end of the block or the part.
  ByteRange wanted() const {
    const std::uint64_t offset = part_->range.offset + done_;
    return {offset, std::min(block().end(), part_->range.end()) - offset};
  }
  ByteRange block() const { return block_at(*part_, part_->range.offset + done_); }
  void advance(std::uint64_t length) {
    done_ += length;
    if (done_ < part_->range.length) return;
    ++part_;
    done_ = 0;
  }

 private:
  std::vector<ExtentPart>::const_iterator part_, end_;
  std::uint64_t done_ = 0;
};

/// A run is a sequence of missing blocks that one volume reader serves. It either passes the wanted bytes on, or reads
/// whole blocks into the cache.
class CachedReader final : public volume::ExtentReader {
 public:
  CachedReader(std::shared_ptr<BodyCache> cache, volume::Client& volumes, std::vector<ExtentPart> parts)
      : cache_(std::move(cache)), volumes_(volumes), parts_(std::move(parts)), cursor_(parts_) {}

  Task<ByteView> next() override {
    held_.reset();
    if (run_bytes_ == 0) {
      run_.reset();
      if (cursor_.at_end()) co_return ByteView{};
      held_ = cache_->find(cursor_.part().id, cursor_.wanted());
      if (held_) co_return take_held();
      start_run();
    }
    if (fills_) {
      const Result<bool> filled = co_await fill_block();
      if (filled && *filled) co_return take_held();
      // The damage may be in bytes that the caller did not ask for.
      if (!filled && filled.code() != Errc::corrupt) co_return filled.error();
      may_fill_ = false;
      start_run();
    }
    CO_TRY_LET(const ByteView bytes, co_await run_->next());
    if (bytes.empty() || bytes.size() > run_bytes_) co_return error(Errc::internal, "extent length mismatch");
    for (std::uint64_t left = bytes.size(); left > 0;) {
      const ByteRange range = cursor_.wanted();
      // Once for each block, although its bytes may come from several shards.
      if (cursor_.at_start_of_part() || range.offset % kCacheBlockBytes == 0) note_miss(range);
      const std::uint64_t length = std::min(range.length, left);
      cursor_.advance(length);
      left -= length;
    }
    run_bytes_ -= bytes.size();
    co_return bytes;
  }

 private:
  ByteView take_held() {
    const ByteRange range = cursor_.wanted();
    cursor_.advance(range.length);
    return held_->view(range);
  }

  void note_miss(ByteRange range) { cache_->note_miss(history_id(cursor_.part()), range, cursor_.block().length); }

  BodyCache::Admission admission_at(const Cursor& at) const {
    if (!may_fill_) return BodyCache::Admission::none;
    return cache_->admission(history_id(at.part()), at.wanted(), at.block().length);
  }

  /// Takes the block's price from `credit`.
  bool should_fill(const Cursor& at, std::uint64_t& credit) const {
    const BodyCache::Admission admission = admission_at(at);
    if (admission != BodyCache::Admission::on_credit) return admission == BodyCache::Admission::free;
    if (credit < at.block().length) return false;
    credit -= at.block().length;
    return true;
  }

  void start_run() {
    std::uint64_t credit = cache_->credit().bytes();
    fills_ = should_fill(cursor_, credit);
    run_bytes_ = 0;
    unused_ = {};
    std::vector<ExtentPart> parts;
    Cursor at = cursor_;
    do {
      const ByteRange range = fills_ ? at.block() : at.wanted();
      if (parts.empty() || at.at_start_of_part()) parts.emplace_back(at.part()).range = {range.offset, 0};
      parts.back().range.length += range.length;
      run_bytes_ += at.wanted().length;
      at.advance(at.wanted().length);
    } while (!at.at_end() && run_bytes_ < run_bytes_max_ && should_fill(at, credit) == fills_ &&
             !cache_->contains(at.part().id, at.wanted()));
    run_bytes_max_ = kCachedRunBytesMax;
    run_ = volumes_.read(std::move(parts));
  }

  /// False if the cache has no memory.
  Task<bool> fill_block() {
    const auto block = cache_->allocate(cursor_.block());
    if (!block) co_return false;
    if (admission_at(cursor_) != BodyCache::Admission::free) cache_->credit().spend(block->range().length);
    for (std::uint64_t offset = block->range().offset; offset < block->range().end();) {
      if (unused_.empty()) {
        CO_TRY_LET(unused_, co_await run_->next());
        if (unused_.empty()) co_return error(Errc::internal, "extent length mismatch");
      }
      const std::size_t count = std::min(block->range().end() - offset, unused_.size());
      if (!block->write(offset, unused_.first(count))) co_return false;
      offset += count;
      unused_ = unused_.subspan(count);
    }
    held_ = block;
    cache_->put(cursor_.part().id, block);
    note_miss(cursor_.wanted());
    run_bytes_ -= cursor_.wanted().length;
    co_return true;
  }

  const std::shared_ptr<BodyCache> cache_;
  volume::Client& volumes_;
  const std::vector<ExtentPart> parts_;
  Cursor cursor_;
  std::shared_ptr<const CacheBlock> held_;  // Has the bytes that were returned last.
  std::unique_ptr<volume::ExtentReader> run_;
  std::uint64_t run_bytes_ = 0;  // The caller's bytes that the run still has.
  std::uint64_t run_bytes_max_ = kFirstRunBytes;
  ByteView unused_;  // The rest of the run's last view, which belongs to the next blocks.
  bool fills_ = false;
  bool may_fill_ = true;
};

}  // namespace

std::unique_ptr<volume::ExtentReader> read_through(std::shared_ptr<BodyCache> cache, volume::Client& volumes,
                                                   std::vector<ExtentPart> parts) {
  return std::make_unique<CachedReader>(std::move(cache), volumes, std::move(parts));
}

}  // namespace firn::objects
