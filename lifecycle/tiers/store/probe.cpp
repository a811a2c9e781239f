#include "probe.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/random_bytes.h"
#include "format.h"
#include "object_upload.h"
#include "range_stream.h"
#include "remote_versions.h"

namespace firn::tiers {
namespace {

using Reader = std::unique_ptr<objects::ObjectReader>;

constexpr std::size_t kPayloadBytes = kFrameBytes + 1000;

class TextReader final : public objects::ObjectReader {
 public:
  explicit TextReader(std::string_view text) : length_(text.size()), rest_(as_bytes(text)) {}
  std::uint64_t length_bytes() const override { return length_; }
  Task<> prepare() override { co_return Unit{}; }
  Task<ByteView> next() override { co_return std::exchange(rest_, ByteView{}); }

 private:
  const std::size_t length_;
  ByteView rest_;
};

Task<Reader> open_text(std::string_view text) { co_return Reader(std::make_unique<TextReader>(text)); }

Error rejected(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

/// Names the step that failed.
template <class T>
Result<T> step(std::string_view action, Result<T> result) {
  if (result || result.code() == Errc::cancelled) return result;
  if (result.code() == Errc::invalid_object_state) {
    return rejected("The bucket stores objects in an archive class, and a tier must be readable at once.");
  }
  return rejected(fmt::format("Cannot {}: {}", action, result.error().detail));
}

class Probe {
 public:
  Probe(Session& session, metadata::Client& metadata)
      : session_(session),
        metadata_(metadata),
        payload_(random_text("0123456789abcdef", kPayloadBytes)),
        upload_{
            .object = random_uuid(), .payload_bytes = kPayloadBytes, .open = [this] { return open_text(payload_); }},
        key_(session.root() + "probe-" + to_string(upload_.object)),
        object_(session, upload_, key_) {}

  Task<UploadChecksum> run(std::optional<UploadChecksum> required) {
    // First, so that wrong credentials leave nothing behind.
    CO_TRY(co_await is_listed());
    const Result<UploadChecksum> checksum = co_await write_and_read(required);
    const Result<> removed = co_await remove_all_versions(session_.writes(), key_);
    if (!checksum) co_return checksum;
    CO_TRY(step("delete the probe object " + key_, removed));
    CO_TRY_LET(const bool listed, co_await is_listed());
    if (listed) co_return rejected(fmt::format("The store still lists the probe object {} after its deletion.", key_));
    co_return checksum;
  }

 private:
  Task<UploadChecksum> write_and_read(std::optional<UploadChecksum> required) {
    UploadChecksum checksum = required.value_or(UploadChecksum::crc32c);
    Result<> written = co_await write(checksum);
    if (!written && !required) {
      checksum = UploadChecksum::md5;
      written = co_await write(checksum);
    }
    CO_TRY(written);
    CO_TRY(co_await reject_own_bucket());
    CO_TRY(step("read the probe object", co_await read()));
    CO_TRY_LET(const bool listed, co_await is_listed());
    if (!listed) co_return rejected("The store does not list an object that it has just stored.");
    co_return checksum;
  }

  /// The store must reject a wrong checksum, and accept the same request with the right one.
  Task<> write(UploadChecksum checksum) {
    const Result<> falsified = co_await object_.put(checksum, true);
    if (falsified) {
      const char* name = checksum == UploadChecksum::md5 ? "Content-MD5" : "CRC32C";
      co_return rejected(fmt::format("The store accepts an upload with a wrong {}.", name));
    }
    if (falsified.code() != Errc::invalid_request) co_return step("write a probe object", falsified);
    co_return step("write a probe object", co_await object_.put(checksum));
  }

  Task<> read() {
    CO_TRY(co_await object_.read_back());
    RangeStream stream(session_.reads(), key_, {0, framed_bytes(kPayloadBytes)});
    CO_TRY_LET(std::string stored, co_await stream.read_rest());
    CO_TRY_LET(const ByteView payload, decode_frames(upload_.object, 0, std::as_writable_bytes(std::span(stored))));
    CO_TRY_LET(const std::uint64_t size, co_await session_.reads().head(key_));
    if (as_text(payload) != payload_ || size != object_.stored_bytes())
      co_return error(Errc::corrupt, "it has changed");
    co_return Unit{};
  }

  Task<bool> is_listed() {
    const std::string start;
    CO_TRY_LET(const auto page, step("list the bucket", co_await list_remote(session_.reads(), key_, start)));
    co_return std::ranges::any_of(page.entries, [this](const auto& entry) { return entry.key == key_; });
  }

  /// Looks for the probe object in the local metadata. That works through any name, proxy or load balancer.
  Task<> reject_own_bucket() {
    const auto bucket = co_await metadata_.find_bucket(session_.tier().record.settings.bucket);
    if (bucket.code() == Errc::no_such_bucket || bucket.code() == Errc::invalid_bucket_name) co_return Unit{};
    if (!bucket) co_return bucket.error();
    const auto found = co_await metadata_.find_object(bucket->id, key_, false);
    if (found) co_return rejected("The URL points at this installation. A tier must be another store.");
    if (found.code() != Errc::no_such_key) co_return found.error();
    co_return Unit{};
  }

  Session& session_;
  metadata::Client& metadata_;
  const std::string payload_;
  const TierUpload upload_;
  const std::string key_;
  ObjectUpload object_;
};

}  // namespace

Task<UploadChecksum> probe(Session& session, metadata::Client& metadata, std::optional<UploadChecksum> required) {
  Probe one(session, metadata);
  co_return co_await one.run(required);
}

Task<> put_text(Session& session, std::string key, Uuid object, std::string_view text) {
  const TierUpload upload{.object = object, .payload_bytes = text.size(), .open = [text] { return open_text(text); }};
  ObjectUpload stored(session, upload, key);
  co_return co_await stored.put(session.tier().record.checksum);
}

}  // namespace firn::tiers
