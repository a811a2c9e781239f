#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "firn/objects/body.h"
#include "transport/envelope.h"

namespace firn::replication {

/// The body of a response: the payload in blocks, a status after each, and the tag after the last. If the payload
/// fails, zeros fill its block, which becomes the last.
class SealedReader final : public objects::ObjectReader {
 public:
  SealedReader(std::unique_ptr<objects::ObjectReader> payload, BodyMac mac)
      : payload_(std::move(payload)),
        mac_(std::move(mac)),
        left_bytes_(payload_->length_bytes()),
        block_left_bytes_(std::min(left_bytes_, kBlockBytes)) {}

  std::uint64_t length_bytes() const override {
    const std::uint64_t bytes = payload_->length_bytes();
    const std::uint64_t blocks = std::max<std::uint64_t>((bytes + kBlockBytes - 1) / kBlockBytes, 1);
    return bytes + blocks * kBlockStatusBytes + kTagBytes;
  }

  Task<> prepare() override { co_return Unit{}; }

  Task<ByteView> next() override {
    static constexpr std::array<std::byte, 16 << 10> kZeros{};
    if (ended_ && failure_) co_return *failure_;
    if (ended_) co_return ByteView{};
    if (block_left_bytes_ == 0) co_return end_block();
    if (run_.empty() && !failure_) {
      const auto run = co_await payload_->next();
      run_ = run.value_or({});
      if (run_.empty()) failure_ = run ? error(Errc::internal, "a stream ended early") : run.error();
    }
    if (run_.empty()) run_ = kZeros;
    const ByteView piece = run_.first(std::min<std::uint64_t>(run_.size(), block_left_bytes_));
    run_ = run_.subspan(piece.size());
    block_left_bytes_ -= piece.size();
    left_bytes_ -= piece.size();
    mac_.update(piece);
    co_return piece;
  }

 private:
  ByteView end_block() {
    const unsigned status = failure_ ? static_cast<unsigned>(failure_->code) + 1 : 0;
    suffix_ = {static_cast<char>(status), static_cast<char>(status >> 8)};
    mac_.update(as_bytes(suffix_));
    ended_ = failure_ || left_bytes_ == 0;
    if (ended_) suffix_ += mac_.finish();
    block_left_bytes_ = std::min(left_bytes_, kBlockBytes);
    return as_bytes(suffix_);
  }

  std::unique_ptr<objects::ObjectReader> payload_;
  BodyMac mac_;
  std::uint64_t left_bytes_, block_left_bytes_;
  ByteView run_;  ///< The rest of the payload's last run.
  std::string suffix_;
  std::optional<Error> failure_;
  bool ended_ = false;
};

}  // namespace firn::replication
