#include "follower/local_bytes.h"

#include "firn/base/try.h"
#include "firn/objects/uncached_read.h"

namespace firn::replication::follower {
namespace {

Task<> read_and_discard(const Pipeline& pipeline, const metadata::FoundObject& found, ReadDepth depth) {
  const std::uint64_t stored_bytes = found.object.stored_bytes();
  if (stored_bytes == 0) co_return Unit{};
  const std::uint64_t length = depth == ReadDepth::all_bytes ? stored_bytes : 1;
  const ByteRange range{.offset = stored_bytes - length, .length = length};
  CO_TRY_LET(const auto reader, objects::read_uncached(pipeline.resources.services.store, found, range));
  while (!pipeline.aborted()) {
    CO_TRY_LET(const ByteView run, co_await reader->next());
    if (run.empty()) co_return Unit{};
  }
  co_return Errc::cancelled;
}

Task<> read_all_copies(const Pipeline& pipeline, const metadata::SharedVersion& version, ReadDepth depth) {
  objects::Store& store = pipeline.resources.services.store;
  CO_TRY_LET(metadata::FoundObject found,
             co_await store.find_version(version.bucket, version.key, version.version, true));
  CO_TRY(co_await read_and_discard(pipeline, found, depth));
  if (!found.object.tiered || found.object.is_remote()) co_return Unit{};
  // The local copy of a restored version expires.
  found.object.slices.clear();
  found.inline_bodies.clear();
  co_return co_await read_and_discard(pipeline, found, depth);
}

}  // namespace

Task<bool> can_read(const Pipeline& pipeline, metadata::SharedVersion version, ReadDepth depth) {
  const Result<> read = co_await read_all_copies(pipeline, version, depth);
  if (read.code() == Errc::tier_unavailable || read.code() == Errc::cancelled) co_return read.error();
  co_return read.has_value();
}

}  // namespace firn::replication::follower
