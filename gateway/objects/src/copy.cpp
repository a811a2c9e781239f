#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "src/copied_body.h"
#include "src/guarded_write.h"
#include "src/source.h"

namespace firn::objects {

namespace {

/// What the copy says of itself: the request's attributes, with what its directives keep of the source.
metadata::Attributes attributes_of_copy(const CopyRequest& request, const metadata::Object& source) {
  metadata::Attributes attributes = request.attributes;
  if (request.keep_attributes) {
    attributes = source.attributes;
    attributes.storage_class = request.attributes.storage_class;
    attributes.website_redirect = request.attributes.website_redirect;
    attributes.retention = request.attributes.retention;
    attributes.legal_hold = request.attributes.legal_hold;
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

/// Decided for good when the copy is committed. But that may be minutes from now, when the client has long been told
/// 200.
Task<> expect_conditions(metadata::Client& metadata, const CopyRequest& request) {
  if (request.conditions.empty()) co_return Unit{};
  const auto current = co_await metadata.find_object(request.bucket, request.key, false);
  if (!current && current.code() != Errc::no_such_key) co_return current.error();
  co_return metadata::check_conditions(request.conditions, current ? &current->object : nullptr);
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
  const bool other = request.algorithm != ChecksumAlgorithm::none && request.algorithm != source.checksum.algorithm;
  std::optional<ExtentIds::Ticket> ticket;  // Kept until the commit has returned.
  const bool anew =
      source.is_remote() || !may_refer(request.bucket, request.source.bucket) || source.slices.size() > kCopySlicesMax;
  if (anew || other) CO_TRY(co_await expect_conditions(metadata, request));
  if (anew) {
    const ChecksumAlgorithm kept = other ? request.algorithm : ChecksumAlgorithm::none;
    const SourceRange from{request.source, source, whole};
    CO_TRY_LET(StoredBody written, co_await write_anew(store, place, from, kept));
    put.body = std::move(written.ref);
    if (other) put.checksum = std::move(written.checksum);
    if (written.ticket) ticket.emplace(*std::move(written.ticket));
  } else if (other) {
    CO_TRY_LET(put.checksum, co_await checksum_of_range(store, request.source, source, whole, request.algorithm));
  }
  if (other) {
    for (auto& part : put.parts) part.checksum.clear();  // They were of the other algorithm.
  }
  CopyResult result{.checksum = put.checksum, .part_count = put.parts.size()};
  CO_TRY_LET(result.committed, co_await write.put(std::move(put)));
  if (ticket) ticket->committed();
  co_return result;
}

}  // namespace

Task<CopyResult> Store::copy(CopyRequest request) {
  const BodyPlace to = place(request.bucket);
  const GuardedWrite write{metadata_, pin_releaser_};
  for (int attempt = 1;; ++attempt) {
    auto copied = co_await copy_once(*this, write, to, request);
    if (copied.code() != Errc::source_changed || attempt == kSourceAttemptsMax) co_return copied;
  }
}

}  // namespace firn::objects
