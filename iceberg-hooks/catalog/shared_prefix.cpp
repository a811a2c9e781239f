#include "shared_prefix.h"

#include <algorithm>
#include <string>
#include <utility>

#include "firn/objects/compose.h"

namespace firn::iceberg {
namespace {

/// A smaller file costs little to write again.
constexpr std::size_t kSharedPrefixBytesMin = 128 << 10;
/// The tail grows with each commit. Beyond a fifth of the file, a new start is cheaper.
constexpr std::size_t kFileBytesPerTailByte = 5;

/// Rounded down to whole pages.
std::size_t common_prefix_bytes(std::string_view first, std::string_view second) {
  constexpr std::size_t kStepBytes = 4096;
  const std::size_t end = std::min(first.size(), second.size());
  std::size_t bytes = 0;
  while (bytes + kStepBytes <= end && first.substr(bytes, kStepBytes) == second.substr(bytes, kStepBytes)) {
    bytes += kStepBytes;
  }
  return bytes;
}

}  // namespace

Task<std::optional<WrittenFile>> write_after_prefix(objects::Store& store, const objects::PutRequest& request,
                                                    std::string_view text, const WrittenFile& previous,
                                                    std::string_view previous_text) {
  const std::optional<WrittenFile> none;
  const std::size_t shared = common_prefix_bytes(previous_text.substr(0, previous.shareable_bytes), text);
  if (shared < kSharedPrefixBytesMin || (text.size() - shared) * kFileBytesPerTailByte > text.size()) co_return none;
  const auto found = co_await store.find_version(request.bucket, previous.version.key, {}, true, request.token);
  if (!found || found->object.order != previous.version.order) co_return none;

  objects::ComposeRequest compose{.bucket = request.bucket,
                                  .key = request.key,
                                  .sources = {{&*found, {0, shared}, previous.version.key}},
                                  .tail = std::string(text.substr(shared)),
                                  .attributes = request.attributes,
                                  .cause = request.cause,
                                  .token = request.token};
  const auto committed = co_await store.compose(std::move(compose));
  // A plain write replaces an object whose outcome is unknown, and reports any error that is not the source's.
  if (!committed) co_return none;
  co_return std::optional(WrittenFile{{request.key, committed->order}, shared});
}

}  // namespace firn::iceberg
