#pragma once

#include <string>
#include <string_view>

#include "auth/claim.h"
#include "auth/credentials.h"

namespace firn::gateway {

/// Signature V4 as Iceberg REST clients send it. It differs from S3's in three ways:
///  - the service is execute-api, s3tables, s3 or glue;
///  - the path is encoded twice;
///  - x-amz-content-sha256 may be missing (botocore) or in base64 (Java). The signature has the hexadecimal digest.
///
/// The body is always signed: UNSIGNED-PAYLOAD is not accepted.
class CatalogSignature {
 public:
  /// Checks form, age and access key, but not the signature itself. `request` must outlive the result.
  /// Errc::unauthenticated if there is no Authorization header.
  static Result<CatalogSignature> read(const RequestToSign& request, const CredentialSource& credentials, UnixMs now);

  /// The raw digest in x-amz-content-sha256. Empty if the header is missing.
  const std::string& stated_sha256() const { return stated_sha256_; }
  /// `body_sha256` is raw. Errc::signature_does_not_match.
  Result<CredentialPtr> verify(std::string_view body_sha256) const;

 private:
  explicit CatalogSignature(const RequestToSign& request) : request_(&request) {}

  const RequestToSign* request_;
  SignatureClaim claim_;
  CredentialPtr credential_;
  std::string stated_sha256_;
};

}  // namespace firn::gateway
