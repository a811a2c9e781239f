#include "auth/authenticator.h"

#include <utility>

#include "auth/claim.h"
#include "auth/signature_v2.h"
#include "auth/signed_variants.h"
#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "s3/authorization.h"
#include "s3/error_elements.h"

namespace firn::gateway {
namespace {

/// Whether `key` gives the claimed signature, for the request as received or for a variant of it.
bool signature_is(const RequestToSign& request, const SignatureClaim& claim, const PayloadClaim& payload,
                  const SigningKey& key) {
  thread_local std::string canonical;
  thread_local std::string to_sign;
  const auto matches = [&claim, &key](std::string_view canonical_request) {
    to_sign.clear();
    append_string_to_sign(to_sign, claim.time, claim.scope.text, canonical_request);
    return equal_in_constant_time(sign(key, to_sign), claim.signature);
  };
  canonical.clear();
  if (!append_canonical_request(canonical, request, claim.signed_headers, payload.text, PathSpelling::reencoded)) {
    return false;
  }
  return matches(canonical) || any_signed_variant(request, claim.signed_headers, payload, matches);
}

/// The same for Signature V2 and one path.
bool version_2_signature_is(const RequestToSign& request, const Version2Claim& claim, std::string_view secret_key,
                            std::string_view path) {
  thread_local std::string to_sign;
  RequestToSign spelled = request;
  spelled.raw_path = path;
  for (const PathSpelling spelling : {PathSpelling::as_sent, PathSpelling::reencoded}) {
    for (const bool bare_when_empty : {false, true}) {
      to_sign.clear();
      append_version_2_string_to_sign(to_sign, spelled, claim, spelling, bare_when_empty);
      if (equal_in_constant_time(to_base64(hmac_sha1(secret_key, to_sign)), claim.signature)) return true;
    }
  }
  return false;
}

/// The same for a bucket's path in both its forms: "/bucket" is "/bucket/", and botocore sends one and signs the other.
bool version_2_signature_is(const RequestToSign& request, const Version2Claim& claim, std::string_view secret_key) {
  if (version_2_signature_is(request, claim, secret_key, request.raw_path)) return true;
  const bool bucket_alone = request.host_bucket.empty() && request.raw_path.size() > 1 &&
                            request.raw_path.find('/', 1) == std::string_view::npos;
  return bucket_alone && version_2_signature_is(request, claim, secret_key, std::string(request.raw_path) + '/');
}

Error unknown_access_key(std::string_view access_key) {
  return with_elements(
      client_error(Errc::invalid_access_key_id, "The AWS Access Key Id you provided does not exist in our records."),
      {{"AWSAccessKeyId", std::string(access_key)}});
}

/// "47 45 54" for "GET". Error documents repeat only the beginning of a long text.
std::string spaced_hex(std::string_view text) {
  constexpr std::size_t kBytesMax = 4096;
  const std::string digits = to_hex(text.substr(0, kBytesMax));
  std::string spaced;
  for (std::size_t at = 0; at < digits.size(); at += 2) spaced.append(at == 0 ? "" : " ").append(digits, at, 2);
  return spaced;
}

/// SignatureDoesNotMatch with the text that the server signed, for the client to compare with its own.
Error mismatch(std::string_view access_key, std::string_view signature, const std::string& to_sign) {
  return with_elements(client_error(Errc::signature_does_not_match,
                                    "The request signature we calculated does not match the signature you provided. "
                                    "Check your key and signing method."),
                       {{"AWSAccessKeyId", std::string(access_key)},
                        {"StringToSign", to_sign},
                        {"SignatureProvided", std::string(signature)},
                        {"StringToSignBytes", spaced_hex(to_sign)}});
}

Error mismatch(const RequestToSign& request, const Version2Claim& claim) {
  std::string to_sign;
  append_version_2_string_to_sign(to_sign, request, claim, PathSpelling::as_sent);
  return mismatch(claim.access_key, claim.signature, to_sign);
}

Error mismatch(const RequestToSign& request, const SignatureClaim& claim, const PayloadClaim& payload) {
  std::string canonical;
  std::string to_sign;
  if (append_canonical_request(canonical, request, claim.signed_headers, payload.text, PathSpelling::reencoded)) {
    append_string_to_sign(to_sign, claim.time, claim.scope.text, canonical);
  }
  // A page on the S3 port could name Cookie as a signed header, and read the console's session from the response.
  if (request.headers.count(boost::beast::http::field::cookie) > 0) {
    return mismatch(claim.access_key, claim.signature, to_sign);
  }
  return with_elements(mismatch(claim.access_key, claim.signature, to_sign),
                       {{"CanonicalRequest", canonical}, {"CanonicalRequestBytes", spaced_hex(canonical)}});
}

/// The parts of the result that do not depend on the signature version.
Result<Authenticated> accepted(CredentialPtr credential, Mechanism mechanism, const PayloadClaim& payload) {
  Authenticated result;
  result.credential = std::move(credential);
  result.mechanism = mechanism;
  result.payload = payload.form;
  if (payload.form == PayloadForm::sha256 && !from_hex(payload.sha256, result.payload_sha256)) {
    return error(Errc::internal, "a checked hash is no hash");
  }
  return result;
}

}  // namespace

Result<Authenticated> anonymous_payload(const RequestToSign& request) {
  TRY_LET(const PayloadClaim payload, read_anonymous_payload_claim(request));
  return accepted(nullptr, Mechanism::header, payload);
}

const Credential& nobody() {
  static const Credential kNobody{.serial = identity::next_serial(),
                                  .secret_key = "the secret of a key that does not exist"};
  return kNobody;
}

Result<CredentialPtr> SignatureAuthenticator::authenticate(const FormSignature& form) const {
  const bool is_version_4 = !form.credential.empty();
  SignatureClaim claim{.access_key = form.access_key};
  if (is_version_4 && (!read_credential(form.credential, claim) || claim.scope.service != "s3")) {
    return invalid_argument("The credential must have the form KEY/YYYYMMDD/REGION/s3/aws4_request.",
                            "X-Amz-Credential", form.credential);
  }
  TRY_LET(CredentialPtr found, credentials_.find(claim.access_key, form.token));
  const std::string& secret = found ? found->secret_key : nobody().secret_key;
  const std::string expected = is_version_4 ? sign(derive_signing_key(secret, claim.scope), form.policy)
                                            : to_base64(hmac_sha1(secret, form.policy));
  const bool right = equal_in_constant_time(expected, form.signature);
  if (!found) return unknown_access_key(claim.access_key);
  if (!right) return mismatch(claim.access_key, form.signature, std::string(form.policy));
  return found;
}

Result<Authenticated> SignatureAuthenticator::authenticate(const RequestToSign& request, UnixMs now) const {
  const auto mechanism = read_mechanism(request);
  if (!mechanism) return mechanism.error();
  return is_version_2(*mechanism) ? authenticate_version_2(request, *mechanism, now)
                                  : authenticate_version_4(request, *mechanism, now);
}

Result<Authenticated> SignatureAuthenticator::authenticate_version_2(const RequestToSign& request, Mechanism mechanism,
                                                                     UnixMs now) const {
  const auto claim = read_version_2_claim(request, mechanism, now);
  if (!claim) return claim.error();
  const auto payload = read_payload_claim(request, mechanism);
  if (!payload) return payload.error();
  TRY_LET(const CredentialPtr found, credentials_.find(claim->access_key, read_token(request, mechanism)));
  const bool right = version_2_signature_is(request, *claim, found ? found->secret_key : nobody().secret_key);
  if (!found) return unknown_access_key(claim->access_key);
  if (!right) return mismatch(request, *claim);
  return accepted(found, mechanism, *payload);
}

Result<Authenticated> SignatureAuthenticator::authenticate_version_4(const RequestToSign& request, Mechanism mechanism,
                                                                     UnixMs now) const {
  const auto claim = read_claim(request, mechanism, now);
  if (!claim) return claim.error();
  const auto payload = read_payload_claim(request, mechanism);
  if (!payload) return payload.error();

  TRY_LET(CredentialPtr found, credentials_.find(claim->access_key, claim->token));
  const Credential& credential = found ? *found : nobody();
  SigningKeyCache& cache = SigningKeyCache::for_this_thread();
  const SigningKey* cached = cache.find(credential.serial, claim->scope);
  const SigningKey key = cached ? *cached : derive_signing_key(credential.secret_key, claim->scope);
  const bool right = signature_is(request, *claim, *payload, key);
  if (!found) return unknown_access_key(claim->access_key);
  if (!right) return mismatch(request, *claim, *payload);
  if (!cached) {
    cache.remember(credential.serial, claim->scope, key);
    if (cache.find(nobody().serial, claim->scope) == nullptr) {
      cache.remember(nobody().serial, claim->scope, derive_signing_key(nobody().secret_key, claim->scope));
    }
  }
  auto result = accepted(std::move(found), mechanism, *payload);
  if (!result) return result;
  result->token = claim->token;
  result->signed_ms = claim->time.unix_ms();
  if (payload->form == PayloadForm::streaming_signed || payload->form == PayloadForm::streaming_signed_trailer) {
    result->chunk_seed = ChunkSeed{key, claim->time, std::string(claim->scope.text), std::string(claim->signature)};
  }
  return result;
}

}  // namespace firn::gateway
