#include "firn/outbound/s3_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "firn/base/ascii.h"
#include "firn/base/assert.h"
#include "firn/base/clock.h"
#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/outbound/signer.h"
#include "s3/chunked_body.h"
#include "s3/credentials.h"
#include "s3/responses.h"

namespace firn::outbound {
namespace {

constexpr std::size_t kRegionBytesMax = 63;

bool is_success(const Response& response) { return response.status / 100 == 2; }

/// Without the scheme's default port, which proxies drop.
std::string host_header(const Origin& origin) {
  std::string text = origin.text();
  if (origin.port == (origin.tls ? 443 : 80)) text.erase(text.rfind(':'));
  return text.substr(text.find("//") + 2);
}

std::string range_header(S3Range range) {
  if (!range.offset) return fmt::format("bytes=-{}", range.length);
  return fmt::format("bytes={}-{}", *range.offset, *range.offset + range.length - 1);
}

/// Nothing unless the response carries exactly the part of `wanted` that lies within the object.
std::optional<ContentRange> served_range(const Response& response, S3Range wanted) {
  std::optional<ContentRange> served = parse_content_range(response.header("content-range"));
  if (const auto bytes = parse_number(response.header("content-length")); response.status == 200 && bytes && !served) {
    served = {{0, *bytes}, *bytes};
  }
  if (!served) return std::nullopt;
  const std::uint64_t total = served->object_bytes;
  const std::uint64_t offset = std::min(total, wanted.offset.value_or(total - std::min(total, wanted.length)));
  if (served->range != ByteRange{offset, std::min(wanted.length, total - offset)}) return std::nullopt;
  return served;
}

bool is_virtual(const S3Bucket& bucket) { return bucket.options.virtual_host && !bucket.name.empty(); }

Origin origin_of(Origin origin, const S3Bucket& bucket) {
  if (is_virtual(bucket)) origin.host = lower_case(percent_encode(bucket.name)) + '.' + origin.host;
  return origin;
}

Target target_for(Target target, const S3Bucket& bucket) {
  target.origin = origin_of(target.origin, bucket);
  target.proxy = parse_proxy(bucket.options.proxy).value();
  return target;
}

}  // namespace

S3Client::S3Client(const boost::asio::any_io_executor& executor, const Target& target, S3Bucket bucket)
    : origin_(origin_of(target.origin, bucket)),
      bucket_(std::move(bucket)),
      credentials_(std::make_shared<CredentialSource>(executor, target, bucket_)),
      http_(std::make_shared<Client>(executor, target_for(target, bucket_))) {}

S3Client::S3Client(const S3Client& other, std::string bucket, std::string region)
    : origin_(other.origin_),
      bucket_{std::move(bucket), std::move(region), other.bucket_.access_key, other.bucket_.secret_key,
              other.bucket_.options},
      credentials_(other.credentials_),
      http_(other.http_) {
  FIRN_ASSERT(!bucket_.options.virtual_host);
}

S3Client::~S3Client() = default;

void S3Client::close() {
  http_->close();
  credentials_->close();
}

Request S3Client::sign(std::string method, std::string_view key, Fields query, Fields headers) const {
  headers.emplace_back("host", host_header(origin_));
  std::string path =
      is_virtual(bucket_) ? fmt::format("/{}", key) : fmt::format("/{}{}{}", bucket_.name, key.empty() ? "" : "/", key);
  std::ranges::sort(query);
  const UnsignedRequest plain{std::move(method), std::move(path), std::move(query), std::move(headers)};
  return {.method = plain.method,
          .path = encoded_path(plain),
          .headers = plain.headers,
          .idempotent = true,
          .response_bytes_max = key.empty() ? kListingBytesMax : kErrorBytesMax,
          .transient_status = 500,  // S3's InternalError.
          .authorize = std::bind_front(&S3Client::authorize, this, plain)};
}

Task<Headers> S3Client::authorize(UnsignedRequest request) const {
  CO_TRY_LET(const Credentials credentials, co_await credentials_->current());
  const std::string& token = credentials.session_token;
  if (!token.empty()) request.headers.emplace_back("x-amz-security-token", token);
  const sigv4::Signer signer{credentials.access_key, credentials.secret_key, bucket_.region};
  Headers added = signature_headers(request, signer, system_clock_source().now_unix_ms());
  if (!token.empty()) added.emplace_back("x-amz-security-token", token);
  co_return added;
}

Error S3Client::rejection(const Response& response) const {
  const Error parsed = parse_error(response.status, credentials_->masked(response.body), bucket_.secret_key);
  std::string message = fmt::format("{}: {}", origin_.text(), parsed.message);
  const std::string_view region = response.header("x-amz-bucket-region");
  if (response.status / 100 == 3 && !region.empty()) {
    message += fmt::format(" (the bucket's region is {})", percent_encode(region.substr(0, kRegionBytesMax)));
  }
  return client_error(parsed.code, std::move(message));
}

Error S3Client::invalid_response(std::string_view reason) const {
  return client_error(Errc::io_error, fmt::format("{}: {}", origin_.text(), reason));
}

Task<> S3Client::put(const S3Put& put, BodyProducer& body) {
  Fields headers;
  headers.emplace_back("content-type", "application/octet-stream");
  if (!put.storage_class.empty()) headers.emplace_back("x-amz-storage-class", put.storage_class);
  if (!put.md5.empty()) headers.emplace_back("content-md5", to_base64(put.md5));
  const bool chunked = static_cast<bool>(put.trailing_crc32c);
  headers.emplace_back("x-amz-content-sha256", chunked ? "STREAMING-UNSIGNED-PAYLOAD-TRAILER" : "UNSIGNED-PAYLOAD");
  if (chunked) {
    headers.emplace_back("content-encoding", "aws-chunked");
    headers.emplace_back("x-amz-decoded-content-length", std::to_string(put.length_bytes));
    headers.emplace_back("x-amz-trailer", "x-amz-checksum-crc32c");
  }
  const Request request = sign("PUT", put.key, {}, std::move(headers));
  ChunkedBody encoded(put, body);
  BodyProducer& sent = chunked ? encoded : body;
  const std::uint64_t sent_bytes = chunked ? encoded.encoded_bytes() : put.length_bytes;
  CO_TRY_LET(const Response response, co_await http_->upload(request, sent_bytes, sent));
  if (!is_success(response)) co_return rejection(response);
  co_return Unit{};
}

Task<S3Download> S3Client::get(const std::string& key, S3Range range) {
  Fields headers;
  headers.emplace_back("range", range_header(range));
  Request request = sign("GET", key, {}, std::move(headers));
  CO_TRY_LET(std::unique_ptr<Download> download, co_await http_->download(std::move(request)));
  if (!is_success(download->head())) {
    Buffer text(kErrorBytesMax);
    CO_TRY_LET(const std::size_t count, co_await download->read(text.span()));
    Response response = download->head();
    response.body = as_text(text.view().first(count));
    co_return rejection(response);
  }
  const auto served = served_range(download->head(), range);
  if (!served) co_return invalid_response("the response does not have the requested range");
  co_return S3Download{std::move(download), served->range, served->object_bytes};
}

Task<std::uint64_t> S3Client::head(const std::string& key) {
  const Request request = sign("HEAD", key, {}, {});
  CO_TRY_LET(const Response response, co_await http_->send(request));
  if (response.status == 404) co_return client_error(Errc::no_such_key, rejection(response).message);
  if (!is_success(response)) co_return rejection(response);
  const auto bytes = parse_number(response.header("content-length"));
  if (!bytes) co_return invalid_response("the response has no Content-Length");
  co_return *bytes;
}

Task<> S3Client::remove(const std::string& key, const std::string& version_id) {
  FIRN_ASSERT(!key.empty());  // That would delete the bucket.
  Fields query;
  if (!version_id.empty()) query.emplace_back("versionId", version_id);
  const Request request = sign("DELETE", key, std::move(query), {});
  CO_TRY_LET(const Response response, co_await http_->send(request));
  if (is_success(response)) co_return Unit{};
  Error failure = rejection(response);
  if (failure.code == Errc::no_such_key || failure.code == Errc::no_such_version) co_return Unit{};
  co_return failure;
}

Task<S3Page> S3Client::list_objects(const std::string& prefix, const S3Marker& after) {
  Fields query{{"list-type", "2"}, {"prefix", prefix}};
  if (!after.token.empty()) query.emplace_back("continuation-token", after.token);
  return list(std::move(query));
}

Task<S3Page> S3Client::list_versions(const std::string& prefix, const S3Marker& after) {
  Fields query{{"versions", ""}, {"prefix", prefix}};
  if (!after.token.empty()) query.emplace_back("key-marker", after.token);
  if (!after.version_id.empty()) query.emplace_back("version-id-marker", after.version_id);
  return list(std::move(query));
}

Task<S3Page> S3Client::list(Fields query) {
  const Request request = sign("GET", {}, std::move(query), {});
  CO_TRY_LET(const Response response, co_await http_->send(request));
  if (!is_success(response)) co_return rejection(response);
  std::optional<S3Page> page = parse_listing(response.body);
  if (!page) co_return invalid_response("the response is not an S3 listing");
  co_return *std::move(page);
}

}  // namespace firn::outbound
