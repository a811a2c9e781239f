#include "encryption.h"

#include <string>

#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "firn/objects/key_source.h"
#include "firn/objects/settings_cache.h"

namespace firn::importing {

Task<metadata::Encryption> closest_encryption(objects::Store& store, BucketId bucket, metadata::Encryption source) {
  objects::KeySource* const keys = store.key_source();
  if (keys == nullptr || keys->default_master_key().empty()) co_return metadata::Encryption{};
  if (source.kms_key.empty()) co_return source;
  const auto key = co_await keys->current(bucket, source.kms_key);
  if (!key && key.code() != Errc::no_such_kms_key) co_return key.error();
  if (!key) source.kms_key.clear();
  co_return source;
}

Task<metadata::Encryption> default_encryption(objects::Store& store, BucketId bucket) {
  CO_TRY_LET(const objects::BucketSettingsPtr settings, co_await store.settings().read(bucket));
  const std::string* const value = settings->find("encryption");
  if (value == nullptr) co_return metadata::Encryption{};
  co_return metadata::decode_value<metadata::Encryption>(*value);
}

}  // namespace firn::importing
