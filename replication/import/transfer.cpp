#include "firn/import/transfer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "digests.h"
#include "firn/base/ascii.h"
#include "firn/base/buffer.h"
#include "firn/base/digest.h"
#include "firn/base/invariant.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/import/encryption.h"
#include "firn/metadata/checksum.h"
#include "firn/metadata/wire.h"
#include "firn/objects/encryption.h"
#include "firn/objects/names.h"

namespace firn::importing {
namespace {

using metadata::ChecksumAlgorithm;
using metadata::ChecksumType;
using metadata::Encryption;
using metadata::Part;
using outbound::Download;
using outbound::kSourceVersionName;
using Fields = Source::Fields;

/// An interruption loses at most one piece, or one part of a multipart object.
constexpr std::uint64_t kPieceBytes = 16 << 20;
constexpr std::uint64_t kObjectBytesMax = 5ULL << 40;
/// Keeps the traffic even under a bandwidth limit.
constexpr std::size_t kThrottledReadBytes = 64 << 10;
/// Part numbers may have gaps. The first part is looked for among so many.
constexpr std::uint32_t kFirstPartMax = 16;
/// The user metadata that marks an upload of the import. Its value identifies the source's version.
constexpr std::string_view kUploadMark = "firn-import";

/// The body of one response. The store rejects it if it does not have `length_bytes`.
class ResponseBody final : public objects::BodySource {
 public:
  /// `download` is null for an empty body.
  ResponseBody(Worker& worker, std::unique_ptr<Download> download, std::uint64_t length_bytes, Digests& digests)
      : worker_(worker), download_(std::move(download)), length_bytes_(length_bytes), digests_(digests) {}

  std::uint64_t length_bytes() const override { return length_bytes_; }

  Task<std::size_t> read(MutableBytes into) override {
    if (!download_) co_return std::size_t{0};
    if (worker_.session.options.bytes_per_second != 0) into = into.first(std::min(into.size(), kThrottledReadBytes));
    CO_TRY_LET(const std::size_t count, co_await download_->read(into));
    digests_.update(into.first(count));
    worker_.destination.report->copied_bytes += count;
    CO_TRY(co_await worker_.session.throttle(count));
    co_return count;
  }

 private:
  Worker& worker_;
  std::unique_ptr<Download> download_;
  std::uint64_t length_bytes_;
  Digests& digests_;
};

const std::string* mark_of(const metadata::Upload& upload) {
  const metadata::NameValues& values = upload.attributes.user_metadata;
  return values.size() == 1 && values.front().first == kUploadMark ? &values.front().second : nullptr;
}

Error wrong_range() { return client_error(Errc::invalid_part, "the source does not serve the requested range"); }

/// The copy of one version that has bytes.
class Transfer {
 public:
  Transfer(Worker& worker, metadata::ImportVersion& command)
      : worker_(worker),
        store_(worker.session.store),
        command_(command),
        key_(command.key),
        source_key_(worker.source_key.empty() ? command.key : worker.source_key),
        version_(command.source),
        etag_parts_(parts_of_etag(version_.etag)) {}

  /// Stores the bytes, and completes the command.
  Task<> prepare() {
    if (version_.size_bytes > kObjectBytesMax) co_return client_error(Errc::invalid_request, "it is larger than 5 TiB");
    Session& session = worker_.session;
    const Budget::Share share =
        co_await session.window.acquire(transfer_cost(version_.size_bytes, session.options.bytes_per_second));
    if (version_.size_bytes <= kPieceBytes && etag_parts_.value_or(0) <= 1) {
      CO_TRY(co_await fetch_whole());
    } else {
      CO_TRY(co_await fetch_pieces());
    }
    Result<> verified = verify();
    if (verified && !verified_) verified = co_await compare_with_second_read();
    if (verified.code() == Errc::bad_digest && command_.upload) {
      CO_TRY(co_await store_.abort_upload(command_.bucket, key_, *command_.upload));
    }
    CO_TRY(verified);
    command_.attributes = headers_.attributes;
    command_.attributes.encryption = upload_.attributes.encryption;
    CO_TRY(FIRN_INVARIANT(!encryption_.is_on() || command_.attributes.encryption.is_on()));
    if (worker_.original != nullptr) {
      take_original(*worker_.original);
    } else if (headers_.has_tags) {
      CO_TRY_LET(command_.attributes.tags, co_await worker_.source.tags(source_key_, version_));
    }
    co_return Unit{};
  }

  void committed() {
    if (staged_.committed) staged_.committed();
    BucketReport& report = *worker_.destination.report;
    if (!verified_) ++report.unverified;
    const Encryption &theirs = wanted_encryption(), &ours = command_.attributes.encryption;
    if (theirs.is_on() && !ours.is_on()) ++report.decrypted;
    if (ours.is_on() && !theirs.kms_key.empty() && encryption_.kms_key.empty()) ++report.rekeyed;
    if (!etag_parts_ && worker_.original == nullptr) ++report.new_etags;
  }

 private:
  Result<> take_headers(const outbound::Response& response) {
    TRY_LET(headers_, parse_object_headers(response));
    if (worker_.original != nullptr) headers_.checksum = worker_.original->checksum;
    return {};
  }

  void take_original(const Original& original) {
    metadata::Attributes& attributes = command_.attributes;
    std::erase_if(attributes.user_metadata, [](const auto& each) { return each.first == kSourceVersionName; });
    attributes.storage_class = original.storage_class;
    attributes.tags = original.tags;
    attributes.retention = worker_.destination.object_lock ? original.retention : metadata::Retention();
    attributes.legal_hold = worker_.destination.object_lock ? original.legal_hold : metadata::LegalHold::unset;
    // An ETag must count the version's parts.
    const auto parts = parts_of_etag(original.etag);
    if (parts == 0U) command_.parts.clear();
    if (parts == 0U || parts == command_.parts.size()) command_.etag = original.etag;
  }

  const Encryption& wanted_encryption() const {
    return worker_.original != nullptr ? worker_.original->encryption : headers_.attributes.encryption;
  }

  /// Uses the source's encryption, or else the default of the Firn bucket.
  Task<> choose_encryption() {
    const Encryption& theirs = wanted_encryption();
    if (theirs.is_on() && theirs != worker_.last_encryption.first) {
      CO_TRY_LET(Encryption closest, co_await closest_encryption(store_, command_.bucket, theirs));
      worker_.last_encryption = {theirs, std::move(closest)};
    }
    if (theirs.is_on()) encryption_ = worker_.last_encryption.second;
    if (encryption_.is_on()) co_return Unit{};
    CO_TRY_LET(encryption_, co_await objects::default_encryption(store_, command_.bucket));
    co_return Unit{};
  }

  void append(const Part& piece) {
    command_.body.slices.insert(command_.body.slices.end(), piece.slices.begin(), piece.slices.end());
    command_.cipher.insert(command_.cipher.end(), piece.cipher.begin(), piece.cipher.end());
  }

  Task<> fetch_whole() {
    const Fields none;
    CO_TRY_LET(auto download, co_await worker_.source.get(source_key_, version_, none, none));
    CO_TRY(take_headers(download->head()));
    CO_TRY(co_await choose_encryption());
    digests_.emplace(true, headers_.checksum.algorithm);
    ResponseBody body(worker_, std::move(download), version_.size_bytes, *digests_);
    if (encryption_.is_on()) {
      // Staged bodies are never encrypted, but parts are.
      CO_TRY(co_await open_upload());
      objects::PartRequest request{.bucket = command_.bucket, .key = key_, .upload = upload_, .number = 1};
      CO_TRY_LET(const Part piece, co_await store_.put_part(std::move(request), body));
      append(piece);
      co_return Unit{};
    }
    CO_TRY_LET(staged_, co_await store_.stage(command_.bucket, body));
    command_.body = std::move(staged_.ref);
    co_return Unit{};
  }

  Task<> fetch_pieces() {
    const Fields none;
    CO_TRY_LET(const outbound::Response head, co_await worker_.source.head(source_key_, version_, none));
    CO_TRY(take_headers(head));
    CO_TRY(co_await choose_encryption());
    // Not every store counts the tags in the response to a HEAD.
    headers_.has_tags = true;
    CO_TRY_LET(by_parts_, co_await serves_parts());
    Result<> fetched = co_await fetch_into_upload();
    if (by_parts_ && fetched.code() == Errc::invalid_part) {
      // MinIO serves the wrong parts of an upload that skipped part numbers.
      CO_TRY(co_await store_.abort_upload(command_.bucket, key_, upload_.id));
      by_parts_ = false;
      fetched = co_await fetch_into_upload();
    }
    CO_TRY(fetched);
    for (const Part& piece : pieces_) append(piece);
    co_return Unit{};
  }

  /// Errc::invalid_part if the pieces that the store serves do not add up to the object.
  Task<> fetch_into_upload() {
    const bool one_part = etag_parts_.value_or(0) <= 1;
    digests_.emplace(one_part, one_part || !is_composite() ? headers_.checksum.algorithm : ChecksumAlgorithm::none);
    pieces_.clear();
    offset_ = 0;
    CO_TRY(co_await open_upload());
    CO_TRY(co_await resume());
    std::uint32_t number = pieces_.empty() ? 1 : pieces_.back().number + 1;
    for (; offset_ < version_.size_bytes || (by_parts_ && pieces_.size() < *etag_parts_); ++number) {
      if (number > objects::kPartNumberMax) co_return wrong_range();
      CO_TRY(co_await fetch_piece(number));
    }
    co_return Unit{};
  }

  /// The upload may have skipped a part's number, or the object may have been replaced by one with fewer parts.
  Task<> expect_unchanged() {
    const Fields none;
    CO_TRY(co_await worker_.source.head(source_key_, version_, none));
    co_return Unit{};
  }

  bool is_composite() const { return headers_.checksum.type == ChecksumType::composite; }

  /// The ETag of an encrypted object need not be a digest of its bytes.
  bool trusts_etag() const {
    return !headers_.attributes.encryption.is_on() && !worker_.session.options.accept_etag_mismatch;
  }

  /// Whether the store serves the parts that the ETag counts by their numbers.
  Task<bool> serves_parts() {
    if (etag_parts_.value_or(0) <= 1) co_return false;
    for (std::uint32_t number = 1; number <= kFirstPartMax; ++number) {
      Fields query;
      query.emplace_back("partNumber", std::to_string(number));
      const auto head = co_await worker_.source.head(source_key_, version_, std::move(query));
      if (head.code() == Errc::invalid_range) continue;
      if (head.code() == Errc::not_implemented || head.code() == Errc::unreadable_source) break;
      if (!head) co_return head.error();
      co_return parse_number(head->header("x-amz-mp-parts-count")) ==
          etag_parts_&& parse_number(head->header("content-length")) <= objects::kPutBytesMax;
    }
    co_return false;
  }

  Task<> open_upload() {
    const std::string mark =
        to_hex(sha256(as_bytes(fmt::format("{} {} {} {}", by_parts_, metadata::wire::encode(encryption_),
                                           to_hex(headers_.checksum.value), metadata::wire::encode(version_)))));
    const metadata::UploadQuery query{.bucket = command_.bucket, .prefix = key_};
    CO_TRY_LET(const metadata::UploadPage page, co_await store_.list_uploads(query));
    const auto found = std::ranges::find_if(page.uploads, [&](const metadata::Upload& each) {
      return each.key == key_ && mark_of(each) != nullptr && *mark_of(each) == mark;
    });
    if (found != page.uploads.end()) {
      upload_ = *found;
    } else {
      metadata::Upload wanted{.key = key_, .attributes = {.encryption = encryption_}};
      wanted.attributes.user_metadata.emplace_back(kUploadMark, mark);
      CO_TRY_LET(upload_, co_await store_.create_upload(command_.bucket, std::move(wanted)));
    }
    command_.upload = upload_.id;
    co_return Unit{};
  }

  /// Takes over the pieces of earlier attempts, and reads them back for the digests or for a second read.
  Task<> resume() {
    for (std::uint32_t marker = 0;;) {
      CO_TRY_LET(auto page,
                 co_await store_.list_parts(command_.bucket, key_, upload_.id, marker, metadata::kPageRowsMax));
      for (Part& piece : page.parts) {
        // Only a record can be read with its inline bytes. Such a piece is small, and is fetched again.
        if (piece.size_bytes <= metadata::kInlineBytesMax) co_return Unit{};
        if (digests_->needs_bytes || !by_parts_ || !trusts_etag()) CO_TRY(co_await read_back(piece));
        offset_ += piece.size_bytes;
        pieces_.push_back(std::move(piece));
      }
      if (!page.truncated) co_return Unit{};
      marker = page.next_part_number_marker;
    }
  }

  Task<> read_back(const Part& piece) {
    const metadata::FoundObject found{.object = {.size_bytes = piece.size_bytes,
                                                 .attributes = upload_.attributes,
                                                 .slices = piece.slices,
                                                 .cipher = piece.cipher}};
    CO_TRY_LET(const auto reader, store_.read(found, {0, piece.size_bytes}));
    CO_TRY(co_await reader->prepare());
    while (true) {
      CO_TRY_LET(const ByteView bytes, co_await reader->next());
      if (bytes.empty()) co_return worker_.session.running();
      digests_->update(bytes);
    }
  }

  Task<> fetch_piece(std::uint32_t number) {
    const std::uint64_t size = version_.size_bytes, rest = size - offset_;
    std::uint64_t length = std::min(rest, std::max(kPieceBytes, size / objects::kPartNumberMax + 1));
    std::unique_ptr<Download> download;
    if (rest > 0) {
      Fields query, headers;
      if (by_parts_) query.emplace_back("partNumber", std::to_string(number));
      if (!by_parts_) headers.emplace_back("range", fmt::format("bytes={}-{}", offset_, offset_ + length - 1));
      auto opened = co_await worker_.source.get(source_key_, version_, std::move(query), std::move(headers));
      if (by_parts_ && opened.code() == Errc::invalid_range) co_return co_await expect_unchanged();
      CO_TRY_LET(download, std::move(opened));
      if (by_parts_) length = parse_number(download->head().header("content-length")).value_or(0);
      const std::string expected = fmt::format("bytes {}-{}/{}", offset_, offset_ + length - 1, size);
      if (length == 0 || length > std::min(rest, objects::kPutBytesMax) ||
          (length != size && download->head().header("content-range") != expected)) {
        co_return wrong_range();
      }
    }
    ResponseBody body(worker_, std::move(download), length, *digests_);
    objects::PartRequest request{.bucket = command_.bucket, .key = key_, .upload = upload_, .number = number};
    request.integrity.kept = by_parts_ && is_composite() ? headers_.checksum.algorithm : ChecksumAlgorithm::none;
    CO_TRY_LET(Part piece, co_await store_.put_part(std::move(request), body));
    pieces_.push_back(std::move(piece));
    offset_ += length;
    ++worker_.commits;
    co_return Unit{};
  }

  /// One matching digest proves the transfer. Sets the command's ETag, checksum and parts.
  Result<> verify() {
    const std::string md5_digits = to_hex(digests_->md5.finish());
    const metadata::Checksum& stated = headers_.checksum;
    std::string checksum = digests_->checksum.finish();
    crc_ = digests_->crc.finish();
    std::vector<Part> parts;
    if (by_parts_) parts = std::move(pieces_);
    if (etag_parts_ == 1U) {
      parts.push_back(
          {.number = 1, .size_bytes = version_.size_bytes, .etag = md5_digits, .checksum = {.value = checksum}});
    }
    if (is_composite()) checksum = parts.empty() ? "" : checksum_of_parts(parts, stated.algorithm);
    const bool checksum_matches = !checksum.empty() && checksum == stated.value;

    command_.etag = etag_parts_ ? lower_case(version_.etag) : md5_digits;
    std::string etag;
    if (etag_parts_ == 0U) etag = md5_digits;
    if (!parts.empty()) etag = etag_of_parts(parts);
    verified_ = checksum_matches || (etag == command_.etag && worker_.original == nullptr);
    const bool etag_must_match = !etag.empty() && trusts_etag();
    if (!verified_ && !checksum.empty()) {
      return client_error(Errc::bad_digest, "the received bytes do not match the source's checksum");
    }
    if (!verified_ && etag_must_match) {
      return client_error(Errc::bad_digest, "the received bytes do not match the source's ETag");
    }
    if (checksum_matches) command_.checksum = stated;
    // Recoveries identify bytes by size, ETag and checksum, and an ETag that is no digest may be another object's too.
    if (!verified_ && digests_->needs_bytes && !encryption_.is_on()) {
      command_.checksum = {.algorithm = ChecksumAlgorithm::crc64nvme, .value = crc_};
    }
    for (const Part& part : parts) {
      command_.parts.push_back(
          {part.number, part.size_bytes, checksum_matches && is_composite() ? part.checksum.value : ""});
    }
    return {};
  }

  /// Without a matching digest, only another read can tell damage in transit from an ETag that is no digest.
  Task<> compare_with_second_read() {
    metadata::RunningChecksum crc(ChecksumAlgorithm::crc64nvme);
    for (std::uint64_t offset = 0; offset < version_.size_bytes;) {
      const std::uint64_t start = offset;
      const Result<> read = co_await read_from(offset, crc);
      // An interrupted read continues as long as it advances.
      if (!read && (read.code() != Errc::io_error || offset == start)) co_return read;
      if (offset == start) break;
    }
    if (crc.finish() == crc_) co_return Unit{};
    co_return client_error(Errc::bad_digest, "two reads from the source returned different bytes");
  }

  /// Adds the rest of the version to `crc`, and advances `offset`.
  Task<> read_from(std::uint64_t& offset, metadata::RunningChecksum& crc) {
    Fields query, headers;
    if (offset > 0) headers.emplace_back("range", fmt::format("bytes={}-{}", offset, version_.size_bytes - 1));
    CO_TRY_LET(const auto download,
               co_await worker_.source.get(source_key_, version_, std::move(query), std::move(headers)));
    if (offset > 0 && download->head().status != 206) co_return wrong_range();
    Buffer buffer(kThrottledReadBytes);
    while (offset <= version_.size_bytes) {
      CO_TRY_LET(const std::size_t count, co_await download->read(buffer.span()));
      if (count == 0) break;
      crc.update(buffer.view().first(count));
      offset += count;
      CO_TRY(co_await worker_.session.throttle(count));
    }
    co_return Unit{};
  }

  Worker& worker_;
  objects::Store& store_;
  metadata::ImportVersion& command_;
  const std::string& key_;
  const std::string& source_key_;
  const SourceVersion& version_;
  const std::optional<std::uint32_t> etag_parts_;
  ObjectHeaders headers_;
  Encryption encryption_;  ///< At Firn.
  std::optional<Digests> digests_;
  objects::StagedBody staged_;
  metadata::Upload upload_;
  std::vector<Part> pieces_;
  std::uint64_t offset_ = 0;
  bool by_parts_ = false;  ///< The pieces are the source's parts, and not ranges.
  bool verified_ = false;
  std::string crc_;  ///< The CRC of the received bytes.
};

}  // namespace

Task<metadata::NewestVersion> copy_version(Worker& worker, const std::string& key, const SourceVersion& version,
                                           metadata::NewestVersion newest, BeforeCommit before_commit) {
  const Destination& destination = worker.destination;
  metadata::ImportVersion command{
      .bucket = destination.bucket, .fence = destination.fence, .key = key, .newest = newest, .source = version};
  Transfer transfer(worker, command);
  if (!version.delete_marker) CO_TRY(co_await transfer.prepare());
  if (worker.original != nullptr) {
    command.source.modified_ms = worker.original->modified_ms;
    command.is_restore = true;
  }
  if (before_commit) {
    CO_TRY_LET(command.newest, co_await before_commit());
  }
  CO_TRY_LET(newest, co_await worker.session.store.metadata().execute(command));
  if (!version.delete_marker) transfer.committed();
  ++destination.report->copied;
  ++worker.commits;
  co_return newest;
}

Task<metadata::Attributes> read_tags_and_lock(Worker& worker, const std::string& key, const SourceVersion& version) {
  const auto start = std::chrono::steady_clock::now();
  metadata::Attributes attributes;
  if (worker.destination.object_lock) {
    const Fields none;
    CO_TRY_LET(const outbound::Response head, co_await worker.source.head(key, version, none));
    CO_TRY_LET(const ObjectHeaders headers, parse_object_headers(head));
    attributes.retention = headers.attributes.retention;
    attributes.legal_hold = headers.attributes.legal_hold;
  }
  CO_TRY_LET(attributes.tags, co_await worker.source.tags(key, version));
  worker.destination.report->timing.note_refresh(std::chrono::steady_clock::now() - start);
  co_return attributes;
}

Task<> abort_unfinished_copies(objects::Store& store, BucketId bucket) {
  for (metadata::UploadQuery query{.bucket = bucket};;) {
    CO_TRY_LET(const metadata::UploadPage page, co_await store.list_uploads(query));
    for (const metadata::Upload& upload : page.uploads) {
      if (mark_of(upload) == nullptr) continue;
      const Result<> aborted = co_await store.abort_upload(bucket, upload.key, upload.id);
      if (aborted.code() != Errc::no_such_upload) CO_TRY(aborted);
    }
    if (!page.truncated) co_return Unit{};
    query.key_marker = page.next_key_marker;
    query.upload_id_marker = page.next_upload_id_marker;
  }
}

}  // namespace firn::importing
