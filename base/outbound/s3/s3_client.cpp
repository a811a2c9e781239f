#include "firn/outbound/s3_client.h"

#include <fmt/format.h>

#include <algorithm>

#include "firn/base/clock.h"
#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/outbound/signer.h"
#include "s3/chunked_body.h"
#include "s3/responses.h"

namespace firn::outbound {
namespace {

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

}  // namespace

S3Client::S3Client(const boost::asio::any_io_executor& executor, const Target& target, S3Bucket bucket)
    : origin_(target.origin), bucket_(std::move(bucket)), http_(executor, target) {}

Request S3Client::sign(std::string method, std::string_view key, Fields query, Fields headers) const {
  headers.emplace_back("host", host_header(origin_));
  const std::string path = fmt::format("/{}{}{}", bucket_.name, key.empty() ? "" : "/", key);
  std::ranges::sort(query);
  Request request =
      sign_v4({std::move(method), path, std::move(query), std::move(headers)},
              {bucket_.access_key, bucket_.secret_key, bucket_.region}, system_clock_source().now_unix_ms());
  request.idempotent = true;
  request.response_bytes_max = key.empty() ? kListingBytesMax : kErrorBytesMax;
  return request;
}

Error S3Client::rejection(const Response& response) const {
  const Error parsed = parse_error(response.status, response.body, bucket_.secret_key);
  return client_error(parsed.code, fmt::format("{}: {}", origin_.text(), parsed.message));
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
  CO_TRY_LET(const Response response, co_await http_.upload(request, sent_bytes, sent));
  if (!is_success(response)) co_return rejection(response);
  co_return Unit{};
}

Task<S3Download> S3Client::get(const std::string& key, S3Range range) {
  Fields headers;
  headers.emplace_back("range", range_header(range));
  Request request = sign("GET", key, {}, std::move(headers));
  CO_TRY_LET(std::unique_ptr<Download> download, co_await http_.download(std::move(request)));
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
  CO_TRY_LET(const Response response, co_await http_.send(request));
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
  CO_TRY_LET(const Response response, co_await http_.send(request));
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
  CO_TRY_LET(const Response response, co_await http_.send(request));
  if (!is_success(response)) co_return rejection(response);
  std::optional<S3Page> page = parse_listing(response.body);
  if (!page) co_return invalid_response("the response is not an S3 listing");
  co_return *std::move(page);
}

}  // namespace firn::outbound
