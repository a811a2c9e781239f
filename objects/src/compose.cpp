#include "firn/objects/compose.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/shared_bytes.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"
#include "src/body_writer.h"
#include "src/guarded_write.h"
#include "src/protection.h"
#include "src/slices.h"

namespace firn::objects {
namespace {

/// The slices of the new object. The inline ones are placeholders for ranges of `fresh`, which becomes a new extent.
struct Layout {
  std::vector<metadata::Slice> slices;
  std::string fresh;
  std::vector<RunPiece> pieces;  ///< The encrypted ranges. Their ciphertext is not changed.
  std::uint64_t size_bytes = 0;

  void add_fresh(std::string_view bytes) {
    if (bytes.empty()) return;
    slices.push_back({.offset = fresh.size(), .length = bytes.size()});
    fresh += bytes;
  }
};

Result<> add_source(const ComposeSource& source, const metadata::Encryption& encryption, Layout& layout) {
  const metadata::FoundObject& found = *source.found;
  if (found.object.is_remote()) return error(Errc::invalid_object_state, "a source to compose is in a tier");
  if (!may_share_bytes(found.object.attributes.encryption, encryption)) {
    return error(Errc::invalid_object_state, "a source to compose has another kind of encryption");
  }
  const std::uint64_t size_bytes = found.object.size_bytes;
  if (source.range.offset > size_bytes || source.range.length > size_bytes - source.range.offset) {
    return error(Errc::invalid_range, "a range to compose exceeds its object");
  }
  TRY_LET(CipherRange blocks, locate(found.object, source.range));
  std::ranges::move(blocks.pieces, std::back_inserter(layout.pieces));
  layout.size_bytes += source.range.length;
  // An inline slice is renamed to the index of its body, so that it can be found again after the cut.
  std::vector<metadata::Slice> slices = found.object.slices;
  std::uint64_t bodies = 0;
  for (metadata::Slice& slice : slices) {
    if (slice.is_inline()) slice = {.extent = {LeaseId{0}, bodies++}, .length = slice.length};
  }
  FIRN_ASSERT(bodies == found.inline_bodies.size());
  for (const metadata::Slice& slice : cut(slices, blocks.stored)) {
    if (slice.is_inline()) {
      const std::string_view body = as_text(found.inline_bodies[slice.extent.counter].bytes);
      if (body.size() < slice.offset + slice.length) return error(Errc::corrupt, "inline body is too short");
      layout.add_fresh(body.substr(slice.offset, slice.length));
    } else {
      layout.slices.push_back(slice);
    }
  }
  return Unit{};
}

/// Appends the run of an encrypted tail to `tail_runs`.
Result<Layout> lay_out(const ComposeRequest& request, const Protection& protection,
                       std::vector<metadata::CipherRun>& tail_runs) {
  Layout layout;
  for (const ComposeSource& source : request.sources) TRY(add_source(source, protection.encryption, layout));
  if (protection.key) {
    layout.add_fresh(encrypt_body(request.tail, *protection.key, tail_runs));
  } else {
    layout.add_fresh(request.tail);
  }
  layout.size_bytes += request.tail.size();
  const std::size_t runs = layout.pieces.size() + tail_runs.size();
  if (std::max(layout.slices.size(), runs) > kComposeSlicesMax || layout.size_bytes > kPutBytesMax) {
    return error(Errc::entity_too_large, "the composed object would have too many slices or bytes");
  }
  return layout;
}

Task<metadata::Committed> commit_composed(const GuardedWrite& write, metadata::PutObject put,
                                          const std::vector<ComposeSource>& sources) {
  if (write.metadata.applied_feature_level() < metadata::kLevelOfSharedBytes) return write.put(std::move(put));
  // The key must be new, so no pin can delay the write.
  metadata::ComposeObject command{.bucket = put.bucket};
  command.put = std::move(put);
  for (const ComposeSource& source : sources) command.source_keys.push_back(source.key);
  return write.metadata.execute(std::move(command));
}

}  // namespace

std::size_t count_slices(const ComposeSource& source) {
  const Result<CipherRange> blocks = locate(source.found->object, source.range);
  if (!blocks) return kComposeSlicesMax + 1;
  return std::max(cut(source.found->object.slices, blocks->stored).size(), blocks->pieces.size());
}

Task<metadata::Committed> Store::compose(ComposeRequest request) {
  CO_TRY_LET(const Protection protection,
             co_await protect_new(*this, request.bucket, request.attributes.encryption, {}, request.token));
  request.attributes.encryption = protection.encryption;
  std::vector<metadata::CipherRun> tail_runs;
  CO_TRY_LET(Layout layout, lay_out(request, protection, tail_runs));
  CO_TRY_LET(auto runs, co_await rewrap(key_source(), std::move(layout.pieces), protection));
  std::ranges::move(tail_runs, std::back_inserter(runs));
  BodyPlace to = place(request.bucket);
  to.inline_bytes_max = 0;
  to.cached = {body_cache_.get(), request.key, true, protection.key.has_value()};
  TextBody body(layout.fresh);
  const Integrity integrity{.kept = ChecksumAlgorithm::none};
  CO_TRY_LET(StoredBody stored, co_await store_body(to, integrity, body));
  for (metadata::Slice& slice : layout.slices) {
    if (slice.is_inline()) slice = cut(stored.ref.slices, {slice.offset, slice.length}).front();
  }
  // One part, so that a client that downloads or replicates by part never meets a part below S3's minimum size.
  metadata::PutObject put{.bucket = request.bucket,
                          .key = std::move(request.key),
                          .conditions = {.if_none_match = "*"},
                          .size_bytes = layout.size_bytes,
                          .etag = reference_etag(layout.slices, runs) + "-1",
                          .attributes = std::move(request.attributes),
                          .parts = {{.number = 1, .size_bytes = layout.size_bytes}},
                          .body = {.extents = std::move(stored.ref.extents), .slices = std::move(layout.slices)},
                          .cause = std::move(request.cause),
                          .cipher = std::move(runs)};
  const GuardedWrite write{metadata_, pin_releaser_};
  auto committed = co_await commit_composed(write, std::move(put), request.sources);
  if (committed && stored.ticket) stored.ticket->committed();
  co_return committed;
}

}  // namespace firn::objects
