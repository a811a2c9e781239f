#include "object_upload.h"

#include <algorithm>
#include <array>
#include <memory>
#include <span>
#include <utility>

#include "firn/hash/checksum.h"
#include "firn/hash/md5.h"
#include "format.h"
#include "range_stream.h"

namespace firn::tiers {
namespace {

using Pieces = std::span<const ByteView>;

/// The payload stays in the core's cache from its checksums to its copy into the socket.
constexpr std::size_t kBatchBytes = 256 << 10;

}  // namespace

/// One pass over the stored bytes of the object.
class ObjectUpload::Body final : public outbound::BodyProducer {
 public:
  explicit Body(ObjectUpload& owner)
      : owner_(owner),
        encoder_(owner.upload_.object, owner.upload_.payload_bytes),
        end_{as_bytes(owner.upload_.contents), as_bytes(owner.footer_)} {}

  Task<Pieces> next() override {
    const Result<Pieces> pieces = co_await produce();
    if (!pieces) owner_.payload_failure_ = pieces.error();
    co_return pieces;
  }

  /// After the last piece.
  std::uint32_t crc() const { return crc32c(crc32c(encoder_.stored_crc(), end_[0]), end_[1]); }

 private:
  Task<Pieces> produce() {
    if (finished_) co_return Pieces{};
    if (!payload_) {
      CO_TRY_LET(payload_, co_await owner_.upload_.open());
      CO_TRY(co_await payload_->prepare());
    }
    if (rest_.empty()) {
      CO_TRY_LET(rest_, co_await payload_->next());
    }
    finished_ = encoder_.rest_bytes() == 0;
    if (rest_.size() > encoder_.rest_bytes() || (rest_.empty() && !finished_)) {
      co_return error(Errc::internal, "the payload of a tier object has the wrong length");
    }
    if (finished_) co_return Pieces(end_);
    const ByteView batch = rest_.first(std::min(rest_.size(), kBatchBytes));
    rest_ = rest_.subspan(batch.size());
    co_return encoder_.encode(batch);
  }

  ObjectUpload& owner_;
  FrameEncoder encoder_;
  const std::array<ByteView, 2> end_;
  std::unique_ptr<objects::ObjectReader> payload_;
  ByteView rest_;
  bool finished_ = false;
};

ObjectUpload::ObjectUpload(Session& session, const TierUpload& upload, std::string key)
    : session_(session),
      upload_(upload),
      key_(std::move(key)),
      footer_(encode_footer(upload.object, upload.payload_bytes, upload.contents)) {}

std::uint64_t ObjectUpload::stored_bytes() const {
  return framed_bytes(upload_.payload_bytes) + upload_.contents.size() + kFooterBytes;
}

Task<std::string> ObjectUpload::compute_md5() {
  Body body(*this);
  Md5 digest;
  for (;;) {
    CO_TRY_LET(const Pieces pieces, co_await body.next());
    if (pieces.empty()) co_return digest.finish();
    for (const ByteView piece : pieces) digest.update(piece);
  }
}

Task<> ObjectUpload::put(UploadChecksum checksum, bool falsify) {
  outbound::S3Put request{
      .key = key_, .length_bytes = stored_bytes(), .storage_class = session_.tier().record.settings.storage_class};
  if (checksum == UploadChecksum::md5) {
    CO_TRY_LET(request.md5, co_await compute_md5());
    if (falsify) request.md5.front() ^= 1;
  }
  for (Retry retry = transfer_retry();;) {
    Body body(*this);
    if (checksum == UploadChecksum::crc32c) {
      request.trailing_crc32c = [&body, falsify] { return falsify ? ~body.crc() : body.crc(); };
    }
    const auto sent = co_await session_.writes().put(request, body);
    if (sent || payload_failure_) co_return sent;
    CO_TRY(co_await after_failed_transfer(retry, sent.error()));
  }
}

Task<> ObjectUpload::read_back() {
  RangeStream end(session_.writes(), key_, {stored_bytes() - kFooterBytes, kFooterBytes});
  CO_TRY_LET(const std::string footer, co_await end.read_rest());
  if (footer != footer_ || end.object_bytes() != stored_bytes()) {
    co_return error(Errc::corrupt, "its end differs from the bytes that were sent");
  }
  co_return Unit{};
}

}  // namespace firn::tiers
