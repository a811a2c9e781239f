#pragma once

#include <array>
#include <string>
#include <string_view>

/// The steps of AWS Signature Version 4 that follow the canonical request. Signing and verifying share them.
/// `amz_date` has the form "20130524T000000Z".
namespace firn::sigv4 {

inline constexpr std::string_view kScopeTerminator = "aws4_request";

/// "20130524/us-east-1/s3/aws4_request" in its parts.
struct CredentialScope {
  std::string_view text;
  std::string_view day;
  std::string_view region;
  std::string_view service;
};

/// The key of one secret for one scope. It signs the requests and chunks of that day. 32 raw bytes.
using SigningKey = std::array<char, 32>;
SigningKey derive_signing_key(std::string_view secret_key, const CredentialScope& scope);

/// Lower-case hexadecimal HMAC of a string to sign.
std::string sign(const SigningKey& key, std::string_view string_to_sign);

/// The string to sign of a request: algorithm, time, scope, hash of its canonical form.
void append_string_to_sign(std::string& out, std::string_view amz_date, std::string_view scope,
                           std::string_view canonical_request);

struct Signer {
  std::string_view access_key, secret_key;
  std::string_view region = "us-east-1";  ///< Must not contain '/'. Firn accepts any region.
  std::string_view service = "s3";
};
std::string authorization_header(const Signer& signer, std::string_view amz_date, std::string_view signed_headers,
                                 std::string_view canonical_request);

}  // namespace firn::sigv4
