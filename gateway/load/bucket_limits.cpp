#include "firn/gateway/bucket_limits.h"

#include <algorithm>

#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "firn/objects/store.h"
#include "s3/access/access_settings.h"
#include "s3/bucket_settings.h"

namespace firn::gateway {

Task<identity::LoadLimit> read_load_limit(objects::Store& store, BucketId bucket) {
  CO_TRY_LET(const auto entry, co_await read_setting(store, bucket, kLoadLimitSetting));
  if (!entry) co_return identity::LoadLimit{};
  co_return metadata::decode_value<identity::LoadLimit>(entry->value);
}

Task<> write_load_limit(objects::Store& store, BucketId bucket, identity::LoadLimit limit) {
  return write_setting(store, bucket, kLoadLimitSetting,
                       limit.is_set() ? metadata::encode_value(limit) : std::string());
}

Task<std::vector<std::pair<std::string, identity::LoadLimit>>> list_load_limits(objects::Store& store) {
  CO_TRY_LET(const auto rows, co_await list_buckets_with_setting(store.metadata(), kLoadLimitSetting));
  std::vector<std::pair<std::string, identity::LoadLimit>> limits;
  for (const metadata::BucketWithSetting& row : rows) {
    CO_TRY_LET(const auto limit, metadata::decode_value<identity::LoadLimit>(row.setting));
    limits.emplace_back(row.bucket.name, limit);
  }
  std::ranges::sort(limits, {}, [](const auto& each) -> const std::string& { return each.first; });
  co_return limits;
}

}  // namespace firn::gateway
