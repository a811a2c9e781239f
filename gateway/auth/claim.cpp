#include "auth/claim.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/time_formats.h"
#include "s3/error_elements.h"
#include "s3/header_value.h"

namespace firn::gateway {
namespace {

using boost::beast::iequals;

constexpr std::string_view kAlgorithm = "AWS4-HMAC-SHA256";
constexpr std::string_view kScopeService = "s3";
constexpr std::string_view kNoSignature = "no signature";
constexpr std::string_view kAmzPrefix = "x-amz-";

Error header_malformed(const char* what) {
  return client_error(Errc::authorization_header_malformed,
                      std::string("The authorization header is malformed; ") + what);
}

Error query_malformed(const char* what) { return client_error(Errc::authorization_query_parameters_error, what); }

/// "Credential=…, SignedHeaders=…, Signature=…" in any order, separated by commas with or without spaces.
Result<> read_authorization_fields(std::string_view rest, SignatureClaim& claim) {
  std::string_view credential;
  while (!rest.empty()) {
    const std::size_t comma = std::min(rest.find(','), rest.size());
    const std::string_view piece = trimmed(rest.substr(0, comma));
    rest.remove_prefix(std::min(comma + 1, rest.size()));
    const std::size_t equals = piece.find('=');
    if (equals == std::string_view::npos) return header_malformed("a field has no value.");
    const std::string_view name = piece.substr(0, equals);
    const std::string_view value = piece.substr(equals + 1);
    if (name == "Credential") credential = value;
    if (name == "SignedHeaders") claim.signed_headers = value;
    if (name == "Signature") claim.signature = value;
  }
  if (credential.empty()) return header_malformed("missing Credential.");
  if (claim.signed_headers.empty()) return header_malformed("missing SignedHeaders.");
  if (claim.signature.empty()) return header_malformed("missing Signature.");
  if (!read_credential(credential, claim)) {
    return header_malformed(
        "the Credential is mal-formed; expecting \"<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request\".");
  }
  return {};
}

Result<SignatureClaim> read_header_claim(const RequestToSign& request, std::string_view authorization, UnixMs now,
                                         std::span<const std::string_view> services) {
  if (!authorization.starts_with(kAlgorithm) || authorization.size() == kAlgorithm.size() ||
      authorization[kAlgorithm.size()] != ' ') {
    return client_error(Errc::invalid_argument, "Unsupported Authorization Type");
  }
  SignatureClaim claim;
  if (auto read = read_authorization_fields(authorization.substr(kAlgorithm.size()), claim); !read) {
    return std::move(read).error();
  }
  if (claim.scope.service != kScopeService && std::ranges::find(services, claim.scope.service) == services.end()) {
    return header_malformed("incorrect service. This endpoint belongs to \"s3\".");
  }
  const std::string_view amz_date = trimmed(header(request.headers, "x-amz-date"));
  const auto time = amz_date.empty() ? SigningTime::from_date_header(trimmed(header(request.headers, "Date")))
                                     : SigningTime::from_amz_date(amz_date);
  if (!time) {
    return client_error(Errc::access_denied, "AWS authentication requires a valid Date or x-amz-date header");
  }
  claim.time = *time;
  if (claim.scope.day != claim.time.day()) {
    return header_malformed("the date of the Credential is not the date of the request.");
  }
  if (auto fresh = check_skew(claim.time, now); !fresh) return std::move(fresh).error();
  return claim;
}

Result<std::chrono::seconds> read_expires(std::string_view text) {
  std::int64_t seconds = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), seconds);
  const bool whole = end == text.data() + text.size() && !text.empty();
  if (whole && (failure == std::errc::result_out_of_range || seconds > kPresignedMax.count())) {
    return query_malformed(
        "X-Amz-Expires must be less than a week (in seconds); that is, the given X-Amz-Expires must be "
        "less than 604800 seconds");
  }
  if (!whole || failure != std::errc{}) return query_malformed("X-Amz-Expires should be a number");
  if (seconds < 0) return query_malformed("X-Amz-Expires must be non-negative");
  return std::chrono::seconds(seconds);
}

/// Whether the moment a presigned request may be used is now.
Result<> check_validity(const SignatureClaim& claim, UnixMs now) {
  if (claim.time.unix_ms() - now > std::chrono::milliseconds(kClockSkewMax).count()) {
    return client_error(Errc::access_denied, "Request is not valid yet");
  }
  const UnixMs expiry = claim.time.unix_ms() + std::chrono::milliseconds(claim.expires).count();
  if (now <= expiry) return {};
  return with_elements(expired(expiry, now), {{"X-Amz-Expires", std::to_string(claim.expires.count())}});
}

Result<SignatureClaim> read_presigned_claim(const RequestToSign& request, UnixMs now) {
  const std::string* algorithm = request.query.find("X-Amz-Algorithm");
  const std::string* credential = request.query.find("X-Amz-Credential");
  const std::string* date = request.query.find("X-Amz-Date");
  const std::string* expires = request.query.find("X-Amz-Expires");
  const std::string* signed_headers = request.query.find("X-Amz-SignedHeaders");
  const std::string* signature = request.query.find("X-Amz-Signature");
  if (!algorithm || !credential || !date || !expires || !signed_headers || !signature || signed_headers->empty()) {
    return query_malformed(
        "Query-string authentication version 4 requires the X-Amz-Algorithm, X-Amz-Credential, X-Amz-Signature, "
        "X-Amz-Date, X-Amz-SignedHeaders, and X-Amz-Expires parameters.");
  }
  if (*algorithm != kAlgorithm) return query_malformed("X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\"");
  SignatureClaim claim;
  claim.signed_headers = *signed_headers;
  claim.signature = *signature;
  if (!read_credential(*credential, claim)) {
    return query_malformed(
        "Error parsing the X-Amz-Credential parameter; the Credential is mal-formed; expecting "
        "\"<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request\".");
  }
  if (claim.scope.service != kScopeService) {
    return query_malformed(
        "Error parsing the X-Amz-Credential parameter; incorrect service. This endpoint belongs to "
        "\"s3\".");
  }
  const auto time = SigningTime::from_amz_date(*date);
  if (!time) return query_malformed("X-Amz-Date must be in the ISO8601 Long Format \"yyyyMMdd'T'HHmmss'Z'\"");
  claim.time = *time;
  if (claim.scope.day != claim.time.day()) {
    return query_malformed("Invalid credential date. This date is not the same as X-Amz-Date.");
  }
  auto seconds = read_expires(*expires);
  if (!seconds) return std::move(seconds).error();
  claim.expires = *seconds;
  if (auto valid = check_validity(claim, now); !valid) return std::move(valid).error();
  return claim;
}

constexpr std::ptrdiff_t kSignedHeadersMax = 256;  // As limits::kHeaderFieldsMax.

/// Whether a header changes nothing that its signature could protect: the payload's hash is a line of the canonical
/// request of its own, and an empty token is no token.
bool may_stay_unsigned(std::string_view name, std::string_view value) {
  if (iequals({name.data(), name.size()}, "x-amz-content-sha256")) return true;
  return iequals({name.data(), name.size()}, "x-amz-security-token") && trimmed(value).empty();
}

Error unsigned_headers(std::string names) {
  return with_elements(
      client_error(Errc::access_denied, "There were headers present in the request which were not signed"),
      {{"HeadersNotSigned", std::move(names)}});
}

Result<> check_signed_headers(const RequestToSign& request, std::string_view signed_headers) {
  // Each header is searched for in this list, so it has the same limit as the headers.
  if (std::count(signed_headers.begin(), signed_headers.end(), ';') >= kSignedHeadersMax) return unsigned_headers({});
  if (!names(signed_headers, "host")) return unsigned_headers("host");
  std::string missing;
  for (const auto& field : request.headers) {
    const std::string_view name(field.name_string().data(), field.name_string().size());
    const bool is_amz = iequals(name.substr(0, kAmzPrefix.size()), "x-amz-");
    if (!is_amz && !iequals(name, "x-minio-force-delete")) continue;
    if (names(signed_headers, name) || may_stay_unsigned(name, field.value())) continue;
    missing.append(missing.empty() ? "" : ", ").append(name);
  }
  if (missing.empty()) return {};
  return unsigned_headers(std::move(missing));
}

/// An If-Range that does not match turns a range request into one for the whole object, so the holder of a URL that
/// was presigned for one range must not add it.
bool may_widen_signed_range(const RequestToSign& request, std::string_view signed_headers) {
  if (header(request.headers, "If-Range").empty() || names(signed_headers, "if-range")) return false;
  return names(signed_headers, "range") || std::ranges::any_of(request.query.parameters(), [](const auto& given) {
           return iequals(given.name, "range");
         });
}

bool is_sha256_text(std::string_view text) {
  constexpr std::size_t kDigits = 64;
  if (text.size() != kDigits) return false;
  unsigned char others = 0;  // No early exit, so that the loop is vectorized.
  for (std::size_t i = 0; i < kDigits; ++i) {
    const bool is_number = static_cast<unsigned char>(text[i] - '0') < 10;
    const bool is_letter = static_cast<unsigned char>((text[i] | 0x20) - 'a') < 6;
    others |= static_cast<unsigned char>(is_number == is_letter);
  }
  return others == 0;
}

/// The claim for a body that is not aws-chunked. Its hash can be in the header and, in any letter case, in the query.
/// It is verified wherever it is, also when the signature has UNSIGNED-PAYLOAD in its place.
Result<PayloadClaim> whole_payload_claim(const RequestToSign& request, std::string_view signed_text) {
  constexpr std::string_view kName = "x-amz-content-sha256";
  std::string_view hash = signed_text;
  if (!is_sha256_text(hash)) hash = {};
  const auto agrees = [&hash](std::string_view stated) {
    if (stated == hash || iequals(stated, hash) || !is_sha256_text(stated)) return true;
    return std::exchange(hash, stated).empty();
  };
  bool consistent = agrees(trimmed(header(request.headers, kName)));
  for (const auto& parameter : request.query.parameters()) {
    if (iequals(parameter.name, kName)) consistent = consistent && agrees(parameter.value);
  }
  if (!consistent) return invalid_argument("x-amz-content-sha256 has more than one value.", kName, hash);
  return PayloadClaim{hash.empty() ? PayloadForm::unsigned_payload : PayloadForm::sha256, signed_text, hash};
}

}  // namespace

// The key itself may hold slashes, the four parts after it don't.
bool read_credential(std::string_view text, SignatureClaim& claim) {
  std::size_t slash = text.size();
  for (int part = 0; part < 4; ++part) {
    if (slash == 0 || slash == std::string_view::npos) return false;
    slash = text.rfind('/', slash - 1);
  }
  if (slash == 0 || slash == std::string_view::npos) return false;
  const auto scope = parse_scope(text.substr(slash + 1));
  if (!scope) return false;
  claim.access_key = text.substr(0, slash);
  claim.scope = *scope;
  return true;
}

bool names(std::string_view signed_headers, std::string_view name) {
  while (!signed_headers.empty()) {
    const std::size_t end = std::min(signed_headers.find(';'), signed_headers.size());
    if (iequals({signed_headers.data(), end}, {name.data(), name.size()})) return true;
    signed_headers.remove_prefix(std::min(end + 1, signed_headers.size()));
  }
  return false;
}

Error expired(UnixMs expiry, UnixMs now) {
  return with_elements(client_error(Errc::request_expired, "Request has expired"),
                       {{"Expires", iso8601(expiry)}, {"ServerTime", iso8601(now)}});
}

Result<> check_skew(const SigningTime& time, UnixMs now) {
  const UnixMs skew_max = std::chrono::milliseconds(kClockSkewMax).count();
  if (now - time.unix_ms() <= skew_max && time.unix_ms() - now <= skew_max) return {};
  return with_elements(client_error(Errc::request_time_too_skewed,
                                    "The difference between the request time and the current time is too large."),
                       {{"RequestTime", std::string(time.text())},
                        {"ServerTime", iso8601(now)},
                        {"MaxAllowedSkewMilliseconds", std::to_string(skew_max)}});
}

Result<Mechanism> read_mechanism(const RequestToSign& request) {
  const std::string_view authorization = trimmed(header(request.headers, "Authorization"));
  const bool in_header = !authorization.empty();
  const bool in_query = request.query.find("X-Amz-Algorithm") || request.query.find("X-Amz-Signature") ||
                        request.query.find("X-Amz-Credential");
  const bool by_version_2 = request.query.find("AWSAccessKeyId") || request.query.find("Signature");
  if (in_header + in_query + by_version_2 > 1) {
    return client_error(Errc::invalid_argument,
                        "Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, Signature query "
                        "string parameter or the Authorization header should be specified");
  }
  if (in_header) return authorization.starts_with("AWS ") ? Mechanism::header_version_2 : Mechanism::header;
  if (in_query) return Mechanism::presigned;
  if (by_version_2) return Mechanism::presigned_version_2;
  return error(Errc::access_denied, std::string(kNoSignature));
}

bool is_unsigned(const Error& failure) { return failure.code == Errc::access_denied && failure.detail == kNoSignature; }

Result<SignatureClaim> read_claim(const RequestToSign& request, Mechanism mechanism, UnixMs now,
                                  std::span<const std::string_view> services) {
  auto claim = mechanism == Mechanism::presigned
                   ? read_presigned_claim(request, now)
                   : read_header_claim(request, trimmed(header(request.headers, "Authorization")), now, services);
  if (!claim) return claim;
  claim->token = read_token(request, mechanism);
  if (auto covered = check_signed_headers(request, claim->signed_headers); !covered) return std::move(covered).error();
  if (mechanism == Mechanism::presigned && may_widen_signed_range(request, claim->signed_headers)) {
    return unsigned_headers("if-range");
  }
  return claim;
}

std::string_view read_token(const RequestToSign& request, Mechanism mechanism) {
  const std::string_view in_header = trimmed(header(request.headers, "x-amz-security-token"));
  if (!in_header.empty() || !is_presigned(mechanism)) return in_header;
  for (const auto& candidate : request.query.parameters()) {
    if (iequals(candidate.name, "x-amz-security-token") && !candidate.value.empty()) return candidate.value;
  }
  return {};
}

Result<PayloadClaim> read_anonymous_payload_claim(const RequestToSign& request) {
  constexpr std::string_view kUnsignedChunks = "STREAMING-UNSIGNED-PAYLOAD-TRAILER";
  const std::string_view text = trimmed(header(request.headers, "x-amz-content-sha256"));
  if (text == kUnsignedChunks) return PayloadClaim{PayloadForm::streaming_unsigned_trailer, kUnsignedChunks};
  return read_payload_claim(request, Mechanism::presigned_version_2);
}

Result<PayloadClaim> read_payload_claim(const RequestToSign& request, Mechanism mechanism) {
  const bool needed = mechanism == Mechanism::header;
  std::string_view text = trimmed(header(request.headers, "x-amz-content-sha256"));
  if (mechanism == Mechanism::presigned) {
    if (const std::string* in_query = request.query.find("X-Amz-Content-Sha256")) text = *in_query;
  }
  if (text.empty() && !needed) text = "UNSIGNED-PAYLOAD";
  if (text.empty()) {
    return client_error(Errc::invalid_request, "Missing required header for this request: x-amz-content-sha256");
  }
  if (text == "UNSIGNED-PAYLOAD" || is_sha256_text(text)) return whole_payload_claim(request, text);
  // Streaming needs Signature V4 in the header. With other mechanisms the trailers would be unauthenticated.
  if (!needed && text.starts_with("STREAMING-")) {
    return client_error(Errc::access_denied, "A request signed like this can't have a streaming payload.");
  }
  if (text == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD") return PayloadClaim{PayloadForm::streaming_signed, text};
  if (text == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER") {
    return PayloadClaim{PayloadForm::streaming_signed_trailer, text};
  }
  if (text == "STREAMING-UNSIGNED-PAYLOAD-TRAILER") return PayloadClaim{PayloadForm::streaming_unsigned_trailer, text};
  return client_error(
      Errc::invalid_argument,
      "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, STREAMING-AWS4-HMAC-SHA256-PAYLOAD, "
      "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER, STREAMING-UNSIGNED-PAYLOAD-TRAILER or a valid sha256 "
      "value.");
}

}  // namespace firn::gateway
