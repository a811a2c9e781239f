#include <algorithm>
#include <optional>

#include "firn/base/try.h"
#include "firn/metadata/tiers.h"
#include "firn/objects/encryption.h"
#include "firn/objects/store.h"
#include "firn/objects/tier_source.h"
#include "firn/objects/uncached_read.h"
#include "src/cached_reader.h"
#include "src/cached_tier_reader.h"
#include "src/decrypting_reader.h"
#include "src/open_reads.h"
#include "src/protection.h"

namespace firn::objects {

namespace {

/// A run of the object: bytes at hand, or consecutive extent parts that one reader serves.
struct Run {
  SharedBytes at_hand;  ///< Its owner is kept here until the run is sent.
  std::vector<volume::ExtentPart> parts;
};

class SliceReader final : public ObjectReader {
 public:
  SliceReader(volume::Client& volumes, std::shared_ptr<BodyCache> cache, std::vector<Run> runs,
              std::uint64_t length_bytes)
      : volumes_(volumes), cache_(std::move(cache)), runs_(std::move(runs)), length_bytes_(length_bytes) {}

  /// Keeps the reader's extents on the drives until it is destroyed, even if the object is deleted.
  void count_among(std::shared_ptr<OpenReads> reads, std::uint64_t next_freed) {
    const auto run = std::ranges::find_if(runs_, [](const Run& each) { return !each.parts.empty(); });
    if (run != runs_.end()) open_.emplace(std::move(reads), metadata::group_of(run->parts.front().id), next_freed);
  }

  void bypass_cache() { cache_.reset(); }

  std::uint64_t length_bytes() const override { return length_bytes_; }

  Task<> prepare() override {
    CO_TRY_LET(prepared_, co_await fetch());
    co_return Unit{};
  }

  Task<ByteView> next() override {
    if (!prepared_.empty()) co_return std::exchange(prepared_, ByteView{});
    co_return co_await fetch();
  }

 private:
  Task<ByteView> fetch() {
    // The caller is done with the last view: an object of thousands of small bodies must not pile them up.
    if (at_ > 0) runs_[at_ - 1].at_hand = {};
    while (at_ < runs_.size()) {
      Run& run = runs_[at_];
      if (run.parts.empty() && !extents_) {
        ++at_;
        co_return run.at_hand.bytes;  // Its owner stays until the next call.
      }
      if (!extents_)
        extents_ = cache_ ? read_through(cache_, volumes_, std::move(run.parts)) : volumes_.read(std::move(run.parts));
      CO_TRY_LET(const ByteView bytes, co_await extents_->next());
      if (!bytes.empty()) co_return bytes;
      extents_.reset();
      ++at_;
    }
    co_return ByteView{};
  }

  volume::Client& volumes_;
  std::shared_ptr<BodyCache> cache_;
  std::vector<Run> runs_;
  std::uint64_t length_bytes_;
  std::size_t at_ = 0;
  std::unique_ptr<volume::ExtentReader> extents_;
  ByteView prepared_;
  std::optional<OpenRead> open_;  // None where all bytes are at hand.
};

/// A tier's reader that counts among the open reads, because the deletion of tier objects waits for those.
class RemoteReader final : public ObjectReader {
 public:
  RemoteReader(std::unique_ptr<ObjectReader> reader, std::shared_ptr<OpenReads> reads, metadata::GroupId group,
               std::uint64_t next_freed)
      : open_(std::move(reads), group, next_freed), reader_(std::move(reader)) {}

  std::uint64_t length_bytes() const override { return reader_->length_bytes(); }
  Task<> prepare() override { return reader_->prepare(); }
  Task<ByteView> next() override { return reader_->next(); }

 private:
  OpenRead open_;
  std::unique_ptr<ObjectReader> reader_;
};

/// `cache` may be null.
Result<std::unique_ptr<ObjectReader>> read_remote(TierSource* tiers, std::shared_ptr<BodyCache> cache,
                                                  std::shared_ptr<OpenReads> reads, const metadata::FoundObject& found,
                                                  ByteRange range) {
  if (tiers == nullptr) return error(Errc::tier_unavailable, "this process cannot read tiers");
  const metadata::Tiered& location = *found.object.tiered;
  if (location.slices.empty()) return error(Errc::corrupt, "a tiered version has no slices");
  const metadata::GroupId group = metadata::group_of_tier_object(location.slices.front().object);
  auto reader = cache ? read_tier_through(std::move(cache), *tiers, location, range) : tiers->read(location, range);
  return std::unique_ptr<ObjectReader>(
      std::make_unique<RemoteReader>(std::move(reader), std::move(reads), group, found.next_freed));
}

}  // namespace

Result<std::unique_ptr<ObjectReader>> Store::read(const metadata::FoundObject& found, ByteRange range,
                                                  std::string_view customer_key) {
  const metadata::Object& object = found.object;
  FIRN_ASSERT(range.end() <= object.size_bytes);
  TRY(check_customer_key(object.attributes.encryption, customer_key));
  TRY_LET(CipherRange blocks, locate(object, range));
  TRY_LET(std::unique_ptr<ObjectReader> stored,
          object.is_remote() ? read_remote(tier_source_, body_cache_, open_reads_, found, blocks.stored)
                             : read_stored(found, blocks.stored));
  if (!object.attributes.encryption.is_on()) return stored;
  const DataKeys keys = customer_key.empty() ? DataKeys(key_source()) : DataKeys(SecretKey(customer_key));
  return decrypting_reader(std::move(stored), std::move(blocks.pieces), keys);
}

Result<std::unique_ptr<ObjectReader>> Store::read_stored(const metadata::FoundObject& found, ByteRange range) {
  const std::uint64_t stored_bytes = found.object.stored_bytes();
  FIRN_ASSERT(range.end() <= stored_bytes);
  // Jobs that move or verify stored bytes read them once, and must see the tier itself.
  if (found.object.is_remote()) return read_remote(tier_source_, nullptr, open_reads_, found, range);
  std::vector<Run> runs;
  std::uint64_t slice_begin = 0;
  std::size_t next_inline = 0;
  for (const metadata::Slice& slice : found.object.slices) {
    const std::uint64_t begin = std::max(range.offset, slice_begin);
    const std::uint64_t end = std::min(range.end(), slice_begin + slice.length);
    const std::uint64_t skipped = begin - slice_begin;
    slice_begin += slice.length;
    const std::size_t inline_index = slice.is_inline() ? next_inline++ : 0;
    if (begin >= end) continue;
    if (slice.is_inline()) {
      const SharedBytes* body =
          inline_index < found.inline_bodies.size() ? &found.inline_bodies[inline_index] : nullptr;
      if (!body || body->bytes.size() < skipped + (end - begin))
        return error(Errc::corrupt, "inline body is too short");
      runs.push_back({.at_hand = {body->owner, body->bytes.subspan(skipped, end - begin)}});
      continue;
    }
    if (slice.offset + slice.length > slice.extent_bytes) return error(Errc::corrupt, "a slice exceeds its extent");
    if (runs.empty() || runs.back().parts.empty()) runs.emplace_back();
    runs.back().parts.push_back({.id = slice.extent,
                                 .set = slice.set,
                                 .length_bytes = slice.extent_bytes,
                                 .range = {.offset = slice.offset + skipped, .length = end - begin}});
  }
  if (slice_begin != stored_bytes) return error(Errc::corrupt, "slices do not add up to the object's size");
  auto reader = std::make_unique<SliceReader>(volumes_, body_cache_, std::move(runs), range.length);
  reader->count_among(open_reads_, found.next_freed);
  return std::unique_ptr<ObjectReader>(std::move(reader));
}

Result<std::unique_ptr<ObjectReader>> read_uncached(Store& store, const metadata::FoundObject& found, ByteRange range) {
  TRY_LET(std::unique_ptr<ObjectReader> reader, store.read_stored(found, range));
  if (auto* const local = dynamic_cast<SliceReader*>(reader.get())) local->bypass_cache();
  return reader;
}

}  // namespace firn::objects
