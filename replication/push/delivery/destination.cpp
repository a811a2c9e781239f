#include "firn/push/destination.h"

#include <fmt/format.h>

#include <algorithm>
#include <pugixml.hpp>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/sleep.h"
#include "firn/outbound/url.h"
#include "firn/push/configuration.h"

namespace firn::push {
namespace {

using outbound::Response;
using SteadyClock = std::chrono::steady_clock;

/// A bucket fills at most one window, so its large objects do not delay the other buckets.
constexpr int kWindowsPerTarget = 2;
/// Under a bandwidth limit, a connection sends a piece about once a second if so many are busy.
constexpr std::size_t kPiecesPerSecond = 64;
/// Bounds the memory of the tree. A configuration with 1,000 rules has about 30,000.
constexpr std::ptrdiff_t kXmlTagsMax = 100'000;

outbound::Target limits_of(const Target& target, std::chrono::seconds stall_timeout) {
  return {.origin = outbound::parse_url(target.url).value().origin,
          .ca_pem = target.ca_pem,
          .connections_max = kWindowsPerTarget * kTransfersInFlightMax,
          .stall_timeout = stall_timeout,
          .obeys_retry_after = true};
}

bool is_success(const Response& response) { return response.status / 100 == 2; }

/// Signature Version 4 covers a header with each run of white space as one space.
std::string collapsed(std::string_view value) {
  std::string text;
  for (const char letter : value) {
    const bool space = letter == ' ' || letter == '\t';
    if (!space || !text.ends_with(' ')) text += space ? ' ' : letter;
  }
  return text;
}

Error unsuitable(std::string message) { return client_error(Errc::invalid_bucket_state, std::move(message)); }

}  // namespace

Destination::Destination(const boost::asio::any_io_executor& executor, Target target,
                         std::chrono::seconds stall_timeout)
    : target_(std::move(target)),
      s3_(executor, limits_of(target_, stall_timeout),
          {target_.bucket, target_.region, target_.access_key, target_.secret_key, target_.options}),
      window_(kWindowsPerTarget * kTransferWindowBytes) {}

outbound::Request Destination::sign(Call call) const {
  Fields canonical = call.headers;
  for (auto& header : canonical) header.second = collapsed(header.second);
  outbound::Request request = s3_.sign(std::move(call.method), call.key, std::move(call.query), std::move(canonical));
  for (auto& header : request.headers) {
    const auto given = std::ranges::find(call.headers, header.first, &Fields::value_type::first);
    if (given != call.headers.end()) header.second = std::move(given->second);
  }
  request.body = std::move(call.body);
  return request;
}

Task<Response> Destination::send(Call call) {
  if (!call.body.empty()) {
    call.headers.emplace_back("content-type", "application/xml");
    call.headers.emplace_back("content-md5", to_base64(md5(as_bytes(call.body))));
    call.headers.emplace_back("x-amz-content-sha256", to_hex(sha256(as_bytes(call.body))));
  }
  const outbound::Request request = sign(std::move(call));
  CO_TRY_LET(Response response, co_await s3_.http().send(request));
  if (!is_success(response)) co_return s3_.rejection(response);
  co_return response;
}

Task<Response> Destination::upload(Call call, std::uint64_t length_bytes, outbound::BodyProducer& body) {
  call.headers.emplace_back("x-amz-content-sha256", "UNSIGNED-PAYLOAD");
  const outbound::Request request = sign(std::move(call));
  CO_TRY_LET(Response response, co_await s3_.http().upload(request, length_bytes, body));
  if (!is_success(response)) co_return s3_.rejection(response);
  co_return response;
}

Task<std::optional<Response>> Destination::head(std::string key, std::string version_id) {
  Call call{"HEAD", std::move(key)};
  if (!version_id.empty()) call.query.emplace_back("versionId", std::move(version_id));
  const outbound::Request request = sign(std::move(call));
  CO_TRY_LET(Response response, co_await s3_.http().send(request));
  if (response.status == 404) co_return std::optional<Response>();
  if (!is_success(response)) co_return s3_.rejection(response);
  co_return std::optional<Response>(std::move(response));
}

Task<> Destination::check_versioning() {
  Call call{"GET"};
  call.query.emplace_back("versioning", "");
  CO_TRY_LET(const Response response, co_await send(std::move(call)));
  // Without versions, a delete marker would destroy the replica.
  if (std::ranges::count(texts_at(response.body, {"VersioningConfiguration", "Status"}), "Enabled") == 0) {
    co_return unsuitable("Destination bucket must have versioning enabled.");
  }
  co_return Unit{};
}

Task<> Destination::check(std::string source_identity) {
  CO_TRY(co_await check_versioning());
  co_return co_await check_onward(std::move(source_identity));
}

// Replicas are ordinary objects to the target, so its own rules would send them on.
Task<> Destination::check_onward(std::string source_identity) {
  Call call{"GET"};
  call.query.emplace_back("replication", "");
  const outbound::Request request = sign(std::move(call));
  CO_TRY_LET(const Response response, co_await s3_.http().send(request));
  if (!source_identity.empty() && response.header(kIdentityHeader) == source_identity) {
    co_return unsuitable("The destination is the source bucket itself, or the same bucket at another site.");
  }
  const unsigned status = response.status;
  if (status == 404 || status == 405 || status == 501 || (status == 403 && target_.allow_onward)) co_return Unit{};
  if (!is_success(response)) {
    const Error failure = s3_.rejection(response);
    co_return client_error(failure.code, "Cannot read the destination's replication rules: " + failure.message);
  }
  const auto statuses = texts_at(response.body, {"ReplicationConfiguration", "Rule", "Status"});
  if (target_.allow_onward || std::ranges::count(statuses, "Enabled") == 0) co_return Unit{};
  co_return unsuitable(
      "The destination bucket has replication rules of its own, which could form a loop. If they do not lead back, "
      "add the target with --allow-onward-replication.");
}

// Under a limit, the connections take turns with small pieces, so that the target does not time out.
std::size_t Destination::piece_bytes_max() const {
  if (target_.bytes_per_second == 0) return SIZE_MAX;
  return std::max<std::size_t>(target_.bytes_per_second / kPiecesPerSecond, 1);
}

Task<> Destination::pace(std::size_t bytes) {
  if (target_.bytes_per_second == 0) co_return Unit{};
  const SteadyClock::time_point now = SteadyClock::now();
  const SteadyClock::time_point start = limiter_.paid_until();
  limiter_.charge(bytes, target_.bytes_per_second, now);
  if (start > now) co_await async_sleep_until(start);
  if (closed_) co_return Errc::cancelled;
  co_return Unit{};
}

void Destination::close() {
  closed_ = true;
  s3_.close();
}

// pugixml expands no declared entities and does not recurse.
std::vector<std::string> texts_at(std::string_view xml, std::initializer_list<const char*> path) {
  pugi::xml_document document;
  if (std::ranges::count(xml, '<') > kXmlTagsMax || !document.load_buffer(xml.data(), xml.size())) return {};
  std::vector<pugi::xml_node> nodes(1, document.root());
  for (const char* name : path) {
    for (const pugi::xml_node parent : std::exchange(nodes, {})) {
      for (const pugi::xml_node child : parent.children(name)) nodes.push_back(child);
    }
  }
  std::vector<std::string> texts;
  texts.reserve(nodes.size());
  for (const pugi::xml_node node : nodes) texts.emplace_back(node.child_value());
  return texts;
}

std::string xml_text(std::string_view text) {
  std::string escaped;
  for (const char letter : text) {
    const bool special = letter == '&' || letter == '<' || letter == '>' || letter == '\r';
    escaped += special ? fmt::format("&#{};", static_cast<int>(letter)) : std::string(1, letter);
  }
  return escaped;
}

}  // namespace firn::push
