#include "src/decrypting_reader.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "firn/base/byte_copy.h"

namespace firn::objects {
namespace {

using metadata::kCipherBlockBytes;
using metadata::kCipherTagBytes;
using metadata::kStoredBlockBytes;

/// Several blocks save system calls when they are sent. Four still fit into the core's second-level cache.
constexpr std::uint64_t kBlocksPerFetch = 4;
/// Together 64 MiB. Further readers take one block, so that many slow clients cannot exhaust the memory.
constexpr std::size_t kLargeBuffersMax = 256;

/// The memory that a reader decrypts into.
class PlainBuffer {
 public:
  explicit PlainBuffer(std::uint64_t stored_bytes) : counted_(stored_bytes > kStoredBlockBytes) {
    const bool large = counted_ && count().fetch_add(1, std::memory_order_relaxed) < kLargeBuffersMax;
    buffer_ = Buffer(std::min(stored_bytes, (large ? kBlocksPerFetch : 1) * kCipherBlockBytes));
  }
  ~PlainBuffer() {
    if (counted_) count().fetch_sub(1, std::memory_order_relaxed);
  }
  PlainBuffer(const PlainBuffer&) = delete;
  PlainBuffer& operator=(const PlainBuffer&) = delete;

  MutableBytes span() { return buffer_.span(); }

 private:
  static std::atomic<std::size_t>& count() {
    static std::atomic<std::size_t> readers = 0;
    return readers;
  }

  const bool counted_;
  Buffer buffer_;
};

class DecryptingReader final : public ObjectReader {
 public:
  DecryptingReader(std::unique_ptr<ObjectReader> stored, std::vector<RunPiece> pieces, const DataKeys& keys)
      : stored_(std::move(stored)), pieces_(std::move(pieces)), keys_(keys) {
    for (const RunPiece& piece : pieces_) length_bytes_ += piece.part.plain_bytes;
  }

  std::uint64_t length_bytes() const override { return length_bytes_; }

  Task<> prepare() override {
    CO_TRY(co_await stored_->prepare());
    CO_TRY_LET(prepared_, co_await next());
    co_return Unit{};
  }

  Task<ByteView> next() override {
    if (failure_) co_return *failure_;
    if (!prepared_.empty()) co_return std::exchange(prepared_, ByteView{});
    Result<ByteView> plain = co_await fetch();
    if (!plain) failure_ = plain.error();
    co_return plain;
  }

 private:
  Task<ByteView> fetch() {
    std::size_t filled = 0;
    while (rest_.plain_bytes > 0 || next_piece_ < pieces_.size()) {
      if (rest_.plain_bytes == 0) {
        const RunPiece& piece = pieces_[next_piece_++];
        CO_TRY_LET(const SecretKey key, co_await keys_.unwrap(piece.whole));
        cipher_.set_key(key);
        rest_ = piece.part;
      }
      if (!buffer_) buffer_.emplace(stored_->length_bytes());
      const MutableBytes room = buffer_->span().subspan(filled);
      const std::size_t block_bytes = std::min(rest_.stored_bytes, kStoredBlockBytes) - kCipherTagBytes;
      if (block_bytes > room.size()) {
        if (filled == 0) co_return ended_early();
        break;
      }
      CO_TRY(co_await decrypt_block(room.first(block_bytes)));
      const std::size_t wanted = std::min(block_bytes - rest_.skip_bytes, rest_.plain_bytes);
      if (rest_.skip_bytes > 0) std::memmove(room.data(), &room[rest_.skip_bytes], wanted);
      filled += wanted;
      ++rest_.first_block;
      rest_.skip_bytes = 0;
      rest_.plain_bytes -= wanted;
      rest_.stored_bytes -= block_bytes + kCipherTagBytes;
    }
    if (filled == 0) co_return ByteView{};
    co_return ByteView(buffer_->span().first(filled));
  }

  /// Decrypts the next block straight from the stored reader's memory.
  Task<> decrypt_block(MutableBytes plain) {
    cipher_.begin(rest_.first_block);
    CipherTag tag{};
    for (MutableBytes tag_room = tag; !tag_room.empty();) {
      if (at_hand_.empty()) {
        CO_TRY_LET(at_hand_, co_await stored_->next());
        if (at_hand_.empty()) co_return ended_early();
      }
      MutableBytes& room = plain.empty() ? tag_room : plain;
      const ByteView taken = at_hand_.first(std::min(at_hand_.size(), room.size()));
      if (plain.empty()) {
        copy_bytes(taken, room.data());
      } else {
        cipher_.update(taken, room.data());
      }
      room = room.subspan(taken.size());
      at_hand_ = at_hand_.subspan(taken.size());
    }
    if (cipher_.verify(tag)) co_return Unit{};
    co_return error(Errc::corrupt, "encrypted block " + std::to_string(rest_.first_block) + " fails authentication");
  }

  static Error ended_early() { return error(Errc::corrupt, "an encrypted body is truncated"); }

  std::unique_ptr<ObjectReader> stored_;
  std::vector<RunPiece> pieces_;
  DataKeys keys_;
  BlockCipher cipher_{BlockCipher::Direction::decrypt};
  std::uint64_t length_bytes_ = 0;
  std::size_t next_piece_ = 0;
  metadata::CipherRun rest_;  // The unread blocks of the current piece.
  std::optional<PlainBuffer> buffer_;
  ByteView at_hand_, prepared_;
  std::optional<Error> failure_;
};

}  // namespace

std::unique_ptr<ObjectReader> decrypting_reader(std::unique_ptr<ObjectReader> stored, std::vector<RunPiece> pieces,
                                                const DataKeys& keys) {
  return std::make_unique<DecryptingReader>(std::move(stored), std::move(pieces), keys);
}

}  // namespace firn::objects
