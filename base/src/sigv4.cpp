#include "firn/base/sigv4.h"

#include <fmt/format.h>

#include <algorithm>

#include "firn/base/digest.h"

namespace firn::sigv4 {
namespace {

constexpr std::string_view kSigningAlgorithm = "AWS4-HMAC-SHA256";

}  // namespace

SigningKey derive_signing_key(std::string_view secret_key, const CredentialScope& scope) {
  std::string raw = hmac_sha256(std::string("AWS4").append(secret_key), scope.day);
  raw = hmac_sha256(raw, scope.region);
  raw = hmac_sha256(raw, scope.service);
  raw = hmac_sha256(raw, kScopeTerminator);
  SigningKey key;
  std::copy_n(raw.begin(), key.size(), key.begin());
  return key;
}

std::string sign(const SigningKey& key, std::string_view string_to_sign) {
  return to_hex(hmac_sha256({key.data(), key.size()}, string_to_sign));
}

void append_string_to_sign(std::string& out, std::string_view amz_date, std::string_view scope,
                           std::string_view canonical_request) {
  out.append(kSigningAlgorithm).push_back('\n');
  out.append(amz_date).push_back('\n');
  out.append(scope).push_back('\n');
  out.append(to_hex(sha256(as_bytes(canonical_request))));
}

std::string authorization_header(const Signer& signer, std::string_view amz_date, std::string_view signed_headers,
                                 std::string_view canonical_request) {
  const std::string_view day = amz_date.substr(0, amz_date.find('T'));
  const std::string scope = fmt::format("{}/{}/{}/{}", day, signer.region, signer.service, kScopeTerminator);
  std::string to_sign;
  append_string_to_sign(to_sign, amz_date, scope, canonical_request);
  const SigningKey key = derive_signing_key(signer.secret_key, {scope, day, signer.region, signer.service});
  return fmt::format("{} Credential={}/{}, SignedHeaders={}, Signature={}", kSigningAlgorithm, signer.access_key, scope,
                     signed_headers, sign(key, to_sign));
}

}  // namespace firn::sigv4
