#include "firn/metadata/upload_bytes.h"

#include <utility>

#include "firn/base/try.h"

namespace firn::metadata {
namespace {

Task<std::uint64_t> count_part_bytes(Client& client, BucketId bucket, const Upload& upload) {
  constexpr std::uint32_t kPartsPerPage = 1000;
  std::uint64_t bytes = 0;
  for (std::uint32_t after = 0;;) {
    const auto page = co_await client.list_parts(bucket, upload.key, upload.id, after, kPartsPerPage);
    if (page.code() == Errc::no_such_upload) co_return std::uint64_t{0};
    if (!page) co_return page.error();
    for (const Part& part : page->parts) bytes += part.size_bytes;
    if (!page->truncated) co_return bytes;
    after = page->next_part_number_marker;
  }
}

}  // namespace

Task<std::uint64_t> count_upload_bytes(Client& client, BucketId bucket, std::string prefix) {
  std::uint64_t bytes = 0;
  for (UploadQuery query{.bucket = bucket, .prefix = std::move(prefix)};;) {
    CO_TRY_LET(const UploadPage page, co_await client.list_uploads(query));
    for (const Upload& upload : page.uploads) {
      CO_TRY_LET(const std::uint64_t more, co_await count_part_bytes(client, bucket, upload));
      bytes += more;
    }
    if (!page.truncated) co_return bytes;
    query.key_marker = page.next_key_marker;
    query.upload_id_marker = page.next_upload_id_marker;
  }
}

}  // namespace firn::metadata
