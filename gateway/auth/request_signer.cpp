#include "firn/gateway/request_signer.h"

#include "auth/signature_v4.h"
#include "auth/uri_encoding.h"
#include "firn/base/assert.h"
#include "firn/base/digest.h"
#include "s3/timestamps.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kSignedHeaders = "host;x-amz-content-sha256;x-amz-date";
/// Any region is accepted; this is the one that clients send when nobody names one.
constexpr std::string_view kRegion = "us-east-1";

std::string query_of(const OutgoingRequest& request) {
  std::string query;
  for (const auto& [name, value] : request.parameters) {
    if (!query.empty()) query.push_back('&');
    append_percent_encoded(query, name);
    query.push_back('=');
    append_percent_encoded(query, value);
  }
  return query;
}

}  // namespace

SignedRequest sign_request(const OutgoingRequest& request, const RootCredential& credential, UnixMs now) {
  const std::string date = amz_date(now);
  const auto time = SigningTime::from_amz_date(date);
  FIRN_ASSERT(time.has_value());
  const std::string raw_query = query_of(request);
  const std::string payload_hash = to_hex(sha256(as_bytes(request.body)));
  SignedRequest result{
      .target = request.path + (raw_query.empty() ? "" : "?" + raw_query),
      .headers = {{"Host", request.host}, {"x-amz-date", date}, {"x-amz-content-sha256", payload_hash}}};
  Fields fields;
  for (const auto& [name, value] : result.headers) fields.insert(name, value);
  const Query query;  // Only a presigned request keeps its signature there.
  std::string canonical;
  const bool bounded = append_canonical_request(
      canonical,
      {.method = request.method, .raw_path = request.path, .raw_query = raw_query, .query = query, .headers = fields},
      kSignedHeaders, payload_hash, PathSpelling::reencoded);
  FIRN_ASSERT(bounded);
  result.headers.emplace_back("Authorization", authorization_header({credential.access_key, credential.secret_key},
                                                                    *time, kRegion, kSignedHeaders, canonical));
  return result;
}

}  // namespace firn::gateway
