#pragma once

#include <string>
#include <string_view>

#include "auth/claim.h"
#include "auth/credentials.h"

namespace firn::gateway {

/// Signature V4 as Iceberg REST clients and the clients of IAM and STS send it. It differs from S3's in three ways:
///  - the service is execute-api, s3tables, s3 or glue for the catalog, and iam or sts for the query API;
///  - the path is encoded twice;
///  - x-amz-content-sha256 may be missing (botocore) or in base64 (Java). The signature has the hexadecimal digest.
///
/// The body is always signed: UNSIGNED-PAYLOAD is not accepted.
class CatalogSignature {
 public:
  enum class Api : bool { catalog, query };
  /// Checks the form and the age, but not the signature itself. `request` must outlive the result.
  /// Errc::unauthenticated if there is no Authorization header.
  static Result<CatalogSignature> read(const RequestToSign& request, const CredentialSource& credentials, UnixMs now,
                                       Api api = Api::catalog);

  UnixMs signed_ms() const { return claim_.time.unix_ms(); }
  /// The raw digest in x-amz-content-sha256. Empty if the header is missing.
  const std::string& stated_sha256() const { return stated_sha256_; }
  /// `body_sha256` is raw. Errc::invalid_access_key_id, signature_does_not_match.
  Result<CallerCredential> verify(std::string_view body_sha256) const;

 private:
  explicit CatalogSignature(const RequestToSign& request) : request_(&request) {}

  const RequestToSign* request_;
  SignatureClaim claim_;
  CredentialPtr credential_;  // Null for an unknown key.
  std::string stated_sha256_;
};

}  // namespace firn::gateway
