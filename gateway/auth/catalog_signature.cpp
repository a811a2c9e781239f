#include "auth/catalog_signature.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "auth/signed_variants.h"
#include "auth/uri_encoding.h"
#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "s3/header_value.h"

namespace firn::gateway {
namespace {

constexpr auto kServices = std::to_array<std::string_view>({"execute-api", "s3tables", "s3", "glue"});
constexpr auto kQueryServices = std::to_array<std::string_view>({"iam", "sts"});
constexpr std::size_t kSha256Bytes = 32;

Result<std::string> read_stated_sha256(const Fields& headers) {
  const std::string_view text = trimmed(header(headers, "x-amz-content-sha256"));
  std::string raw;
  if (text.empty()) return raw;
  const bool read = text.size() == 2 * kSha256Bytes ? from_hex(text, raw) : from_base64(text, raw);
  if (read && raw.size() == kSha256Bytes) return raw;
  return client_error(Errc::invalid_argument,
                      "x-amz-content-sha256 must be the SHA-256 of the body, in hexadecimal or base64.");
}

}  // namespace

Result<CatalogSignature> CatalogSignature::read(const RequestToSign& request, const CredentialSource& credentials,
                                                UnixMs now, Api api) {
  if (!trimmed(header(request.headers, "Authorization")).starts_with("AWS4-")) {
    return client_error(Errc::unauthenticated, "The request needs a bearer token or an AWS Signature Version 4.");
  }
  std::span<const std::string_view> services = kServices;
  if (api == Api::query) services = kQueryServices;
  auto claim = read_claim(request, Mechanism::header, now, services);
  if (!claim) return std::move(claim).error();
  if (std::ranges::find(services, claim->scope.service) == services.end()) {
    return client_error(Errc::signature_does_not_match, "The credential must be scoped to the service iam or sts.");
  }
  auto stated = read_stated_sha256(request.headers);
  if (!stated) return std::move(stated).error();
  CatalogSignature signature(request);
  signature.claim_ = *claim;
  signature.stated_sha256_ = *std::move(stated);
  TRY_LET(signature.credential_, credentials.find(claim->access_key, claim->token));
  return signature;
}

Result<CallerCredential> CatalogSignature::verify(std::string_view body_sha256) const {
  const SigningKey key = derive_signing_key(credential_ ? credential_->secret_key : nobody().secret_key, claim_.scope);
  const auto matches = [this, &key](std::string_view canonical_request) {
    std::string to_sign;
    append_string_to_sign(to_sign, claim_.time, claim_.scope.text, canonical_request);
    return equal_in_constant_time(sign(key, to_sign), claim_.signature);
  };
  const std::string hash = to_hex(body_sha256);
  const auto is_signed_with = [this, &hash, &matches](std::string_view canonical_path) {
    RequestToSign request = *request_;
    request.raw_path = canonical_path;
    std::string canonical;
    return append_canonical_request(canonical, request, claim_.signed_headers, hash, PathSpelling::as_sent) &&
           (matches(canonical) || any_signed_variant(request, claim_.signed_headers, {.text = hash}, matches));
  };
  // AWS signs the path encoded twice, and for the service s3 encoded once. Clients use both rules with that service.
  std::string encoded_again;
  append_percent_encoded(encoded_again, request_->raw_path, "/");
  const bool right =
      is_signed_with(encoded_again) || (claim_.scope.service == "s3" && is_signed_with(request_->raw_path));
  if (!credential_) return Errc::invalid_access_key_id;
  if (!right) return Errc::signature_does_not_match;
  return CallerCredential{credential_, std::string(claim_.token)};
}

}  // namespace firn::gateway
