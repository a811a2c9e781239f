#include "firn/push/upload.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "firn/base/byte_copy.h"
#include "firn/base/digest.h"
#include "firn/base/invariant.h"
#include "firn/base/retry.h"
#include "firn/base/transfer_window.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/checksum.h"

namespace firn::push {
namespace {

using metadata::FoundObject;
using outbound::Response;
using Pieces = std::span<const ByteView>;

constexpr std::uint64_t kWindowBytes = 2 << 20;
/// Hashing this much takes 0.1 ms. More is hashed off the io thread.
constexpr std::size_t kInlineHashBytesMax = 64 << 10;
constexpr std::uint64_t kSinglePutBytesMax = 128 << 20;
constexpr std::uint64_t kPartBytes = 32 << 20;
// S3's limits.
constexpr std::uint64_t kPartBytesMin = 5 << 20, kPartBytesMax = 5ULL << 30, kPartsMax = 10'000;
constexpr int kPartAttemptsMax = 3;
constexpr Backoff kPartBackoff{std::chrono::milliseconds(500), std::chrono::milliseconds(4'000)};

std::string without_quotes(std::string etag) {
  std::erase(etag, '"');
  return etag;
}

/// Reads a range in windows. No local reader stays open while the target is slow, because readers share a memory
/// budget with the clients' requests.
class RangeBody final : public outbound::BodyProducer {
 public:
  RangeBody(const Link& link, const FoundObject& found, ByteRange range)
      : link_(link), found_(found), range_(range), window_(std::min(range.length, kWindowBytes)) {}

  Task<Pieces> next() override {
    if (unsent_.empty()) {
      CO_TRY_LET(unsent_, co_await next_window());
    }
    piece_ = unsent_.first(std::min(unsent_.size(), link_.destination.piece_bytes_max()));
    unsent_ = unsent_.subspan(piece_.size());
    if (piece_.empty()) co_return Pieces();
    CO_TRY(co_await link_.destination.pace(piece_.size()));
    if (link_.stopping()) co_return Errc::cancelled;
    link_.sent_bytes.add(piece_.size());
    co_return Pieces(&piece_, 1);
  }

  /// Reads the whole range, in place of `next`.
  Task<std::string> compute(metadata::ChecksumAlgorithm algorithm) {
    metadata::RunningChecksum hasher(algorithm);
    while (read_bytes_ < range_.length) {
      CO_TRY_LET(const ByteView bytes, co_await next_window());
      std::function<Result<>()> hash = [&hasher, bytes] {
        hasher.update(bytes);
        return Result<>();
      };
      if (bytes.size() <= kInlineHashBytesMax) {
        CO_TRY(hash());
      } else {
        CO_TRY(co_await run_blocking<Unit>(link_.runtime, std::move(hash)));
      }
    }
    co_return hasher.finish();
  }

 private:
  Task<ByteView> next_window() {
    if (link_.stopping()) co_return Errc::cancelled;
    const std::size_t length = std::min(range_.length - read_bytes_, kWindowBytes);
    const bool remote = found_.object.is_remote();  // One request to a tier serves all windows.
    if (length > 0 && !reader_) {
      const ByteRange wanted = remote ? range_ : ByteRange{range_.offset + read_bytes_, length};
      CO_TRY_LET(reader_, link_.store.read(found_, wanted));
      CO_TRY(co_await reader_->prepare());
    }
    for (std::size_t filled = 0; filled < length;) {
      if (run_.empty()) {
        CO_TRY_LET(run_, co_await reader_->next());
      }
      if (run_.empty()) co_return error(Errc::corrupt, "the version has fewer bytes than its size");
      const std::size_t count = std::min(run_.size(), length - filled);
      copy_bytes(run_.first(count), window_.data() + filled);
      run_ = run_.subspan(count);
      filled += count;
    }
    if (!remote) reader_.reset();
    read_bytes_ += length;
    co_return window_.view().first(length);
  }

  const Link& link_;
  const FoundObject& found_;
  const ByteRange range_;
  Buffer window_;
  std::unique_ptr<objects::ObjectReader> reader_;
  std::uint64_t read_bytes_ = 0;
  ByteView run_, unsent_, piece_;
};

Task<std::string> md5_of(const Link& link, const FoundObject& found, ByteRange range) {
  RangeBody body(link, found, range);
  co_return co_await body.compute(metadata::ChecksumAlgorithm::md5);
}

Task<Response> put_range(const Link& link, const FoundObject& found, ByteRange range, Call call, std::string md5) {
  call.headers.emplace_back("content-md5", to_base64(md5));
  RangeBody body(link, found, range);
  co_return co_await link.destination.upload(std::move(call), range.length, body);
}

/// The ETag is usually the MD5, which saves a pass over the bytes. That of an imported or stitched object may not be.
Task<Response> put_whole(const Link& link, const FoundObject& found, Call call) {
  const ByteRange all{0, found.object.size_bytes};
  if (std::string etag; found.object.etag.size() == 32 && from_hex(found.object.etag, etag)) {
    const Result<Response> sent = co_await put_range(link, found, all, call, etag);
    if (sent || sent.error().detail.find("BadDigest") == std::string::npos) co_return sent;
  }
  CO_TRY_LET(const std::string md5, co_await md5_of(link, found, all));
  co_return co_await put_range(link, found, all, call, md5);
}

/// With the source's parts, the replica gets the same ETag.
bool can_keep_parts(const metadata::Object& version) {
  const auto& parts = version.parts;
  std::uint64_t total = 0;
  for (const metadata::PartInfo& part : parts) {
    if (part.size_bytes > kPartBytesMax || (part.size_bytes < kPartBytesMin && &part != &parts.back())) return false;
    total += part.size_bytes;
  }
  return parts.size() > 1 && total == version.size_bytes;
}

std::vector<ByteRange> parts_of(const metadata::Object& version) {
  std::vector<ByteRange> ranges;
  if (can_keep_parts(version)) {
    for (const auto& part : version.parts)
      ranges.push_back({ranges.empty() ? 0 : ranges.back().end(), part.size_bytes});
    return ranges;
  }
  const std::uint64_t size = version.size_bytes, step = std::max(kPartBytes, (size + kPartsMax - 1) / kPartsMax);
  for (std::uint64_t offset = 0; offset < size; offset += step)
    ranges.push_back({offset, std::min(step, size - offset)});
  return ranges;
}

class MultipartUpload {
 public:
  MultipartUpload(const Link& link, const FoundObject& found, const std::string& key)
      : link_(link), found_(found), key_(key), parts_(parts_of(found.object)), etags_(parts_.size()) {}

  Task<Replica> run(Fields headers) {
    co_await abort_earlier();
    Call create = call("POST", "uploads", "");
    create.headers = std::move(headers);
    CO_TRY_LET(const Response created, co_await link_.destination.send(std::move(create)));
    const auto ids = texts_at(created.body, {"InitiateMultipartUploadResult", "UploadId"});
    if (ids.empty() || ids.front().empty()) co_return link_.destination.s3().invalid_response("no upload id");
    id_ = ids.front();

    Budget streams(kPartsAtOnce);
    const std::function<Task<>(std::size_t)> send = [this](std::size_t i) { return send_part(i); };
    Result<> result = co_await run_in_window(streams, parts_.size(), 1, send);
    if (result) result = co_await complete();
    if (result) co_return replica_;
    co_await abort(id_);
    co_return result.error();
  }

 private:
  Call call(std::string method, std::string parameter, std::string value) const {
    return {std::move(method), key_, {{std::move(parameter), std::move(value)}}};
  }

  /// A failure is left to the next attempt's `abort_earlier`.
  boost::asio::awaitable<void> abort(std::string id) {
    Call request = call("DELETE", "uploadId", std::move(id));
    [[maybe_unused]] const auto aborted = co_await link_.destination.send(std::move(request));
  }

  /// Aborts the uploads of the key that a crash or an outage has left.
  boost::asio::awaitable<void> abort_earlier() {
    Call list = call("GET", "uploads", "");
    list.query.emplace_back("prefix", std::exchange(list.key, {}));
    const Result<Response> listed = co_await link_.destination.send(std::move(list));
    if (!listed) co_return;
    const auto keys = texts_at(listed->body, {"ListMultipartUploadsResult", "Upload", "Key"});
    const auto ids = texts_at(listed->body, {"ListMultipartUploadsResult", "Upload", "UploadId"});
    for (std::size_t i = 0; i < std::min(keys.size(), ids.size()); ++i) {
      if (keys[i] == key_ && !ids[i].empty()) co_await abort(ids[i]);
    }
  }

  Task<> send_part(std::size_t index) {
    CO_TRY_LET(const std::string md5, co_await md5_of(link_, found_, parts_[index]));
    Call put = call("PUT", "uploadId", id_);
    put.query.emplace_back("partNumber", std::to_string(index + 1));
    for (Retry retry(kPartAttemptsMax, kPartBackoff);;) {
      const Result<Response> sent = co_await put_range(link_, found_, parts_[index], put, md5);
      if (sent) {
        etags_[index] = sent->header("etag");
        co_return Unit{};
      }
      if (!retry.again_on(sent, Errc::io_error, Errc::request_timeout)) co_return sent.error();
      CO_TRY(co_await retry.pause());
    }
  }

  Task<> complete() {
    if (link_.stopping()) co_return Errc::cancelled;
    // The target would accept a truncated object.
    CO_TRY(FIRN_INVARIANT(!parts_.empty() && parts_.back().end() == found_.object.size_bytes));
    Call request = call("POST", "uploadId", id_);
    request.body = "<CompleteMultipartUpload>";
    for (std::size_t i = 0; i < etags_.size(); ++i) {
      request.body +=
          fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", i + 1, xml_text(etags_[i]));
    }
    request.body += "</CompleteMultipartUpload>";
    CO_TRY_LET(const Response response, co_await link_.destination.send(std::move(request)));
    // S3 can report a failure after the status 200.
    replica_ = replica_of(response);
    for (const std::string& etag : texts_at(response.body, {"CompleteMultipartUploadResult", "ETag"})) {
      replica_.etag = without_quotes(etag);
    }
    if (!texts_at(response.body, {"CompleteMultipartUploadResult"}).empty()) co_return Unit{};
    co_return client_error(Errc::io_error, link_.destination.s3().rejection(response).message);
  }

  const Link& link_;
  const FoundObject& found_;
  const std::string& key_;
  const std::vector<ByteRange> parts_;
  std::vector<std::string> etags_;
  std::string id_;
  Replica replica_;
};

}  // namespace

bool is_sent_in_parts(const metadata::Object& version) {
  return version.size_bytes > kSinglePutBytesMax || can_keep_parts(version);
}

Replica replica_of(const Response& response) {
  return {std::string(response.header("x-amz-version-id")), without_quotes(std::string(response.header("etag")))};
}

Task<metadata::Checksum> whole_checksum(const Link& link, const metadata::Object& version) {
  if (!version.checksum.value.empty() && version.checksum.type == metadata::ChecksumType::full_object) {
    co_return version.checksum;
  }
  const metadata::FindHeldBytes query{link.bucket, version};
  CO_TRY_LET(const FoundObject found, co_await link.store.metadata().read(query));
  RangeBody body(link, found, {0, version.size_bytes});
  metadata::Checksum checksum{.algorithm = metadata::ChecksumAlgorithm::crc64nvme};
  CO_TRY_LET(checksum.value, co_await body.compute(checksum.algorithm));
  co_return checksum;
}

Task<Replica> upload_version(const Link& link, const std::string& key, const metadata::Object& version,
                             Fields headers) {
  const metadata::FindHeldBytes query{link.bucket, version};
  CO_TRY_LET(const FoundObject found, co_await link.store.metadata().read(query));
  if (is_sent_in_parts(version)) {
    MultipartUpload upload(link, found, key);
    co_return co_await upload.run(std::move(headers));
  }
  Call put{.method = "PUT", .key = key, .headers = std::move(headers)};
  CO_TRY_LET(const Response response, co_await put_whole(link, found, std::move(put)));
  co_return replica_of(response);
}

}  // namespace firn::push
