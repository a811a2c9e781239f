#include "firn/replication/site_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "firn/base/metrics.h"
#include "firn/base/random_bytes.h"
#include "firn/base/sleep.h"
#include "firn/replication/summary.h"
#include "transport/envelope.h"
#include "transport/sealed_reader.h"

namespace firn::replication {
namespace {

using gateway::ServiceRequest;
using gateway::ServiceResponse;
using Payload = std::unique_ptr<objects::ObjectReader>;

/// A peer makes about one control call a second.
constexpr std::size_t kNoncesMax = 1 << 16;
/// The responses to one peer that are being built or sent: some thirty pages.
constexpr std::size_t kPeerMemoryBytesMax = 128 << 20;
constexpr std::chrono::milliseconds kMemoryWaitMax{5'000}, kMemoryPoll{20};

constexpr unsigned kRejectedStatus = 403;
/// Not a 5xx status, which a load balancer would count against the node.
constexpr unsigned kFailedStatus = 409;

class BufferedPayload final : public objects::ObjectReader {
 public:
  BufferedPayload(std::string bytes, std::unique_ptr<ResponseMemory> memory)
      : bytes_(std::move(bytes)), memory_(std::move(memory)) {
    if (memory_) memory_->resize(bytes_.size());
  }
  std::uint64_t length_bytes() const override { return bytes_.size(); }
  Task<> prepare() override { co_return Unit{}; }
  Task<ByteView> next() override { co_return std::exchange(sent_, true) ? ByteView{} : as_bytes(bytes_); }

 private:
  const std::string bytes_;
  const std::unique_ptr<ResponseMemory> memory_;
  bool sent_ = false;
};

Payload failure_payload(const Error& failure) {
  const std::string& text = failure.message.empty() ? failure.detail : failure.message;
  const CallFailure sent{.code = static_cast<std::uint32_t>(failure.code),
                         .message = text.substr(0, kFailureBytesMax / 2)};
  return std::make_unique<BufferedPayload>(encode_call(sent), nullptr);
}

ServiceResponse signed_response(std::string_view key, std::string_view request_signature, Result<Payload> result) {
  const bool failed = !result;
  Payload payload = failed ? failure_payload(result.error()) : *std::move(result);
  const std::string head =
      format_head(ResponseHead{.nonce = random_uuid(), .length_bytes = payload->length_bytes(), .failed = failed});
  const std::string signature = sign_response(key, head, request_signature);
  ServiceResponse response;
  if (failed) response.status = kFailedStatus;
  response.headers.emplace_back("Content-Type", "application/octet-stream");
  response.headers.emplace_back(kHeadHeader, head);
  response.headers.emplace_back(kSignatureHeader, signature);
  response.stream = std::make_shared<SealedReader>(std::move(payload), BodyMac(key, signature));
  return response;
}

ServiceResponse rejection(std::string_view reason) {
  static Counter& count =
      metrics().counter("firn_site_rejected_calls_total", "Calls that no member of this site's set had signed.");
  count.add();
  ServiceResponse response{.status = kRejectedStatus};
  response.headers.emplace_back(kRejectedHeader, reason);
  return response;
}

std::string_view header_of(const ServiceRequest& request, std::string_view name) {
  const std::string* const value = request.header(name);
  return value == nullptr ? std::string_view() : *value;
}

}  // namespace

Task<> ResponseMemory::reserve(std::size_t bytes) {
  for (std::chrono::milliseconds waited{0}; *peer_bytes_ + bytes > kPeerMemoryBytesMax; waited += kMemoryPoll) {
    if (waited >= kMemoryWaitMax) co_return error(Errc::slow_down, "too many responses are waiting to be read");
    co_await async_sleep(kMemoryPoll);
  }
  resize(bytes);
  co_return Unit{};
}

struct SiteService::State {
  State(const Services& given_services, const Calls& given_calls) : services(given_services), calls(given_calls) {}

  /// False for a nonce that this node has seen.
  bool remember(const RequestHead& head, UnixMs now_ms) {
    const std::lock_guard lock(mutex);
    while (!nonce_order.empty() &&
           (nonce_order.size() >= kNoncesMax || nonce_order.front().first < now_ms - kClockSkewMaxMs)) {
      nonces.erase(nonce_order.front().second);
      nonce_order.pop_front();
    }
    if (!nonces.insert(head.nonce).second) return false;
    nonce_order.emplace_back(head.time_ms, head.nonce);
    return true;
  }

  std::unique_ptr<ResponseMemory> memory_for(const Uuid& peer) {
    const std::lock_guard lock(mutex);
    auto& bytes = peer_bytes[peer];
    if (!bytes) bytes = std::make_shared<std::atomic<std::size_t>>(0);
    return std::make_unique<ResponseMemory>(bytes);
  }

  Result<> admit(const Caller& caller, const Sender& sender, const ServiceRequest& request) {
    const std::string& own = caller.membership.own().name;
    // The summary tells a removed site of its removal.
    if (caller.peer.removed && request.segments.front() != ReadSummary::kCall) {
      return error(Errc::access_denied, fmt::format("site {} has removed site {} from the set", own, caller.peer.name));
    }
    TRY(check_clocks(caller.membership, sender, request.received_ms));
    if (sender.head.once && !remember(sender.head, request.received_ms)) {
      return error(Errc::site_unreachable, "site " + own + " received the call twice, and its first response was lost");
    }
    return {};
  }

  Task<Payload> run(Caller& caller, const Sender& sender, const ServiceRequest& request) {
    CO_TRY(admit(caller, sender, request));
    const std::string& call = request.segments.front();
    auto memory = memory_for(caller.peer.id);
    caller.memory = memory.get();
    if (const auto stream = calls.streams.find(call); stream != calls.streams.end()) {
      co_return co_await stream->second(caller, request.body);
    }
    const auto handler = calls.handlers.find(call);
    if (handler == calls.handlers.end()) {
      co_return error(Errc::not_implemented,
                      fmt::format("site {} does not know the call {}: upgrade it", caller.membership.own().name, call));
    }
    CO_TRY_LET(std::string bytes, co_await handler->second(caller, request.body));
    if (bytes.size() > kResponseBytesMax) co_return error(Errc::entity_too_large, "the response is too large");
    co_return Payload(std::make_unique<BufferedPayload>(std::move(bytes), std::move(memory)));
  }

  const Services& services;
  const Calls& calls;
  std::mutex mutex;  ///< Guards the members below.
  std::set<Uuid> nonces;
  std::deque<std::pair<UnixMs, Uuid>> nonce_order;
  std::map<Uuid, std::shared_ptr<std::atomic<std::size_t>>> peer_bytes;
};

SiteService::SiteService(const Services& services, const Calls& calls)
    : state_(std::make_unique<State>(services, calls)) {}

SiteService::~SiteService() = default;

gateway::Mount SiteService::mount() { return {.prefix = std::string(kSitePath), .service = this}; }

/// Both routes are public to the gateway, so S3 credentials play no part in them.
Result<gateway::ServiceRoute> SiteService::route(const ServiceRequest& request) const {
  if (request.method == "GET" && request.path == "/identity") {
    return gateway::ServiceRoute{.operation = "SiteIdentity", .is_public = true};
  }
  if (request.method != "POST" || request.segments.size() != 1) return Errc::method_not_allowed;
  return gateway::ServiceRoute{.operation = "SiteCall", .body_bytes_max = kRequestBytesMax, .is_public = true};
}

Task<ServiceResponse> SiteService::handle(const ServiceRequest& request, const gateway::ServiceRoute&) {
  if (request.method == "GET") {
    ServiceResponse response;
    CO_TRY_LET(response.body, co_await server_fingerprint(state_->services.metadata));
    co_return response;
  }
  const std::string_view signature = header_of(request, kSignatureHeader);
  CO_TRY_LET(const std::optional<Membership> membership, co_await read_membership(state_->services.metadata));
  const Sender sender = verify_request(membership ? &*membership : nullptr, header_of(request, kHeadHeader), signature,
                                       request.segments.front(), request.body);
  if (sender.member == nullptr) co_return rejection(sender.rejection);

  Caller caller{.membership = *membership, .peer = *sender.member};
  auto result = co_await state_->run(caller, sender, request);
  co_return signed_response(sender.key, signature, std::move(result));
}

}  // namespace firn::replication
