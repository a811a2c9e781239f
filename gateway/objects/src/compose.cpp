#include "firn/objects/compose.h"

#include "firn/base/try.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"
#include "src/body_writer.h"
#include "src/guarded_write.h"
#include "src/slices.h"

namespace firn::objects {
namespace {

/// The slices of the new object. The inline ones are placeholders for ranges of `fresh`, which becomes a new extent.
struct Layout {
  std::vector<metadata::Slice> slices;
  std::string fresh;
  std::uint64_t size_bytes = 0;

  void add_fresh(std::string_view bytes) {
    if (bytes.empty()) return;
    slices.push_back({.offset = fresh.size(), .length = bytes.size()});
    fresh += bytes;
    size_bytes += bytes.size();
  }
};

Result<> add_source(const ComposeSource& source, Layout& layout) {
  const metadata::FoundObject& found = *source.found;
  if (found.object.is_remote()) return error(Errc::invalid_object_state, "a source to compose is in a tier");
  const std::uint64_t size_bytes = found.object.size_bytes;
  if (source.range.offset > size_bytes || source.range.length > size_bytes - source.range.offset) {
    return error(Errc::invalid_range, "a range to compose exceeds its object");
  }
  // An inline slice is renamed to the index of its body, so that it can be found again after the cut.
  std::vector<metadata::Slice> slices = found.object.slices;
  std::uint64_t bodies = 0;
  for (metadata::Slice& slice : slices) {
    if (slice.is_inline()) slice = {.extent = {LeaseId{0}, bodies++}, .length = slice.length};
  }
  FIRN_ASSERT(bodies == found.inline_bodies.size());
  for (const metadata::Slice& slice : cut(slices, source.range)) {
    if (slice.is_inline()) {
      const std::string_view body = as_text(found.inline_bodies[slice.extent.counter].bytes);
      if (body.size() < slice.offset + slice.length) return error(Errc::corrupt, "inline body is too short");
      layout.add_fresh(body.substr(slice.offset, slice.length));
    } else {
      layout.slices.push_back(slice);
      layout.size_bytes += slice.length;
    }
  }
  return Unit{};
}

Result<Layout> lay_out(const ComposeRequest& request) {
  Layout layout;
  for (const ComposeSource& source : request.sources) TRY(add_source(source, layout));
  layout.add_fresh(request.tail);
  if (layout.slices.size() > kComposeSlicesMax || layout.size_bytes > kPutBytesMax) {
    return error(Errc::entity_too_large, "the composed object would have too many slices or bytes");
  }
  return layout;
}

}  // namespace

std::size_t count_slices(const ComposeSource& source) { return cut(source.found->object.slices, source.range).size(); }

Task<metadata::Committed> Store::compose(ComposeRequest request) {
  CO_TRY_LET(Layout layout, lay_out(request));
  BodyPlace to = place(request.bucket);
  to.inline_bytes_max = 0;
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
                          .etag = reference_etag(layout.slices) + "-1",
                          .attributes = std::move(request.attributes),
                          .parts = {{.number = 1, .size_bytes = layout.size_bytes}},
                          .body = {.extents = std::move(stored.ref.extents), .slices = std::move(layout.slices)},
                          .cause = {.kind = metadata::Cause::Kind::maintenance}};
  const GuardedWrite write{metadata_, pin_releaser_};
  auto committed = co_await write.put(std::move(put));
  if (committed && stored.ticket) stored.ticket->committed();
  co_return committed;
}

}  // namespace firn::objects
