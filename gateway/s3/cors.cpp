#include "s3/cors.h"

#include "firn/metadata/dialect.h"
#include "firn/objects/store.h"
#include "s3/bucket_settings.h"
#include "s3/cors_rules.h"
#include "s3/error_elements.h"
#include "s3/minio/dialect.h"
#include "s3/request_access.h"
#include "s3/request_reads.h"

namespace firn::gateway {

namespace {

using Headers = std::vector<std::pair<std::string, std::string>>;

constexpr const char* kVary = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method";

/// MinIO allows every origin. Any web page could sign with a well-known credential, so then only local ones are
/// allowed.
const std::string& minio_rules(const Request& request) {
  static const std::string kEvery = cors_for_origins({"*"});
  static const std::string kLocal = cors_for_origins({"http://localhost", "http://localhost:*", "https://localhost",
                                                      "https://localhost:*", "http://127.0.0.1", "http://127.0.0.1:*"});
  return request.has_well_known_root ? kLocal : kEvery;
}

struct FoundRules {
  std::string value;        ///< Empty if there are none.
  bool like_minio = false;  ///< They are the server's, for a bucket with MinIO's dialect.
};

/// The bucket's own rules, or else the server's. A missing bucket responds like a new one, so that unauthenticated
/// clients do not learn whether it exists.
Task<FoundRules> find_rules(const Request& request) {
  const KnownBucket* bucket = nullptr;
  if (!request.bucket.empty()) bucket = co_await request.access->buckets().load(request.bucket);
  FoundRules rules{.value = std::string(request.default_cors), .like_minio = has_minio_dialect(request)};
  if (bucket != nullptr && bucket->found.code() != Errc::no_such_bucket) {
    if (!bucket->found) co_return bucket->found.error();
    CO_TRY_LET(auto own, co_await read_setting(*request.store, bucket->found->id, kCorsSetting, token_of(request)));
    if (own) co_return FoundRules{.value = std::move(own->value)};
  } else {
    CO_TRY_LET(const auto dialect, co_await metadata::default_dialect(metadata_of(request)));
    rules.like_minio = dialect == metadata::BucketDialect::minio;
  }
  if (rules.like_minio && rules.value.empty()) rules.value = minio_rules(request);
  co_return rules;
}

/// As on S3, Access-Control-Request-Method takes the place of the method in any request.
CorsRequest described_by(const Request& request, const FoundRules& rules) {
  const std::string_view asked = request.header("Access-Control-Request-Method");
  return {.origin = request.header("Origin"),
          .method = asked.empty() ? std::string_view(boost::beast::http::to_string(request.method)) : asked,
          .headers = request.header("Access-Control-Request-Headers"),
          .with_credentials = rules.like_minio};
}

Error forbidden(const char* message, std::string_view method, const char* resource_type) {
  return with_elements(client_error(Errc::cors_forbidden, message),
                       {{"Method", std::string(method)}, {"ResourceType", resource_type}});
}

}  // namespace

Task<Reply> preflight(Request& request) {
  if (request.header("Origin").empty()) {
    co_return client_error(Errc::bad_request, "Insufficient information. Origin request header needed.");
  }
  CO_TRY_LET(const FoundRules rules, co_await find_rules(request));
  const CorsRequest asked = described_by(request, rules);
  if (rules.value.empty())
    co_return forbidden("CORSResponse: CORS is not enabled for this bucket.", asked.method, "BUCKET");
  if (asked.method == "OPTIONS") co_return client_error(Errc::bad_request, "Invalid Access-Control-Request-Method.");
  Reply reply{.status = rules.like_minio ? 204U : 200U};
  CO_TRY_LET(reply.headers, match_cors(rules.value, asked));
  if (reply.headers.empty()) {
    co_return forbidden(
        "CORSResponse: This CORS request is not allowed. No CORS rule of the bucket allows this origin, method and "
        "headers.",
        asked.method, request.key.empty() ? "BUCKET" : "OBJECT");
  }
  reply.add("Vary", kVary);
  co_return reply;
}

bool is_cross_origin(const Request& request) {
  return !request.header("Origin").empty() && request.method != Verb::options;
}

Task<Headers> cors_headers(const Request& request) {
  CO_TRY_LET(const auto rules, co_await find_rules(request));
  if (rules.value.empty()) co_return Headers();
  CO_TRY_LET(Headers headers, match_cors(rules.value, described_by(request, rules)));
  headers.emplace_back("Vary", kVary);  // Without a match too, or a cache would serve that response to allowed origins.
  co_return headers;
}

Headers catalog_cors_headers(const Request& request) {
  if (request.default_cors.empty() || request.header("Origin").empty()) return {};
  Headers headers = match_cors(request.default_cors, described_by(request, {})).value_or(Headers());
  if (!headers.empty()) headers.emplace_back("Vary", kVary);
  return headers;
}

}  // namespace firn::gateway
