#include "src/body_writer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "firn/base/byte_copy.h"
#include "firn/base/digest.h"
#include "firn/base/retry.h"
#include "firn/objects/checksum_names.h"
#include "firn/objects/opaque_etag.h"
#include "firn/objects/open_ended_source.h"
#include "src/hash_lanes.h"

namespace firn::objects {

namespace {

/// Everything computed while bytes pass: MD5, the checksum that is kept, and the stated one if it is another. The MD5
/// and a SHA-256 that the source compares itself are not computed again.
class Digests {
 public:
  Digests(const Integrity& integrity, const BodySource& source, bool is_opaque)
      : integrity_(integrity), source_(source), kept_(computed(integrity.kept)) {
    const bool needs_md5 = !integrity.md5.empty() || integrity.kept == ChecksumAlgorithm::md5 ||
                           integrity.stated == ChecksumAlgorithm::md5;
    if (is_opaque && integrity.may_skip_md5 && !needs_md5) without_md5_.emplace(computed(integrity.kept));
    if (integrity.stated != integrity.kept) stated_.emplace(computed(integrity.stated));
  }
  void update(ByteView bytes) {
    kept_.update(bytes);
    if (stated_) stated_->update(bytes);
  }
  boost::asio::awaitable<void> update_beside_others(ByteView bytes, BlockSink& sink) {
    return HashLanes::here().update(kept_, bytes, sink);
  }
  bool has_md5() const { return !without_md5_; }
  void update_without_md5(ByteView bytes, BlockSink& sink) {
    constexpr std::size_t kCachedBytes = 16 * 1024;  // The sink finds them in the core's first cache.
    while (!bytes.empty()) {
      const ByteView block = bytes.first(std::min(bytes.size(), kCachedBytes));
      without_md5_->update(block);
      sink.take(block);
      bytes = bytes.subspan(block.size());
    }
  }
  /// Adds a block to the stated checksum, if that differs from the stored one.
  void update_stated(ByteView block) {
    if (stated_) stated_->update(block);
  }
  /// Before the others.
  const std::string& md5() {
    md5_ = kept_.finish_md5();
    return md5_;
  }
  std::string kept() {
    if (known(integrity_.kept)) return value_known(integrity_.kept);
    return without_md5_ ? without_md5_->finish() : kept_.finish_checksum();
  }
  /// After `kept`, whose value it is when both are of one algorithm.
  std::string stated(const std::string& kept) {
    if (!stated_) return kept;
    return known(integrity_.stated) ? value_known(integrity_.stated) : stated_->finish();
  }

 private:
  bool known(ChecksumAlgorithm algorithm) const {
    return algorithm == ChecksumAlgorithm::md5 ||
           (algorithm == ChecksumAlgorithm::sha256 && !source_.verified_sha256().empty());
  }
  ChecksumAlgorithm computed(ChecksumAlgorithm algorithm) const {
    return known(algorithm) ? ChecksumAlgorithm::none : algorithm;
  }
  std::string value_known(ChecksumAlgorithm algorithm) const {
    return algorithm == ChecksumAlgorithm::md5 ? md5_ : std::string(source_.verified_sha256());
  }

  const Integrity& integrity_;
  const BodySource& source_;
  BodyHasher kept_;
  std::optional<RunningChecksum> without_md5_;  // Replaces `kept_`.
  std::optional<RunningChecksum> stated_;
  std::string md5_;
};

/// At the end of the body: compares its digests with the expected ones, and records them in `stored`.
Result<> conclude(const Integrity& integrity, BodySource& source, Digests& digests, StoredBody& stored) {
  const std::string& md5 = digests.md5();
  if (!integrity.md5.empty() && integrity.md5 != md5) return error(Errc::bad_digest, to_base64(md5));
  std::string kept = digests.kept();
  auto trailing = source.trailing_checksum();
  if (!trailing) return std::move(trailing).error();
  const std::string& promised = trailing->empty() ? integrity.checksum : *trailing;
  if (!promised.empty() && promised != digests.stated(kept)) return wrong_checksum(integrity.stated);
  stored.etag = digests.has_md5() ? to_hex(md5) : new_opaque_etag();
  stored.checksum = {.algorithm = integrity.kept, .value = std::move(kept)};
  return Unit{};
}

bool is_open_ended(const BodySource& source) { return dynamic_cast<const OpenEndedSource*>(&source) != nullptr; }

Task<> fill_inline(BodySource& source, std::string& bytes) {
  std::size_t filled = 0;
  while (true) {
    // Reads one byte past the stated length, so that the source verifies its end.
    std::byte past_the_end{};
    const MutableBytes rest = filled < bytes.size() ? std::as_writable_bytes(std::span(bytes)).subspan(filled)
                                                    : MutableBytes(&past_the_end, 1);
    CO_TRY_LET(const std::size_t count, co_await source.read(rest));
    if (count == 0) break;
    if (filled == bytes.size()) co_return error(Errc::incomplete_body, "body is longer than declared");
    filled += count;
  }
  if (filled != bytes.size() && !is_open_ended(source)) co_return error(Errc::incomplete_body, "body ended early");
  bytes.resize(filled);
  co_return Unit{};
}

/// Hands the hashed blocks of a window to its extent. With an encryptor they are first encrypted in place.
class ExtentSink final : public BlockSink {
 public:
  ExtentSink(Digests& digests, BodyEncryptor* encryptor, volume::ExtentWriter& writer, MutableBytes window)
      : digests_(digests), encryptor_(encryptor), writer_(writer), rest_(window) {}
  Alongside alongside() override { return writer_.alongside(); }
  void take(ByteView block) override {
    digests_.update_stated(block);
    if (encryptor_ != nullptr) encryptor_->encrypt(rest_.first(block.size()));
    rest_ = rest_.subspan(block.size());
    writer_.advance(block.size());
  }

 private:
  Digests& digests_;
  BodyEncryptor* encryptor_;
  volume::ExtentWriter& writer_;
  MutableBytes rest_;
};

Task<> append_bytes(ByteView bytes, volume::ExtentWriter& writer) {
  while (!bytes.empty()) {
    CO_TRY_LET(const MutableBytes window, co_await writer.window());
    const std::size_t count = std::min(window.size(), bytes.size());
    copy_bytes(bytes.first(count), window.data());
    writer.advance(count);
    bytes = bytes.subspan(count);
  }
  co_return Unit{};
}

Task<> append_tag(BodyEncryptor& encryptor, volume::ExtentWriter& writer) {
  const CipherTag tag = encryptor.end_block();
  co_return co_await append_bytes(tag, writer);
}

Task<> append_zeros(std::uint64_t length_bytes, volume::ExtentWriter& writer) {
  while (length_bytes > 0) {
    CO_TRY_LET(const MutableBytes window, co_await writer.window());
    const auto count = static_cast<std::size_t>(std::min<std::uint64_t>(window.size(), length_bytes));
    std::ranges::fill(window.first(count), std::byte{0});
    writer.advance(count);
    length_bytes -= count;
  }
  co_return Unit{};
}

/// Returns the length of the plaintext. `encryptor` may be null, and without it also `digests`.
Task<std::uint64_t> fill_extent(BodySource& source, Digests* digests, BodyEncryptor* encryptor,
                                volume::ExtentWriter& writer) {
  const std::uint64_t promised = source.length_bytes();
  std::uint64_t left = promised;
  CO_TRY(co_await source.await_first_bytes());
  while (left > 0) {
    CO_TRY_LET(MutableBytes window, co_await writer.window());
    window = window.first(static_cast<std::size_t>(std::min<std::uint64_t>(window.size(), left)));
    if (encryptor != nullptr) window = window.first(std::min(window.size(), encryptor->room()));
    CO_TRY_LET(const std::size_t count, co_await source.read(window));
    if (count == 0 && left < promised && is_open_ended(source)) break;
    if (count == 0) co_return error(Errc::incomplete_body, "body ended early");
    if (digests != nullptr) {
      ExtentSink sink(*digests, encryptor, writer, window);
      if (digests->has_md5()) {
        co_await digests->update_beside_others(window.first(count), sink);
      } else {
        digests->update_without_md5(window.first(count), sink);
      }
    } else {
      writer.advance(count);
    }
    left -= count;
    if (encryptor != nullptr && encryptor->room() == 0) CO_TRY(co_await append_tag(*encryptor, writer));
  }
  if (encryptor != nullptr && encryptor->in_block()) CO_TRY(co_await append_tag(*encryptor, writer));
  if (left > 0) co_return promised - left;
  std::byte past_the_end{};
  CO_TRY_LET(const std::size_t count, co_await source.read(MutableBytes(&past_the_end, 1)));
  if (count != 0) co_return error(Errc::incomplete_body, "body is longer than declared");
  co_return promised;
}

/// Null for a body that is stored as it is.
const WrappingKey* wrapping_key_of(const BodyPlace& place) {
  return place.protection != nullptr && place.protection->key ? &*place.protection->key : nullptr;
}

std::uint64_t stored_length(const BodyPlace& place, std::uint64_t size_bytes) {
  return wrapping_key_of(place) != nullptr ? encrypted_bytes(size_bytes) : size_bytes;
}

/// Listings show entity tags without a customer key, and an MD5 would let their readers confirm a guess of the body.
void hide_md5(const BodyPlace& place, StoredBody& stored) {
  const WrappingKey* const key = wrapping_key_of(place);
  if (key == nullptr || place.protection->encryption.mode != metadata::EncryptionMode::sse_c) return;
  stored.etag = customer_etag(key->secret, place.protection->encryption.customer_check, stored.etag);
}

/// Begins an extent under a new id. The ticket of an earlier attempt is abandoned.
Task<std::unique_ptr<volume::ExtentWriter>> begin_extent(const BodyPlace& place, std::uint64_t extent_bytes,
                                                         StoredBody& stored) {
  CO_TRY_LET(auto ticket, co_await place.ids.take());
  CO_TRY_LET(auto writer, place.volumes.write(ticket.extent(), extent_bytes, place.bucket));
  stored.ticket.emplace(std::move(ticket));
  WriteThrough cached = place.cached;
  cached.is_encrypted |= wrapping_key_of(place) != nullptr;
  co_return write_through(cached, extent_bytes, std::move(writer));
}

/// A body that is still in memory moves to another set when its drives fail.
Task<volume::WrittenExtent> finish_extent(const BodyPlace& place, std::unique_ptr<volume::ExtentWriter> writer,
                                          StoredBody& stored) {
  constexpr int kAttemptsMax = 3;
  for (Retry retry(kAttemptsMax);;) {
    Result<volume::WrittenExtent> written = co_await writer->finish();
    if (written || !retry.again()) co_return written;
    const Buffer body = writer->take_body();
    if (body.empty()) co_return written;
    CO_TRY_LET(writer, co_await begin_extent(place, body.size(), stored));
    CO_TRY(co_await append_bytes(body.view(), *writer));
  }
}

/// Without `integrity` nothing is hashed or encrypted.
Task<StoredBody> write_body(const BodyPlace& place, const Integrity* integrity, BodySource& source) {
  const WrappingKey* const key = wrapping_key_of(place);
  FIRN_ASSERT(key == nullptr || integrity != nullptr);
  const std::uint64_t extent_bytes = stored_length(place, source.length_bytes());
  StoredBody stored;
  std::optional<Digests> digests;
  if (integrity != nullptr)
    digests.emplace(*integrity, source, place.opaque_etags && extent_bytes > place.inline_bytes_max);
  if (extent_bytes <= place.inline_bytes_max) {
    std::string& bytes = stored.ref.inline_bytes;
    bytes.resize(static_cast<std::size_t>(source.length_bytes()));
    CO_TRY(co_await fill_inline(source, bytes));
    stored.size_bytes = bytes.size();
    if (!digests) co_return stored;
    digests->update(as_bytes(bytes));
    CO_TRY(conclude(*integrity, source, *digests, stored));
    if (key != nullptr) bytes = encrypt_body(bytes, *key, stored.cipher);
    hide_md5(place, stored);
    co_return stored;
  }
  CO_TRY_LET(auto writer, co_await begin_extent(place, extent_bytes, stored));
  Digests* const hashing = digests ? &*digests : nullptr;
  std::optional<BodyEncryptor> encryptor;
  BodyEncryptor* const encrypting = key != nullptr ? &encryptor.emplace() : nullptr;
  CO_TRY_LET(stored.size_bytes, co_await fill_extent(source, hashing, encrypting, *writer));
  // Verify before the final sync: a bad body need not be made durable.
  if (digests) CO_TRY(conclude(*integrity, source, *digests, stored));
  if (encrypting != nullptr) stored.cipher.push_back(encrypting->finish(*key));
  if (digests && digests->has_md5()) hide_md5(place, stored);
  const std::uint64_t used_bytes = stored_length(place, stored.size_bytes);
  if (used_bytes < extent_bytes) CO_TRY(co_await append_zeros(extent_bytes - used_bytes, *writer));
  CO_TRY_LET(const volume::WrittenExtent written, co_await finish_extent(place, std::move(writer), stored));
  stored.ref.extents.push_back({.extent = written.id,
                                .set = written.set,
                                .epoch = written.epoch,
                                .extent_bytes = written.length_bytes,
                                .missing = written.missing});
  stored.ref.slices.push_back({.extent = written.id,
                               .set = written.set,
                               .extent_bytes = written.length_bytes,
                               .offset = 0,
                               .length = used_bytes});
  co_return stored;
}

}  // namespace

Task<StoredBody> store_body(const BodyPlace& place, const Integrity& integrity, BodySource& source) {
  return write_body(place, &integrity, source);
}

Task<StoredBody> store_unhashed_body(const BodyPlace& place, BodySource& source) {
  return write_body(place, nullptr, source);
}

}  // namespace firn::objects
