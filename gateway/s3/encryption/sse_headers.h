#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/encryption.h"
#include "s3/request.h"

/// The x-amz-server-side-encryption headers of requests and responses.
namespace firn::gateway {

/// The encryption that a write asks for: for `Attributes::encryption` and the request's `customer_key`.
struct AskedEncryption {
  metadata::Encryption encryption;
  std::string customer_key;  ///< SSE-C: the 32 bytes.
};

/// Returns the value of a form field, given its name in lower case.
using FieldLookup = std::function<std::optional<std::string_view>(std::string_view name)>;

/// From the headers of a write. A customer key needs `request.may_send_keys`.
/// Errc::invalid_argument, invalid_request, invalid_encryption_algorithm.
Result<AskedEncryption> asked_encryption(const Request& request);
/// The same from the fields of a browser upload.
Result<AskedEncryption> asked_encryption(const Request& request, const FieldLookup& field);

/// The customer key of a read, a part or a completion; empty if the request has none. These requests must not name
/// another kind of encryption.
Result<std::string> customer_key(const Request& request);
/// The customer key of a copy's source; empty if the request has none.
Result<std::string> source_customer_key(const Request& request);

/// Adds the response headers. `encryption` is that of the stored object, such as `PutResult::encryption`.
void add_encryption_headers(Reply& reply, const metadata::Encryption& encryption, std::string_view customer_key);

}  // namespace firn::gateway
