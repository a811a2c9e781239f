#include "firn/import/encryption.h"

#include "firn/objects/key_source.h"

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

}  // namespace firn::importing
