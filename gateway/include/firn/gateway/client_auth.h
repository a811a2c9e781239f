#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/gateway/service.h"

namespace firn::identity {
struct TemporaryCredentials;
}

// Functions for services mounted with Authentication::bearer_or_sigv4. They do no I/O and run on any thread.
namespace firn::gateway {

inline constexpr std::chrono::seconds kTokenLifetime = std::chrono::hours(1);
/// The body limit for the token route.
inline constexpr std::size_t kTokenRequestBytesMax = 16 * 1024;

/// The OAuth2 token endpoint, for a public POST route. Returns the complete response, errors included (RFC 6749, 5).
///
/// Grants: client_credentials (access key and secret, as Basic authentication or form fields) and token-exchange
/// (RFC 8693), which renews a token. Any scope is accepted. Temporary credentials add their token as the field
/// session_token or the header x-amz-security-token. Every node accepts the token until it expires, or its key or
/// session ends.
ServiceResponse token_response(const ServiceRequest& request);

/// An S3 request that a client wants signed.
struct RemoteSignRequest {
  std::string method;
  std::string uri;  ///< Absolute and encoded, as the client will send it.
  std::string region;
  TextPairs headers;                                            ///< One pair for each value.
  const identity::TemporaryCredentials* credentials = nullptr;  ///< Signs with these in place of the caller's own.
};

/// The signature, and the effect of the signed request. The caller must check the effect before it returns `headers`.
struct RemoteSignature {
  TextPairs headers;  ///< All headers to send: the client's, Host, Authorization and x-amz-* headers.

  std::string_view operation;  ///< As the gateway will route it: "GetObject", "DeleteObjects" …
  std::string_view action;     ///< "s3:GetObject" …
  std::string bucket;
  std::string key;            ///< Decoded. Empty for operations on the bucket.
  TextPairs parameters;       ///< The decoded query.
  std::string source_bucket;  ///< The source of a copy or rename; otherwise empty.
  std::string source_key;
};

/// Signs with Signature V4 and the secret of `caller.identity`, so the request has the caller's rights and no more.
/// S3 checks them when the request arrives.
///
/// The payload is signed as UNSIGNED-PAYLOAD unless the client's headers have x-amz-content-sha256. To bind the body of
/// DeleteObjects, set that header to the hexadecimal SHA-256 of the body that was checked.
/// Errc::invalid_argument for a malformed request, or one that does not address a bucket (admin routes, mounts).
/// Errc::access_denied if the caller is anonymous.
Result<RemoteSignature> sign_for_caller(const ServiceRequest& caller, const RemoteSignRequest& request);

}  // namespace firn::gateway
