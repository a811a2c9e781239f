#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/encryption.h"
#include "s3/request.h"

/// The x-amz-server-side-encryption headers of requests and responses. A customer key needs `request.may_send_keys`.
/// Errors: invalid_argument, invalid_request, invalid_encryption_algorithm, not_implemented.
namespace firn::gateway {

/// Whether the text can name a KMS key, and be repeated in a header. An empty one names the default key.
bool is_kms_key_name(std::string_view name);

/// Reads the encryption that a new object or upload asks for. `key` receives the 32 bytes of SSE-C.
Result<> read_encryption(const Request& request, metadata::Encryption& encryption, std::string& key);

/// The customer key of a read, a part or a completion; empty if the request has none.
Result<std::string> customer_key_of(const Request& request);
/// The customer key of a copy's source; empty if the request has none.
Result<std::string> source_customer_key_of(const Request& request);

/// Rejects the headers that only a write may have.
Result<> reject_encryption_of_read(const Request& request);

/// Adds the response headers. `encryption` is that of the stored object, such as `PutResult::encryption`.
void add_encryption_headers(Reply& reply, const Request& request, const metadata::Encryption& encryption);

}  // namespace firn::gateway
