#pragma once

#include "firn/metadata/encryption.h"
#include "firn/objects/store.h"

namespace firn::importing {

/// The closest encryption to the source's that Firn can give. A KMS key that Firn does not have becomes the default
/// master key. Without a master key, encryption is off. Errc::kms_unavailable.
Task<metadata::Encryption> closest_encryption(objects::Store& store, BucketId bucket, metadata::Encryption source);

}  // namespace firn::importing
