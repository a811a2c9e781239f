#include "space/bucket_space.h"

#include <algorithm>

#include "firn/base/try.h"
#include "firn/metadata/upload_bytes.h"

namespace firn::server {

Task<BucketSpace> split_bucket(metadata::Client& client, const metadata::Bucket& bucket,
                               const metadata::BucketUsage& used,
                               const std::map<std::string, iceberg::TableSpace>& tables) {
  const auto found = tables.find(bucket.name);
  const iceberg::TableSpace own = found == tables.end() ? iceberg::TableSpace() : found->second;
  std::uint64_t rest = used.bytes, uploads = 0;
  const auto take = [&rest](std::uint64_t bytes) {
    const std::uint64_t taken = std::min(bytes, rest);
    rest -= taken;
    return taken;
  };
  if (used.uploads > 0) {
    CO_TRY_LET(uploads, co_await metadata::count_upload_bytes(client, bucket.id, ""));
  }
  co_return BucketSpace{take(own.live_bytes),
                        take(own.history_bytes),
                        take(own.metadata_bytes),
                        take(own.trash_bytes),
                        rest,
                        used.noncurrent_bytes,
                        uploads};
}

}  // namespace firn::server
