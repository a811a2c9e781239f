#include "s3/stored_parts.h"

#include <algorithm>
#include <string>

#include "firn/base/clock.h"
#include "firn/base/try.h"
#include "s3/request_reads.h"

namespace firn::gateway {
namespace {

const UnixMs kProcessStartedMs = system_clock_source().now_unix_ms();

/// An extent is deleted as a whole, so one byte shows whether it exists.
Task<> read_first_byte(objects::Store& store, metadata::Slice slice) {
  metadata::FoundObject found;
  found.object.size_bytes = slice.length;
  found.object.slices.push_back(slice);
  CO_TRY_LET(const auto reader, store.read_stored(found, {.offset = 0, .length = 1}));
  co_return co_await reader->prepare();
}

Task<> check_part_is_stored(objects::Store& store, const metadata::Part& part) {
  for (const metadata::Slice& slice : part.slices) {
    if (slice.is_inline() || slice.length == 0) continue;
    const auto read = co_await read_first_byte(store, slice);
    if (read.code() == Errc::not_found || read.code() == Errc::corrupt) {
      co_return error(Errc::invalid_part, "part " + std::to_string(part.number));
    }
    CO_TRY(read);
  }
  co_return Unit{};
}

}  // namespace

Task<> check_parts_are_stored(const Request& request, const metadata::Upload& upload,
                              const metadata::CompleteUpload& complete) {
  constexpr std::uint32_t kPageParts = 1000;
  if (upload.initiated_ms > kProcessStartedMs) co_return Unit{};
  for (std::uint32_t marker = 0;;) {
    const auto page =
        co_await metadata_of(request).list_parts(complete.bucket, complete.key, complete.upload, marker, kPageParts);
    if (page.code() == Errc::no_such_upload) co_return Unit{};  // Completed or aborted meanwhile: apply knows which.
    if (!page) co_return page.error();
    for (const metadata::Part& part : page->parts) {
      if (!std::ranges::binary_search(complete.parts, part.number, {}, &metadata::CompletedPart::number)) continue;
      CO_TRY(co_await check_part_is_stored(*request.store, part));
    }
    if (!page->truncated) co_return Unit{};
    marker = page->next_part_number_marker;
  }
}

}  // namespace firn::gateway
