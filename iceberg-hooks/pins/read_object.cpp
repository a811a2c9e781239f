#include "firn/iceberg/read_object.h"

#include <fmt/format.h>

#include "warehouse_files.h"

namespace firn::iceberg {
namespace {

Task<std::string> read_all(objects::ObjectReader& reader) {
  std::string bytes;
  bytes.reserve(reader.length_bytes());
  while (true) {
    CO_TRY_LET(const ByteView run, co_await reader.next());
    if (run.empty()) co_return bytes;
    bytes += as_text(run);
  }
}

}  // namespace

Task<std::string> read_object(objects::Store& store, BucketId bucket, std::string key, std::uint64_t bytes_max,
                              metadata::ReadToken token) {
  CO_TRY_LET(const OpenObject object, co_await open_object(store, bucket, key, {}, token));
  if (object.reader->length_bytes() > bytes_max) {
    co_return client_error(Errc::entity_too_large, fmt::format("{} is larger than {} bytes", key, bytes_max));
  }
  co_return co_await read_all(*object.reader);
}

Task<std::string> read_object_part(objects::Store& store, BucketId bucket, std::string key, ByteRange range) {
  CO_TRY_LET(const OpenObject object, co_await open_object(store, bucket, key, range));
  co_return co_await read_all(*object.reader);
}

}  // namespace firn::iceberg
