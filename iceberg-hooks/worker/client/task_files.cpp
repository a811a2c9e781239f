#include "task_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/retry.h"
#include "firn/iceberg/table_files.h"
#include "firn/objects/store.h"
#include "process.h"

namespace firn::iceberg {
namespace {

constexpr int kAttemptsMax = 3;

Error bad_file(const std::string& path, std::string_view problem) {
  return client_error(Errc::unprocessable, fmt::format("The file {} {}.", path, problem));
}

}  // namespace

void TaskFiles::allow(const DataFile& file) {
  Expected& expected = allowed_[file.path];
  // Engines locate a deletion vector by its offset alone, so a wrong file size goes unnoticed there.
  if (!file.content_offset) expected.size_bytes = file.size_bytes;
}

Task<std::string> TaskFiles::read(const protocol::ReadRequest& request) {
  if (request.offset < 0 || request.length < 0 || std::cmp_greater(request.length, protocol::kChunkBytesMax)) {
    co_return protocol_violation("invalid range");
  }
  if (const auto scratch = scratch_.find(request.path); scratch != scratch_.end()) {
    co_return co_await scratch->second->read(request.offset, request.length);
  }
  if (!allowed_.contains(request.path)) co_return protocol_violation("read of a file that the task does not name");
  for (Retry retry(kAttemptsMax);;) {
    CO_TRY_LET(const metadata::FoundObject* const found, co_await open(request.path));
    auto bytes = co_await read_range(job_, *found, request.offset, request.length);
    if (!retry.again_on(bytes, Errc::not_found)) co_return bytes;
    open_.erase(request.path);  // An extent is gone: the record is stale.
  }
}

Task<const metadata::FoundObject*> TaskFiles::open(const std::string& path) {
  if (const metadata::FoundObject* const cached = open_.find(path)) co_return cached;
  CO_TRY_LET(const std::string_view key, key_of(job_, path));
  auto found = co_await job_.store.find_with_bodies(job_.bucket.id, key);
  if (found.code() == Errc::no_such_key) co_return bad_file(path, "does not exist");
  if (!found) co_return found.error();
  const metadata::Object& object = found->object;
  if (object.attributes.encryption.mode == metadata::EncryptionMode::sse_c) {
    co_return bad_file(path, "is encrypted with a customer key (SSE-C)");
  }
  Expected& expected = allowed_.at(path);
  if (expected.size_bytes && std::cmp_not_equal(*expected.size_bytes, object.size_bytes)) {
    co_return bad_file(path,
                       fmt::format("has {} bytes, but its manifest says {}", object.size_bytes, *expected.size_bytes));
  }
  if (!expected.etag.empty() && expected.etag != object.etag) co_return bad_file(path, "changed while it was read");
  expected.etag = object.etag;
  open_.put(path, *std::move(found));
  co_return open_.peek(path);
}

Task<std::string> read_range(const TableJob& job, const metadata::FoundObject& found, std::int64_t offset,
                             std::int64_t length) {
  const std::uint64_t start = std::min<std::uint64_t>(offset, found.object.size_bytes);
  const ByteRange range{start, std::min<std::uint64_t>(length, found.object.size_bytes - start)};
  std::string bytes;
  if (range.length == 0) co_return bytes;
  bytes.reserve(range.length);
  CO_TRY_LET(const auto reader, job.store.read(found, range));
  while (bytes.size() < range.length) {
    CO_TRY_LET(const ByteView run, co_await reader->next());
    if (run.empty()) co_return error(Errc::internal, "a read ended before its range");
    bytes += as_text(run);
  }
  co_return bytes;
}

}  // namespace firn::iceberg
