#include "firn/outbound/signer.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "firn/base/digest.h"
#include "firn/base/time_formats.h"

namespace firn::outbound {
namespace {

constexpr std::string_view kPayloadHeader = "x-amz-content-sha256";

std::string joined_query(const std::vector<std::pair<std::string, std::string>>& query) {
  std::string text;
  for (const auto& [name, value] : query) text += fmt::format("{}{}={}", text.empty() ? "" : "&", name, value);
  return text;
}

}  // namespace

Request sign_v4(UnsignedRequest request, const sigv4::Signer& signer, UnixMs now) {
  auto& headers = request.headers;
  const auto stated = std::ranges::find_if(headers, [](const auto& each) { return each.first == kPayloadHeader; });
  const std::string payload = stated == headers.end() ? to_hex(sha256(as_bytes(request.body))) : stated->second;
  if (stated == headers.end()) headers.emplace_back(kPayloadHeader, payload);
  const std::string date = amz_date(now);
  headers.emplace_back("x-amz-date", date);
  std::ranges::sort(headers);

  std::string names, lines;
  for (const auto& [name, value] : headers) {
    names += (names.empty() ? "" : ";") + name;
    lines += fmt::format("{}:{}\n", name, value);
  }
  for (auto& field : request.query) field = {percent_encode(field.first), percent_encode(field.second)};
  const std::string path = percent_encode(request.path, "/"), query = joined_query(request.query);
  std::ranges::sort(request.query);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, joined_query(request.query), lines, names, payload);
  headers.emplace_back("authorization", sigv4::authorization_header(signer, date, names, canonical));
  return {.method = std::move(request.method),
          .path = query.empty() ? path : path + "?" + query,
          .headers = std::move(headers),
          .body = std::move(request.body)};
}

}  // namespace firn::outbound
