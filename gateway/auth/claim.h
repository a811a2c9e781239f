#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string_view>

#include "auth/authenticator.h"
#include "firn/base/result.h"

namespace firn::gateway {

/// A request's unverified signature parameters. Views into the request.
struct SignatureClaim {
  std::string_view access_key;
  CredentialScope scope;
  std::string_view signed_headers;
  std::string_view signature;
  std::string_view token;  ///< The session token. Empty if there is none.
  SigningTime time;
  std::chrono::seconds expires{0};  ///< Presigned only.
};

/// How far a client's clock may be off, in either direction (S3's figure).
inline constexpr std::chrono::minutes kClockSkewMax{15};
/// The longest a presigned request may be valid (S3's figure).
inline constexpr std::chrono::seconds kPresignedMax = std::chrono::days{7};

/// How the request is signed. Errc::access_denied when it is not, invalid_argument when it is in two ways.
Result<Mechanism> read_mechanism(const RequestToSign& request);
/// Whether a failure of `read_mechanism` means that the request has no signature at all.
bool is_unsigned(const Error& failure);

/// Parses a Signature V4 and checks its form, its age, and that it covers the host header and every x-amz-* header.
/// Does not verify the signature. A signature in the header may name one of `services` instead of "s3".
Result<SignatureClaim> read_claim(const RequestToSign& request, Mechanism mechanism, UnixMs now,
                                  std::span<const std::string_view> services = {});

/// Errc::request_time_too_skewed for a request signed too long ago, or in the future.
Result<> check_skew(const SigningTime& time, UnixMs now);

/// Errc::request_expired for a presigned request that was valid until `expiry`.
Error expired(UnixMs expiry, UnixMs now);

/// The session token of the header or of a presigned query. An empty one counts as absent.
std::string_view read_token(const RequestToSign& request, Mechanism mechanism);

/// Reads "KEY/20130524/us-east-1/s3/aws4_request" into the claim's access key and scope.
bool read_credential(std::string_view text, SignatureClaim& claim);

/// Whether a SignedHeaders list contains the header.
bool names(std::string_view signed_headers, std::string_view name);

/// The payload's form and, in `text`, how the canonical request spells it.
struct PayloadClaim {
  PayloadForm form = PayloadForm::unsigned_payload;
  std::string_view text;
  std::string_view sha256 = {};  ///< Hexadecimal, for PayloadForm::sha256. Differs from `text` only when presigned.
};
Result<PayloadClaim> read_payload_claim(const RequestToSign& request, Mechanism mechanism);
/// The same for a request without a signature, which cannot have signed chunks.
Result<PayloadClaim> read_anonymous_payload_claim(const RequestToSign& request);

}  // namespace firn::gateway
