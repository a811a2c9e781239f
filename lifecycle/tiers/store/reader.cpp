#include "reader.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "firn/base/trace.h"
#include "firn/objects/tier_source.h"
#include "format.h"
#include "range_stream.h"

namespace firn::tiers {
namespace {

using metadata::TierSlice;

static_assert(kFrameBytes == objects::kTierFrameBytes);

/// So many readers of a session get a large buffer. The others get one frame, which costs them CPU time.
constexpr std::size_t kLargeBuffersMax = 32;
constexpr std::size_t kLargeBufferFrames = 7;
/// Holds the contents list of most objects.
constexpr std::uint64_t kTailBytes = 16 << 10;

/// The parts of the slices that lie within `range`. Nothing if the slices are inconsistent.
std::optional<std::vector<TierSlice>> clip(const std::vector<TierSlice>& slices, ByteRange range) {
  std::vector<TierSlice> clipped;
  std::uint64_t position = 0;
  for (const TierSlice& slice : slices) {
    if (slice.offset > slice.object_bytes || slice.length > slice.object_bytes - slice.offset) return std::nullopt;
    const std::uint64_t begin = std::max(range.offset, position), end = std::min(range.end(), position + slice.length);
    if (begin < end)
      clipped.push_back({slice.object, slice.object_bytes, slice.offset + begin - position, end - begin});
    position += slice.length;
  }
  if (position < range.end()) return std::nullopt;
  return clipped;
}

class TierReader final : public objects::ObjectReader {
 public:
  TierReader(std::function<Task<std::shared_ptr<Session>>()> connect, const metadata::Tiered& location, ByteRange range,
             DamageLog& damage)
      : connect_(std::move(connect)),
        damage_(damage),
        slices_(clip(location.slices, range)),
        length_bytes_(range.length) {}
  ~TierReader() override {
    if (session_) --session_->readers;
  }

  std::uint64_t length_bytes() const override { return length_bytes_; }

  Task<> prepare() override {
    CO_TRY_LET(prepared_, co_await next());
    co_return Unit{};
  }

  Task<ByteView> next() override {
    if (!prepared_.empty()) co_return std::exchange(prepared_, ByteView{});
    if (!slices_) co_return error(Errc::corrupt, "the tier slices do not cover the version");
    if (at_ == slices_->size()) co_return ByteView{};
    if (!session_) CO_TRY(co_await start());
    TierSlice& slice = (*slices_)[at_];
    const auto bytes = co_await trace::spanned("tier read", fetch(slice));
    if (!bytes || slice.length == 0) stream_.reset();
    if (!bytes) {
      Error failure = session_->report(bytes.error(), session_->key_of(slice.object));
      if (failure.code == Errc::corrupt) damage_.add(session_->tier().name, slice);
      co_return failure;
    }
    if (slice.length == 0) ++at_;
    co_return bytes;
  }

 private:
  Task<> start() {
    auto session = co_await connect_();
    if (session.code() == Errc::not_found) co_return error(Errc::tier_unavailable, session.error().detail);
    CO_TRY_LET(session_, std::move(session));
    buffer_frames_ = ++session_->readers <= kLargeBuffersMax ? kLargeBufferFrames : 1;
    co_return Unit{};
  }

  /// Returns the next verified bytes, and removes them from `slice`.
  Task<ByteView> fetch(TierSlice& slice) {
    if (!stream_) {
      const ByteRange stored = frames_of({slice.offset, slice.length}, slice.object_bytes);
      stream_.emplace(session_->reads(), session_->key_of(slice.object),
                      outbound::S3Range{stored.offset, stored.length});
    }
    // The buffer comes after the response, so that requests to a hanging store hold none.
    CO_TRY(co_await stream_->open());
    const std::size_t count = std::min<std::uint64_t>(stream_->rest_bytes(), buffer_frames_ * kStoredFrameBytes);
    if (buffer_.size() < count) buffer_ = Buffer(count);
    const MutableBytes stored = buffer_.span().first(count);
    CO_TRY(co_await stream_->fill(stored));
    CO_TRY_LET(ByteView bytes, decode_frames(slice.object, slice.offset / kFrameBytes, stored));
    bytes = bytes.subspan(slice.offset % kFrameBytes);
    bytes = bytes.first(std::min<std::uint64_t>(bytes.size(), slice.length));
    slice.offset += bytes.size();
    slice.length -= bytes.size();
    co_return bytes;
  }

  const std::function<Task<std::shared_ptr<Session>>()> connect_;
  DamageLog& damage_;
  std::optional<std::vector<TierSlice>> slices_;
  const std::uint64_t length_bytes_;
  std::size_t at_ = 0;
  std::size_t buffer_frames_ = 1;
  ByteView prepared_;
  Buffer buffer_;
  std::shared_ptr<Session> session_;
  std::optional<RangeStream> stream_;  ///< Last, because it refers to the session and the buffer.
};

}  // namespace

std::unique_ptr<objects::ObjectReader> make_reader(std::function<Task<std::shared_ptr<Session>>()> connect,
                                                   const metadata::Tiered& location, ByteRange range,
                                                   DamageLog& damage) {
  return std::make_unique<TierReader>(std::move(connect), location, range, damage);
}

Task<TierContents> fetch_contents(outbound::S3Client& client, const std::string& key, const Uuid& object) {
  RangeStream end(client, key, {.length = kTailBytes});
  CO_TRY_LET(const std::string tail, co_await end.read_rest());
  const std::size_t before_footer = tail.size() - std::min(tail.size(), kFooterBytes);
  CO_TRY_LET(const Footer footer, decode_footer(object, tail.substr(before_footer), end.object_bytes()));
  TierContents result{.payload_bytes = footer.payload_bytes};
  if (footer.contents_bytes <= before_footer) {
    result.contents = tail.substr(before_footer - footer.contents_bytes, footer.contents_bytes);
  } else {
    RangeStream list(client, key, {framed_bytes(footer.payload_bytes), footer.contents_bytes});
    CO_TRY_LET(result.contents, co_await list.read_rest());
  }
  CO_TRY(verify_contents(footer, result.contents));
  co_return result;
}

}  // namespace firn::tiers
