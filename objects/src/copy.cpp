#include "firn/base/retry.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "src/copied_body.h"
#include "src/guarded_write.h"
#include "src/protection.h"
#include "src/source.h"

namespace firn::objects {

namespace {

/// The copy's attributes: the request's, plus those that its directives keep from the source.
metadata::Attributes attributes_of_copy(const CopyRequest& request, const metadata::Object& source) {
  metadata::Attributes attributes = request.attributes;
  if (request.keep_attributes) {
    attributes = source.attributes;
    attributes.storage_class = request.attributes.storage_class;
    attributes.website_redirect = request.attributes.website_redirect;
    attributes.retention = request.attributes.retention;
    attributes.legal_hold = request.attributes.legal_hold;
    attributes.encryption = request.attributes.encryption;
    attributes.owner = request.attributes.owner;
    attributes.acl = request.attributes.acl;
  }
  attributes.tags = request.keep_tags ? source.attributes.tags : request.attributes.tags;
  return attributes;
}

metadata::PutObject copy_of(const CopyRequest& request, const metadata::Object& source) {
  return {.bucket = request.bucket,
          .key = request.key,
          .conditions = request.conditions,
          .size_bytes = source.size_bytes,
          .etag = source.etag,
          .checksum = source.checksum,
          .attributes = attributes_of_copy(request, source),
          .parts = source.parts,
          .body = {.slices = source.slices},
          .cause = request.cause};
}

/// An early check. The commit decides, but that may be minutes after the client has received 200.
Task<> expect_conditions(metadata::Client& metadata, const CopyRequest& request) {
  if (request.conditions.empty()) co_return Unit{};
  const auto current = co_await metadata.find_object_after(request.source.token, request.bucket, request.key, false);
  if (!current && current.code() != Errc::no_such_key) co_return current.error();
  co_return metadata::check_conditions(request.conditions, current ? &current->object : nullptr);
}

bool wants_other_checksum(const CopyRequest& request, const metadata::Object& source) {
  return request.algorithm != ChecksumAlgorithm::none && request.algorithm != source.checksum.algorithm;
}

/// Writes the copy's bytes and describes them in `put`. The result holds the ticket.
Task<StoredBody> write_copy(Store& store, const BodyPlace& place, const CopyRequest& request,
                            const metadata::Object& source, metadata::PutObject& put) {
  const bool other = wants_other_checksum(request, source);
  // An entity tag of SSE-C depends on the key, so such a copy is described like a new PutObject.
  const bool as_new = source.attributes.encryption.mode == metadata::EncryptionMode::sse_c ||
                      put.attributes.encryption.mode == metadata::EncryptionMode::sse_c;
  ChecksumAlgorithm kept = as_new ? source.checksum.algorithm : ChecksumAlgorithm::none;
  if (other) kept = request.algorithm;
  const SourceRange from{request.source, source, {0, source.size_bytes}};
  CO_TRY_LET(StoredBody written, co_await write_anew(store, place, from, kept));
  put.body = std::move(written.ref);
  put.cipher = std::move(written.cipher);
  if (other || as_new) put.checksum = written.checksum;
  if (as_new) {
    put.etag = written.etag;
    put.parts.clear();
  }
  co_return written;
}

Task<CopyResult> copy_once(Store& store, const GuardedWrite& write, const BodyPlace& place,
                           const CopyRequest& request) {
  metadata::Client& metadata = write.metadata;
  CO_TRY_LET(const auto source, co_await find_source(store, request.source));
  if (source.size_bytes > kPutBytesMax) {
    co_return client_error(Errc::invalid_request,
                           "The specified copy source is larger than the maximum allowable size for a copy source: " +
                               std::to_string(kPutBytesMax));
  }
  metadata::PutObject put = copy_of(request, source);
  const ByteRange whole{0, source.size_bytes};
  const bool other = wants_other_checksum(request, source);
  std::optional<ExtentIds::Ticket> ticket;  // Kept until the commit has returned.
  const bool anew = source.is_remote() || !may_refer(request.bucket, request.source.bucket) ||
                    source.slices.size() > kCopySlicesMax || source.cipher.size() > kCopySlicesMax ||
                    !may_share_bytes(source.attributes.encryption, put.attributes.encryption);
  if (anew || other) CO_TRY(co_await expect_conditions(metadata, request));
  if (anew) {
    CO_TRY_LET(StoredBody written, co_await write_copy(store, place, request, source, put));
    if (written.ticket) ticket.emplace(*std::move(written.ticket));
  } else {
    CO_TRY_LET(CipherRange blocks, locate(source, whole));
    CO_TRY_LET(put.cipher, co_await rewrap(store.key_source(), std::move(blocks.pieces), *place.protection));
    if (other) {
      CO_TRY_LET(put.checksum, co_await checksum_of_range(store, request.source, source, whole, request.algorithm));
    }
  }
  if (other) {
    for (auto& part : put.parts) part.checksum.clear();  // They were of the other algorithm.
  }
  CopyResult result{.checksum = put.checksum, .part_count = put.parts.size(), .encryption = put.attributes.encryption};
  CO_TRY_LET(result.committed, co_await write.put(std::move(put)));
  if (ticket) ticket->committed();
  co_return result;
}

}  // namespace

Task<CopyResult> Store::copy(CopyRequest request) {
  const Wiper wiper(request.customer_key), source_wiper(request.source.customer_key);
  metadata::Encryption& encryption = request.attributes.encryption;
  CO_TRY_LET(const Protection protection,
             co_await protect_new(*this, request.bucket, encryption, request.customer_key, request.source.token));
  encryption = protection.encryption;
  BodyPlace to = place(request.bucket);
  to.protection = &protection;
  const GuardedWrite write{metadata_, pin_releaser_};
  int attempts = 0;
  const auto attempt = [&] {
    if (attempts++ > 0) request.source.token = {};
    return copy_once(*this, write, to, request);
  };
  co_return co_await retry_on<Errc::source_changed>(kSourceAttemptsMax, attempt);
}

}  // namespace firn::objects
