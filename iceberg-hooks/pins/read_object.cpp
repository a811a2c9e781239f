#include "firn/iceberg/read_object.h"

#include <fmt/format.h>

#include "warehouse_files.h"

namespace firn::iceberg {

Task<std::string> read_object(objects::Store& store, BucketId bucket, std::string key, std::uint64_t bytes_max) {
  CO_TRY_LET(const OpenObject object, co_await open_object(store, bucket, key));
  if (object.reader->length_bytes() > bytes_max) {
    co_return client_error(Errc::entity_too_large, fmt::format("{} is larger than {} bytes", key, bytes_max));
  }
  std::string bytes;
  bytes.reserve(object.reader->length_bytes());
  while (true) {
    CO_TRY_LET(const ByteView run, co_await object.reader->next());
    if (run.empty()) co_return bytes;
    bytes += as_text(run);
  }
}

}  // namespace firn::iceberg
