#pragma once

#include <string_view>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/encryption.h"
#include "firn/metadata/groups.h"

namespace firn::objects {

class Store;

/// The encryption to pass to `Store::create_upload` for SSE-C. `customer_key` has 32 bytes.
metadata::Encryption customer_encryption(std::string_view customer_key);

/// Checks the customer key of a read, which is empty if the client sent none. Errc::invalid_request if an SSE-C
/// version has no key or another version has one, access_denied for a wrong key.
Result<> check_customer_key(const metadata::Encryption& stored, std::string_view customer_key);

/// The same for a request that continues an upload. Every mismatch is Errc::invalid_request.
Result<> check_customer_key_of_upload(const metadata::Encryption& upload, std::string_view customer_key);

/// The encryption of the bucket's new objects that ask for none. Errc::no_such_bucket.
Task<metadata::Encryption> default_encryption(Store& store, BucketId bucket, metadata::ReadToken token = {});

}  // namespace firn::objects
