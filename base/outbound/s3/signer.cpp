#include "s3/signer.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <string_view>

#include "firn/base/digest.h"

namespace firn::outbound {
namespace {

constexpr std::string_view kPayloadHeader = "x-amz-content-sha256";

std::string amz_date(UnixMs now) {
  const std::time_t seconds = now / 1000;
  std::tm time{};
  gmtime_r(&seconds, &time);
  return fmt::format("{:04}{:02}{:02}T{:02}{:02}{:02}Z", time.tm_year + 1900, time.tm_mon + 1, time.tm_mday,
                     time.tm_hour, time.tm_min, time.tm_sec);
}

std::string canonical_query(std::vector<std::pair<std::string, std::string>> query) {
  for (auto& field : query) field = {percent_encode(field.first), percent_encode(field.second)};
  std::ranges::sort(query);
  std::string text;
  for (const auto& [name, value] : query) text += fmt::format("{}{}={}", text.empty() ? "" : "&", name, value);
  return text;
}

}  // namespace

Request sign_v4(UnsignedRequest request, const S3Bucket& bucket, UnixMs now) {
  auto& headers = request.headers;
  const auto stated = std::ranges::find_if(headers, [](const auto& each) { return each.first == kPayloadHeader; });
  const std::string payload = stated == headers.end() ? to_hex(sha256({})) : stated->second;
  if (stated == headers.end()) headers.emplace_back(kPayloadHeader, payload);
  const std::string date = amz_date(now), day = date.substr(0, date.find('T'));
  headers.emplace_back("x-amz-date", date);
  std::ranges::sort(headers);

  std::string names, lines;
  for (const auto& [name, value] : headers) {
    names += (names.empty() ? "" : ";") + name;
    lines += fmt::format("{}:{}\n", name, value);
  }
  const std::string path = percent_encode(request.path, "/"), query = canonical_query(std::move(request.query));
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, query, lines, names, payload);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, bucket.region);
  const std::string text =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", date, scope, to_hex(sha256(as_bytes(canonical))));
  std::string key = hmac_sha256(hmac_sha256("AWS4" + bucket.secret_key, day), bucket.region);
  key = hmac_sha256(hmac_sha256(key, "s3"), "aws4_request");
  headers.emplace_back("authorization", fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                                                    bucket.access_key, scope, names, to_hex(hmac_sha256(key, text))));
  return {.method = std::move(request.method),
          .path = query.empty() ? path : path + "?" + query,
          .headers = std::move(headers)};
}

}  // namespace firn::outbound
