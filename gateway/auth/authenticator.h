#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "auth/credentials.h"
#include "auth/signature_v4.h"
#include "firn/base/result.h"

namespace firn::gateway {

/// How the body is sent and verified: the value of x-amz-content-sha256.
enum class PayloadForm : std::uint8_t {
  unsigned_payload,            ///< UNSIGNED-PAYLOAD
  sha256,                      ///< The hash of the whole body, in hexadecimal.
  streaming_signed,            ///< STREAMING-AWS4-HMAC-SHA256-PAYLOAD: aws-chunked, every chunk signed.
  streaming_signed_trailer,    ///< STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER: and a signed trailer.
  streaming_unsigned_trailer,  ///< STREAMING-UNSIGNED-PAYLOAD-TRAILER: aws-chunked, a trailer, no signatures.
};
inline bool is_aws_chunked(PayloadForm form) { return form >= PayloadForm::streaming_signed; }

/// The inputs of chunk signatures. Each signature covers the previous one, starting from the request's.
struct ChunkSeed {
  SigningKey key;
  SigningTime time;
  std::string scope;
  std::string signature;  ///< Lower-case hexadecimal.
};

/// Where the signature is, and of which version.
enum class Mechanism : std::uint8_t {
  header,               ///< Authorization: AWS4-HMAC-SHA256 …
  presigned,            ///< X-Amz-Signature in the query.
  header_version_2,     ///< Authorization: AWS key:signature.
  presigned_version_2,  ///< Signature in the query: still the default of boto3 and awscli.
};
inline bool is_presigned(Mechanism mechanism) {
  return mechanism == Mechanism::presigned || mechanism == Mechanism::presigned_version_2;
}
inline bool is_version_2(Mechanism mechanism) { return mechanism >= Mechanism::header_version_2; }

/// A request whose signature was right.
struct Authenticated {
  CredentialPtr credential;
  Mechanism mechanism = Mechanism::header;
  PayloadForm payload = PayloadForm::unsigned_payload;
  std::string payload_sha256;           ///< Raw, for PayloadForm::sha256.
  std::optional<ChunkSeed> chunk_seed;  ///< For the two signed streaming forms.
  std::string_view token = {};          ///< The session token, as a view into the request.
  UnixMs signed_ms = 0;                 ///< Signature V4 only.
};

/// The payload of a request that has no signature. The result has no credential.
Result<Authenticated> anonymous_payload(const RequestToSign& request);

/// Stands in for an unknown key, so that it costs the same work as a wrong signature.
const Credential& nobody();

struct FormSignature;

/// AWS Signature V4 for S3, in the Authorization header or the query (presigned); any region, as long as it is the same
/// throughout. Signature V2 likewise.
///
/// Threads: as its credentials. Pure: time is given, nothing is read but the credentials.
class SignatureAuthenticator {
 public:
  explicit SignatureAuthenticator(const CredentialSource& credentials) : credentials_(credentials) {}
  /// Errc::access_denied for a request without a signature. Failures carry the message S3 gives for them.
  Result<Authenticated> authenticate(const RequestToSign& request, UnixMs now) const;
  /// The signature of a PostObject form. Its policy has the expiry, which is not checked here.
  Result<CredentialPtr> authenticate(const FormSignature& form) const;

 private:
  Result<Authenticated> authenticate_version_2(const RequestToSign& request, Mechanism mechanism, UnixMs now) const;
  Result<Authenticated> authenticate_version_4(const RequestToSign& request, Mechanism mechanism, UnixMs now) const;

  const CredentialSource& credentials_;
};

}  // namespace firn::gateway
