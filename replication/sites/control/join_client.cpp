// The two plain HTTP requests of a pairing. The sites share no key yet.
#include <fmt/format.h>

#include <boost/asio/this_coro.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <string_view>
#include <utility>

#include "control/join.h"
#include "control/site_view.h"
#include "firn/base/digest.h"
#include "firn/base/json_reader.h"
#include "firn/metadata/wire.h"
#include "firn/outbound/client.h"
#include "firn/outbound/signer.h"

namespace firn::replication {
namespace {

constexpr std::chrono::milliseconds kIdentityTimeout{5'000};
/// The invited site asks for this one's identity meanwhile.
constexpr std::chrono::milliseconds kJoinTimeout{20'000};
constexpr std::size_t kJoinResponseBytesMax = 16 << 20;
constexpr std::size_t kFingerprintDigits = 64;
constexpr std::size_t kMessageBytesMax = 1024;

Task<outbound::Response> exchange(const Member& site, const outbound::Request& request,
                                  std::chrono::milliseconds timeout) {
  CO_TRY_LET(const outbound::Url url, outbound::parse_url(site.url));
  const auto executor = co_await boost::asio::this_coro::executor;
  outbound::Client client(executor,
                          {.origin = url.origin, .ca_pem = site.ca_pem, .stall_timeout = timeout, .timeout = timeout});
  auto response = co_await client.send(request);
  if (!response) co_return client_error(Errc::site_unreachable, problem_text(response.error()));
  co_return response;
}

/// The text of an element of S3's error document.
std::string element(std::string_view xml, std::string_view name) {
  const std::string open = fmt::format("<{}>", name);
  const std::size_t start = xml.find(open);
  if (start == std::string_view::npos) return {};
  xml.remove_prefix(start + open.size());
  std::string text(xml.substr(0, std::min(xml.find('<'), kMessageBytesMax)));
  for (const auto& [entity, character] :
       {std::pair{"&apos;", "'"}, {"&#39;", "'"}, {"&quot;", "\""}, {"&lt;", "<"}, {"&gt;", ">"}, {"&amp;", "&"}}) {
    for (std::size_t at = 0; (at = text.find(entity, at)) != std::string::npos; ++at) {
      text.replace(at, std::string_view(entity).size(), character);
    }
  }
  return text;
}

Error join_rejection(const Member& site, const outbound::Response& response) {
  const std::string code = element(response.body, "Code");
  if (code == "InvalidAccessKeyId" || code == "SignatureDoesNotMatch" || code == "AccessDenied") {
    return client_error(Errc::access_denied,
                        fmt::format("{} rejected the credential ({}); set FIRN_REMOTE_ACCESS_KEY and "
                                    "FIRN_REMOTE_SECRET_KEY to that of its administrator",
                                    site.url, code));
  }
  const std::string message = element(response.body, "Message");
  return client_error(Errc::site_conflict,
                      fmt::format("{} cannot join: {}", site.url,
                                  message.empty() ? fmt::format("HTTP status {}", response.status) : message));
}

bool decode_response(const std::string& body, JoinResponse& response) {
  const boost::json::value document = parse_json(body);
  const auto message = find_string(document, "message");
  std::string bytes;
  return message && from_base64(*message, bytes) && metadata::wire::decode(bytes, response);
}

}  // namespace

Task<std::string> fetch_fingerprint(Member site) {
  const outbound::Request request{.path = "/firn/site/v1/identity"};
  CO_TRY_LET(outbound::Response response, co_await exchange(site, request, kIdentityTimeout));
  if (response.status == 200 && response.body.size() == kFingerprintDigits) co_return std::move(response.body);
  if (response.status == 503) co_return client_error(Errc::site_unreachable, site.url + " is not ready; try again");
  co_return client_error(
      Errc::site_conflict,
      fmt::format("{} is not a Firn server, or runs a release without site replication (HTTP status {})", site.url,
                  response.status));
}

Task<JoinResponse> send_join(const JoinRequest& request, const gateway::RootCredential& administrator) {
  const Member& site = request.invited;
  CO_TRY_LET(const outbound::Url url, outbound::parse_url(site.url));
  const std::string origin = url.origin.text();
  outbound::Request http = outbound::sign_v4(
      {.method = "POST",
       .path = "/firn/admin/v1/site/join",
       .query = {},
       .headers = {{"host", origin.substr(origin.find("//") + 2)}},
       .body = boost::json::serialize(boost::json::object{{"message", to_base64(metadata::wire::encode(request))}})},
      {administrator.access_key, administrator.secret_key}, system_clock_source().now_unix_ms());
  http.response_bytes_max = kJoinResponseBytesMax;
  CO_TRY_LET(const outbound::Response response, co_await exchange(site, http, kJoinTimeout));
  if (response.status != 200) co_return join_rejection(site, response);
  JoinResponse decoded;
  if (decode_response(response.body, decoded)) co_return decoded;
  co_return client_error(Errc::site_conflict, site.url + " sent a response that this release does not understand");
}

}  // namespace firn::replication
