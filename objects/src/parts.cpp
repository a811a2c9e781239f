#include "firn/base/retry.h"
#include "firn/objects/store.h"
#include "src/body_writer.h"
#include "src/copied_body.h"
#include "src/protection.h"
#include "src/slices.h"
#include "src/source.h"

namespace firn::objects {

namespace {

constexpr std::size_t kMd5HexDigits = 32;
/// The least that S3 lets a part have, except the last.
constexpr std::uint64_t kSmallRangeBytes = 5ULL << 20;

/// Whether a small range would keep more than twice its own bytes: a reference keeps whole extents on the drives, also
/// after the source is deleted.
bool keeps_too_much(const std::vector<metadata::Slice>& slices, std::uint64_t range_bytes) {
  if (range_bytes >= kSmallRangeBytes) return false;
  std::uint64_t kept_bytes = 0;
  for (const metadata::Slice& slice : slices) kept_bytes += slice.extent_bytes;
  return range_bytes < kept_bytes / 2;
}

/// The checksum of a part copied from a range of `source`. Reuses the source's if it applies, and reads the data if the
/// client requested an algorithm. Omitted if the algorithm is only Firn's default, so that the copy stays by reference.
Task<metadata::Checksum> checksum_of_part(Store& store, const PartCopyRequest& request, const metadata::Object& source,
                                          ByteRange range) {
  const ChecksumAlgorithm algorithm = request.upload.checksum_algorithm;
  const bool whole = range.length == source.size_bytes;
  if (algorithm == ChecksumAlgorithm::none) co_return metadata::Checksum{};
  if (whole && source.checksum.algorithm == algorithm && source.checksum.type == metadata::ChecksumType::full_object) {
    co_return source.checksum;
  }
  if (!request.upload.checksum_asked) co_return metadata::Checksum{};
  co_return co_await checksum_of_range(store, request.source, source, range, algorithm);
}

/// Makes a part of a body that is stored.
Task<metadata::Part> put_stored(metadata::Client& metadata, metadata::PutPart put, StoredBody stored) {
  put.part.size_bytes = stored.size_bytes;
  put.part.etag = std::move(stored.etag);
  put.part.checksum = std::move(stored.checksum);
  put.part.cipher = std::move(stored.cipher);
  put.body = std::move(stored.ref);
  // Awaited here, not passed on: the ticket in `stored` must live until the commit has returned.
  auto part = co_await metadata.put_part(std::move(put));
  if (part && stored.ticket) stored.ticket->committed();
  co_return part;
}

Task<metadata::Part> copy_part_once(Store& store, metadata::Client& metadata, const BodyPlace& place,
                                    const PartCopyRequest& request) {
  CO_TRY_LET(const auto source, co_await find_source(store, request.source));
  ByteRange range{0, source.size_bytes};
  if (request.range) {
    CO_TRY_LET(range, request.range(source));
  }
  metadata::PutPart put{.bucket = request.bucket, .key = request.key, .upload = request.upload.id};
  put.part.number = request.number;
  CO_TRY_LET(CipherRange blocks, locate(source, range));
  put.body.slices = cut(source.slices, blocks.stored);
  if (source.is_remote() || !may_refer(request.bucket, request.source.bucket) ||
      !may_share_bytes(source.attributes.encryption, place.protection->encryption) ||
      blocks.pieces.size() > kPartRunsMax || put.body.slices.size() > kPartSlicesMax ||
      keeps_too_much(put.body.slices, range.length)) {
    // Its bytes are read, so its checksum and entity tag are those of any part.
    const ChecksumAlgorithm kept = request.upload.checksum_algorithm;
    const SourceRange from{request.source, source, range};
    CO_TRY_LET(StoredBody stored, co_await write_anew(store, place, from, kept));
    co_return co_await put_stored(metadata, std::move(put), std::move(stored));
  }
  put.part.size_bytes = range.length;
  CO_TRY_LET(put.part.cipher, co_await rewrap(store.key_source(), std::move(blocks.pieces), *place.protection));
  const bool has_md5 = range.length == source.size_bytes && source.etag.size() == kMd5HexDigits;
  put.part.etag = has_md5 ? source.etag : reference_etag(put.body.slices, put.part.cipher);
  CO_TRY_LET(put.part.checksum, co_await checksum_of_part(store, request, source, range));
  co_return co_await metadata.put_part(std::move(put));
}

}  // namespace

Task<metadata::Part> Store::put_part(PartRequest request, BodySource& body) {
  const Wiper wiper(request.customer_key);
  const metadata::Encryption& encryption = request.upload.attributes.encryption;
  CO_TRY_LET(const Protection protection,
             co_await protect_part(*this, request.bucket, encryption, request.customer_key));
  BodyPlace to = place(request.bucket);
  to.protection = &protection;
  to.cached = {.cache = body_cache_.get(), .key = request.key, .is_fragment = true};
  CO_TRY_LET(StoredBody stored, co_await store_body(to, request.integrity, body));
  metadata::PutPart put{.bucket = request.bucket, .key = std::move(request.key), .upload = request.upload.id};
  put.part.number = request.number;
  co_return co_await put_stored(metadata_, std::move(put), std::move(stored));
}

Task<metadata::Part> Store::copy_part(PartCopyRequest request) {
  const Wiper wiper(request.customer_key), source_wiper(request.source.customer_key);
  const metadata::Encryption& encryption = request.upload.attributes.encryption;
  CO_TRY_LET(const Protection protection,
             co_await protect_part(*this, request.bucket, encryption, request.customer_key));
  BodyPlace to = place(request.bucket);
  to.protection = &protection;
  int attempts = 0;
  const auto attempt = [&] {
    if (attempts++ > 0) request.source.token = {};
    return copy_part_once(*this, metadata_, to, request);
  };
  co_return co_await retry_on<Errc::source_changed>(kSourceAttemptsMax, attempt);
}

}  // namespace firn::objects
