#include "relay/relay_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>

#include "firn/base/clock.h"
#include "firn/base/try.h"
#include "relay/relay_setting.h"
#include "transport/envelope.h"

namespace firn::replication {
namespace {

using gateway::RelayedRequest;
using gateway::RelayedResponse;
using gateway::SiteRelay;

constexpr std::string_view kRelayCall = "relay";
constexpr std::string_view kRelayedHeader = "x-firn-relayed";
/// The receiver accepts 32 KiB of headers, and a proxy before it adds some.
constexpr std::size_t kRelayedHeaderBytesMax = 30 << 10;
constexpr std::size_t kUploadPieceBytes = 256 << 10;
/// A proxy before the writer returns one if it loses the response.
constexpr unsigned kFirstServerError = 500;

/// The client's body, one piece at a time.
class ClientBody final : public outbound::BodyProducer {
 public:
  ClientBody(const SiteRelay::Upload& upload, Counter& sent_bytes)
      : upload_(upload),
        sent_bytes_(sent_bytes),
        buffer_(std::min<std::uint64_t>(upload.length_bytes.value_or(kUploadPieceBytes), kUploadPieceBytes)) {}

  Task<std::span<const ByteView>> next() override {
    const auto count = co_await upload_.read(buffer_);
    if (!count && !is_interrupted_) failure_ = count.error();
    if (!count) co_return count.error();
    sent_bytes_.add(*count);
    piece_ = ByteView(buffer_).first(*count);
    co_return std::span<const ByteView>(&piece_, piece_.empty() ? 0 : 1);
  }
  void interrupt() override {
    is_interrupted_ = true;
    upload_.interrupt();
  }
  /// Set if the client, and not the link, has failed.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  const SiteRelay::Upload& upload_;
  Counter& sent_bytes_;
  std::vector<std::byte> buffer_;
  ByteView piece_;
  std::optional<Error> failure_;
  bool is_interrupted_ = false;
};

}  // namespace

/// The client is not authenticated, so only the log names addresses.
Error RelayCall::unreachable(std::string_view reason, bool may_have_run) const {
  const bool is_unknown = may_have_run && !is_read_;
  const std::string_view problem = is_unknown ? "did not respond, so the change may have taken effect"
                                              : "is unreachable, or does not accept forwarded requests";
  Error failure = client_error(is_unknown ? Errc::ambiguous : Errc::site_unreachable,
                               fmt::format("Site {}, which decides this request, {}.", parts_.writer.name, problem));
  failure.detail = reason;
  return failure;
}

Task<RelayedResponse> RelayCall::send(RelayedRequest request, SiteRelay::Upload upload) {
  download_.reset();
  is_read_ = upload.is_read;
  request.server_url = parts_.server_url;
  request.blocked_keys = parts_.blocked_keys;
  const std::string relayed = format_head(request);
  if (relayed.size() > kRelayedHeaderBytesMax) {
    co_return client_error(Errc::request_header_too_large, "The headers are too large to forward to another site.");
  }
  const auto key = shared_key(parts_.membership, parts_.writer);
  if (!key) co_return unreachable(key.error().message, false);
  const std::string head = format_request_head(parts_.membership, parts_.writer, false);
  const std::string signature = sign_request(*key, head, kRelayCall, relayed);
  outbound::Request outer{.method = "POST",
                          .path = parts_.link->base_path() + std::string(gateway::kRelayPath),
                          .idempotent = upload.is_read};
  outer.headers.emplace_back(kHeadHeader, head);
  outer.headers.emplace_back(kSignatureHeader, signature);
  outer.headers.emplace_back(kRelayedHeader, relayed);
  if (upload.awaits_continue) outer.headers.emplace_back("Expect", "100-continue");

  parts_.counters.requests.add();
  ClientBody body(upload, parts_.counters.sent_bytes);
  auto download = co_await parts_.link->client().exchange(std::move(outer), upload.length_bytes, body);
  if (!download)
    co_return body.failure().value_or(unreachable(download.error().detail, download.code() == Errc::ambiguous));
  download_ = *std::move(download);

  const outbound::Response& received = download_->head();
  const std::string_view text = received.header(kHeadHeader);
  auto response = parse_head<RelayedResponse>(text);
  if (!response || !equal_in_constant_time(received.header(kSignatureHeader), sign_response(*key, text, signature))) {
    co_return unreachable(fmt::format("{} responds with HTTP {} and no valid signature; check its release, and "
                                      "firn site status",
                                      parts_.writer.url, received.status),
                          received.status >= kFirstServerError);
  }
  co_return *std::move(response);
}

Task<std::size_t> RelayCall::read(MutableBytes into) {
  const auto count = co_await download_->read(into);
  if (!count) co_return unreachable(count.error().detail, true);
  parts_.counters.received_bytes.add(*count);
  co_return *count;
}

std::optional<SiteRelay::Accepted> open_relayed_request(
    const Membership& membership, const std::function<std::string_view(std::string_view)>& header) {
  const std::string_view relayed = header(kRelayedHeader);
  const std::string_view signature = header(kSignatureHeader);
  const auto sender = verify_request(&membership, header(kHeadHeader), signature, kRelayCall, relayed);
  if (sender.member == nullptr) return std::nullopt;
  auto request = parse_head<RelayedRequest>(relayed);
  if (!request) return std::nullopt;

  SiteRelay::Accepted accepted{.request = *std::move(request)};
  accepted.seal = [key = sender.key, request_signature = std::string(signature)](const RelayedResponse& response) {
    const std::string head = format_head(response);
    return gateway::TextPairs{{std::string(kHeadHeader), head},
                              {std::string(kSignatureHeader), sign_response(key, head, request_signature)}};
  };
  Result<> allowed = check_route(*sender.member, membership.own());
  if (allowed) allowed = check_clocks(membership, sender, system_clock_source().now_unix_ms());
  // Neither is the client's fault.
  if (!allowed) accepted.refusal = client_error(Errc::site_unreachable, allowed.error().message);
  return accepted;
}

}  // namespace firn::replication
