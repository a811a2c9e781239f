#include "firn/replication/peers.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/asio/post.hpp>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/base/sleep.h"
#include "transport/bandwidth.h"
#include "transport/envelope.h"
#include "transport/links.h"

namespace firn::replication {
namespace {

using SteadyClock = std::chrono::steady_clock;

/// Long enough for a source that reads from a slow tier.
constexpr std::chrono::seconds kStreamTimeout{60};
/// A paced transfer notices a stop this soon.
constexpr std::chrono::milliseconds kPauseMax{200};

Error damaged(std::string_view site, std::string_view part) {
  static Counter& count =
      metrics().counter("firn_site_damaged_transfers_total", "Calls to other sites that were damaged in transit.");
  count.add();
  const std::string message = fmt::format("{} site {} was damaged in transit", part, site);
  log::warn("{}", message);
  return client_error(Errc::bad_digest, message);
}

Error peer_failure(std::string_view site, const CallFailure& failure) {
  const bool known = failure.code < static_cast<std::uint32_t>(Errc::kCount);
  const Errc code = known ? static_cast<Errc>(failure.code) : Errc::not_implemented;
  // Errc::cancelled would mean that this node is stopping.
  if (code == Errc::cancelled) return client_error(Errc::site_unreachable, fmt::format("site {} is stopping", site));
  if (!failure.message.empty()) return client_error(code, failure.message);
  return client_error(code, fmt::format("site {} reports {}", site, to_string(code)));
}

/// Explains a response without a signature. Anyone may have sent it, so none of its text is repeated.
Error unsigned_failure(const Member& peer, const outbound::Response& response) {
  const auto failure = [&](Errc code, std::string_view problem) {
    return client_error(code, fmt::format("site {} at {} {}", peer.name, peer.url, problem));
  };
  const std::string_view reason = response.header(kRejectedHeader);
  if (reason == rejected::kNoSet) {
    return failure(Errc::access_denied, "belongs to no set of sites: it was rebuilt, or it left the set");
  }
  if (reason == rejected::kOtherSet) return failure(Errc::access_denied, "belongs to another set of sites");
  if (reason == rejected::kOtherSite) return failure(Errc::access_denied, "is another site of the set: check its URL");
  if (reason == rejected::kUnknownCaller) return failure(Errc::access_denied, "does not know this site");
  if (reason == rejected::kVersion) return failure(Errc::not_implemented, "uses another protocol version");
  if (!reason.empty()) return damaged(peer.name, "a request to");

  const bool is_firn = response.header("server") == "Firn";
  const std::string status = fmt::format("(HTTP {})", response.status);
  if (response.status == 429 || (response.status >= 500 && response.status != 501)) {
    return failure(Errc::site_unreachable, "is unavailable " + status);
  }
  if (!is_firn) return failure(Errc::site_unreachable, "is not a Firn server " + status);
  if (response.status == 200) return damaged(peer.name, "a response from");
  return failure(Errc::not_implemented, "does not serve site replication: check its URL and release " + status);
}

/// The parts of Peers that all calls use.
struct Shared {
  Bandwidth bandwidth;
  std::atomic<bool> stopped = false;
};

/// One call, and the verified payload of its response.
class Exchange final : public objects::BodySource {
 public:
  Exchange(Shared& shared, Links::Lease link, std::string site, CallOptions options)
      : shared_(shared), link_(std::move(link)), site_(std::move(site)), options_(options) {}

  /// Returns when the head of a successful response has arrived.
  Task<> begin(const Membership& membership, const Member& peer, std::string_view call, std::string body);
  Task<std::string> read_all(std::size_t bytes_max);

  std::uint64_t length_bytes() const override { return length_bytes_; }
  Task<std::size_t> read(MutableBytes into) override;

 private:
  bool is_bulk() const { return options_.lane == CallOptions::Lane::bulk; }
  Error transport_failure(const Error& cause) const;
  Task<> receive(MutableBytes into);
  Task<> receive_payload(MutableBytes into);
  Task<> end_block();

  Shared& shared_;
  Links::Lease link_;
  const std::string site_;
  const CallOptions options_;
  std::unique_ptr<outbound::Download> download_;  ///< After `link_`, whose client it uses.
  std::optional<BodyMac> mac_;
  std::uint64_t length_bytes_ = 0, read_bytes_ = 0;
  std::optional<Error> failure_;
};

Error Exchange::transport_failure(const Error& cause) const {
  if (link_->timed_out()) {
    return client_error(Errc::site_unreachable,
                        fmt::format("site {} did not respond within {} ms", site_, options_.timeout.count()));
  }
  if (cause.code == Errc::cancelled) return error(Errc::cancelled, "the call to site " + site_ + " was cancelled");
  return client_error(Errc::site_unreachable, fmt::format("site {} is unreachable: {}", site_, cause.detail));
}

Task<> Exchange::begin(const Membership& membership, const Member& peer, std::string_view call, std::string body) {
  CO_TRY_LET(const std::string key, shared_key(membership, peer));
  const std::string head = format_request_head(membership, peer, !is_bulk());
  const std::string signature = sign_request(key, head, call, body);
  // Only idempotent requests reuse a connection. The receiver rejects a control call that libcurl sends twice.
  outbound::Request request{.method = "POST",
                            .path = fmt::format("{}{}/{}", link_->base_path(), kSitePath, call),
                            .body = std::move(body),
                            .idempotent = true};
  request.headers.emplace_back("Content-Type", "application/octet-stream");
  request.headers.emplace_back(kHeadHeader, head);
  request.headers.emplace_back(kSignatureHeader, signature);

  link_->start_timeout(options_.timeout, is_bulk());
  auto download = co_await link_->client().download(std::move(request));
  if (is_bulk()) link_->cancel_timeout();
  if (!download) co_return transport_failure(download.error());
  download_ = *std::move(download);

  const std::string_view text = download_->head().header(kHeadHeader);
  const std::string_view stated = download_->head().header(kSignatureHeader);
  if (text.empty() && stated.empty()) co_return unsigned_failure(peer, download_->head());
  const auto response = parse_head<ResponseHead>(text);
  if (!response || !equal_in_constant_time(stated, sign_response(key, text, signature))) {
    co_return damaged(site_, "a response from");
  }
  mac_.emplace(key, stated);
  length_bytes_ = response->length_bytes;
  if (length_bytes_ == 0) CO_TRY(co_await end_block());
  if (!response->failed) co_return Unit{};

  CO_TRY_LET(const std::string bytes, co_await read_all(kFailureBytesMax));
  CallFailure failure;
  if (!decode_call(bytes, failure)) co_return damaged(site_, "a response from");
  co_return peer_failure(site_, failure);
}

Task<std::string> Exchange::read_all(std::size_t bytes_max) {
  if (length_bytes_ > bytes_max) {
    co_return client_error(Errc::entity_too_large,
                           fmt::format("a response from site {} exceeds {} bytes", site_, bytes_max));
  }
  std::string bytes(length_bytes_, '\0');
  for (MutableBytes rest = std::as_writable_bytes(std::span(bytes)); !rest.empty();) {
    CO_TRY_LET(const std::size_t count, co_await read(rest));
    rest = rest.subspan(count);
  }
  co_return bytes;
}

Task<std::size_t> Exchange::read(MutableBytes into) {
  if (failure_) co_return *failure_;
  std::uint64_t count = std::min(length_bytes_ - read_bytes_, kBlockBytes - read_bytes_ % kBlockBytes);
  count = std::min<std::uint64_t>(count, into.size());
  if (is_bulk()) count = std::min<std::uint64_t>(count, shared_.bandwidth.piece_bytes());
  if (count == 0) co_return std::size_t{0};
  const auto received = co_await receive_payload(into.first(count));
  if (!received) co_return failure_.emplace(received.error());
  co_return count;
}

Task<> Exchange::receive(MutableBytes into) {
  while (!into.empty()) {
    if (is_bulk()) link_->start_timeout(options_.timeout, true);
    const auto count = co_await download_->read(into);
    if (is_bulk()) link_->cancel_timeout();
    if (!count) co_return transport_failure(count.error());
    if (*count == 0) co_return damaged(site_, "a response from");
    into = into.subspan(*count);
  }
  co_return Unit{};
}

Task<> Exchange::receive_payload(MutableBytes into) {
  CO_TRY(co_await receive(into));
  mac_->update(into);
  read_bytes_ += into.size();
  if (read_bytes_ == length_bytes_ || read_bytes_ % kBlockBytes == 0) CO_TRY(co_await end_block());
  if (!is_bulk()) co_return Unit{};
  const auto due = shared_.bandwidth.charge(into.size());
  while (SteadyClock::now() < due && !shared_.stopped) {
    co_await async_sleep_until(std::min(due, SteadyClock::now() + kPauseMax));
  }
  co_return Unit{};
}

Task<> Exchange::end_block() {
  std::array<std::byte, kBlockStatusBytes> status{};
  CO_TRY(co_await receive(status));
  mac_->update(status);
  const auto number = std::to_integer<std::uint32_t>(status[0]) | std::to_integer<std::uint32_t>(status[1]) << 8;
  if (number == 0 && read_bytes_ < length_bytes_) co_return Unit{};

  std::array<std::byte, kTagBytes> tag{};
  CO_TRY(co_await receive(tag));
  if (!equal_in_constant_time(as_text(tag), mac_->finish())) co_return damaged(site_, "a response from");
  download_.reset();
  link_.reset();
  if (number == 0) co_return Unit{};
  const CallFailure failure{.code = number - 1, .message = "site " + site_ + " could not read all of the bytes"};
  co_return peer_failure(site_, failure);
}

}  // namespace

struct Peers::State {
  State(Runtime& given_runtime, metadata::Client& client) : runtime(given_runtime), metadata(client) {
    for (std::size_t i = 0; i < runtime.io_threads(); ++i) {
      links.push_back(std::make_shared<Links>(runtime.io(i).get_executor()));
    }
  }

  Task<std::unique_ptr<Exchange>> begin(const Member& peer, std::string_view call, std::string request,
                                        CallOptions options, Traffic traffic) {
    if (shared.stopped) co_return Errc::cancelled;
    if (request.size() > kRequestBytesMax) co_return error(Errc::entity_too_large, "a call to a site is too large");
    CO_TRY_LET(const std::optional<Membership> membership, co_await read_membership(metadata));
    if (!membership) co_return client_error(Errc::site_conflict, "this site belongs to no set of sites");
    shared.bandwidth.set_limit(membership->own().bytes_per_second, metadata.groups());
    CO_TRY_LET(Links::Lease link, links.at(Runtime::current())->acquire(peer, traffic));
    auto exchange = std::make_unique<Exchange>(shared, std::move(link), peer.name, options);
    CO_TRY(co_await exchange->begin(*membership, peer, call, std::move(request)));
    co_return exchange;
  }

  Runtime& runtime;
  metadata::Client& metadata;
  Shared shared;
  std::vector<std::shared_ptr<Links>> links;  ///< By io thread.
};

Peers::Peers(Runtime& runtime, metadata::Client& metadata) : state_(std::make_unique<State>(runtime, metadata)) {}

Peers::~Peers() = default;

Task<std::string> Peers::send(const Member& peer, std::string_view call, std::string request, CallOptions options) {
  const Traffic traffic = options.lane == CallOptions::Lane::bulk ? Traffic::pages : Traffic::control;
  CO_TRY_LET(const auto exchange, co_await state_->begin(peer, call, std::move(request), options, traffic));
  co_return co_await exchange->read_all(kResponseBytesMax);
}

Task<std::unique_ptr<objects::BodySource>> Peers::open(const Member& peer, std::string_view call, std::string request) {
  const CallOptions options{.lane = CallOptions::Lane::bulk, .timeout = kStreamTimeout};
  CO_TRY_LET(auto exchange, co_await state_->begin(peer, call, std::move(request), options, Traffic::streams));
  co_return std::unique_ptr<objects::BodySource>(std::move(exchange));
}

void Peers::note_leadership(metadata::GroupId group) { state_->shared.bandwidth.note_leadership(group); }

std::uint64_t Peers::bytes_per_second() const { return state_->shared.bandwidth.bytes_per_second(); }

void Peers::stop() {
  state_->shared.stopped = true;
  for (std::size_t i = 0; i < state_->links.size(); ++i) {
    boost::asio::post(state_->runtime.io(i), [links = state_->links[i]] { links->close(); });
  }
}

bool Peers::stopped() const { return state_->shared.stopped; }

}  // namespace firn::replication
