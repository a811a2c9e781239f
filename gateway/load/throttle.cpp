#include "load/throttle.h"

#include <algorithm>
#include <memory>
#include <string>

#include "firn/base/metrics.h"
#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "s3/access/access_settings.h"
#include "s3/request_buckets.h"

namespace firn::gateway {
namespace {

/// How soon a waiting request notices a new share, a closed connection or a stop.
constexpr std::chrono::milliseconds kThrottlePoll{250};

LoadMeters::Time meter_time() { return std::chrono::steady_clock::now(); }

/// The queue of a limit holds Throttle::kWaitMax of pieces, which bounds the number of concurrent transfers. An upload
/// holds write memory, so only 32 run at once. A reader often leaves early, and loses the rest of its piece.
std::uint64_t piece_bytes(std::uint64_t bytes_per_second, Throttle::Direction direction) {
  constexpr std::uint64_t kDownloadPieceBytesMax = 256 << 10;
  const bool uploads = direction == Throttle::Direction::upload;
  return std::max<std::uint64_t>(
      uploads ? bytes_per_second / 4 : std::min(bytes_per_second / 32, kDownloadPieceBytesMax), 1);
}

class PacedBody final : public ReplyBody {
 public:
  PacedBody(std::unique_ptr<ReplyBody> source, Throttle& throttle) : source_(std::move(source)), throttle_(throttle) {}

  std::uint64_t length_bytes() const override { return source_->length_bytes(); }
  Task<ByteView> next() override {
    if (run_.empty()) {
      CO_TRY_LET(run_, co_await source_->next());
    }
    if (run_.empty()) co_return run_;
    const std::uint64_t paid = co_await throttle_.await_bytes(run_.size(), Throttle::Direction::download);
    const ByteView piece = run_.first(paid);
    run_ = run_.subspan(paid);
    throttle_.count_bytes(paid);
    co_return piece;
  }

 private:
  const std::unique_ptr<ReplyBody> source_;
  Throttle& throttle_;
  ByteView run_;
};

Counter& limited_requests(const char* result) {
  return metrics().counter("firn_limited_requests_total", "Requests that a limit on load has delayed or rejected",
                           MetricLabels(1, {"result", result}));
}

}  // namespace

Task<> Throttle::admit_caller() { return admit(request_.identity.principal->load_limits); }

bool Throttle::limits(const KnownBucket* bucket) {
  return bucket != nullptr && bucket->access != nullptr && AccessSettings::of(*bucket->access).load_limit().is_set();
}

Task<> Throttle::admit_bucket(const KnownBucket* bucket, const KnownBucket* source) {
  if (std::exchange(has_bucket_, true)) co_return Unit{};
  std::vector<identity::ScopedLoadLimit> found;
  for (const KnownBucket* const each : {bucket, source != bucket ? source : nullptr}) {
    if (limits(each)) found.push_back({"bucket " + each->name, AccessSettings::of(*each->access).load_limit()});
  }
  co_return co_await admit(found);
}

Task<> Throttle::admit(std::span<const identity::ScopedLoadLimit> limits) {
  Claims claims;
  for (const auto& [scope, limit] : limits) {
    if (limit.requests_per_second != 0) {
      claims.push_back({load_meters().find("requests of " + scope, limit.requests_per_second, meter_time()), 1});
    }
    if (limit.bytes_per_second != 0) {
      accounts_.push_back({load_meters().find("bytes of " + scope, limit.bytes_per_second, meter_time()),
                           limit.bytes_per_second, moved_bytes_});
    }
  }
  claim_bytes(claims, request_.body != nullptr ? request_.body->length_bytes().value_or(0) : 0, Direction::upload);
  return await_admission(std::move(claims));
}

Task<> Throttle::admit_reply(Reply& reply) {
  constexpr unsigned kFirstRedirect = 300;
  if (reply.status >= kFirstRedirect || request_.method == Verb::head) co_return Unit{};
  if (request_.method == Verb::get) {
    Claims claims;
    claim_bytes(claims, reply.stream ? reply.stream->length_bytes() : reply.content.size(), Direction::download);
    CO_TRY(co_await await_admission(std::move(claims)));
  }
  count_bytes(reply.content.size());
  if (reply.stream) reply.stream = std::make_unique<PacedBody>(std::move(reply.stream), *this);
  co_return Unit{};
}

void Throttle::claim_bytes(Claims& claims, std::uint64_t left_bytes, Direction direction) {
  for (Account& account : accounts_) {
    if (left_bytes == 0 || account.paid_bytes > moved_bytes_) continue;
    const std::uint64_t paid = moved_bytes_ + std::min(left_bytes, piece_bytes(account.bytes_per_second, direction));
    claims.push_back({account.meter, paid - std::exchange(account.paid_bytes, paid)});
  }
}

Task<> Throttle::await_admission(Claims claims) {
  const LoadMeters::Time deadline = meter_time() + kWaitMax;
  bool is_queued = load_meters().reserve(claims, kWaitMax, meter_time());
  if (is_queued && load_meters().remaining(claims, meter_time()).count() == 0) co_return Unit{};
  static Counter& delayed = limited_requests("delayed");
  static Counter& rejected = limited_requests("rejected");
  if (!std::exchange(has_waited_, true)) delayed.add();
  owner_.note_waiting(true);
  // The queue may shorten, because this node's share of the limit grows.
  while (!is_queued && meter_time() < deadline && !owner_.is_finishing() && !owner_.is_closed()) {
    co_await async_sleep(kThrottlePoll);
    is_queued = load_meters().reserve(claims, deadline - meter_time(), meter_time());
  }
  if (is_queued) co_await await_due(claims, true);
  owner_.note_waiting(false);
  if (is_queued && !owner_.is_finishing() && !owner_.is_closed()) co_return Unit{};
  was_rejected_ = true;
  rejected.add();
  Error failure = client_error(Errc::slow_down, "Please reduce your request rate. A limit on load has been reached.");
  failure.detail = "a limit on load is reached: see `firn top`";
  co_return failure;
}

boost::asio::awaitable<void> Throttle::await_due(const Claims& claims, bool ends_when_finishing) {
  while (!owner_.is_closed() && !(ends_when_finishing && owner_.is_finishing())) {
    const LoadMeters::Seconds left = load_meters().remaining(claims, meter_time());
    if (left.count() == 0) co_return;
    co_await async_sleep(
        std::chrono::ceil<std::chrono::nanoseconds>(std::min<LoadMeters::Seconds>(left, kThrottlePoll)));
  }
}

boost::asio::awaitable<std::uint64_t> Throttle::await_bytes(std::uint64_t left_bytes, Direction direction) {
  if (left_bytes == 0) co_return 0;
  Claims claims;
  claim_bytes(claims, left_bytes, direction);
  if (!claims.empty()) {
    load_meters().reserve(claims, LoadMeters::Seconds::max(), meter_time());
    co_await await_due(claims, false);
  }
  for (const Account& account : accounts_) left_bytes = std::min(left_bytes, account.paid_bytes - moved_bytes_);
  co_return left_bytes;
}

void Throttle::charge_rest() {
  Claims claims;
  for (const Account& account : accounts_) {
    if (moved_bytes_ > account.paid_bytes) claims.push_back({account.meter, moved_bytes_ - account.paid_bytes});
  }
  load_meters().reserve(claims, LoadMeters::Seconds::max(), meter_time());
  accounts_.clear();
  moved_bytes_ = 0;
}

}  // namespace firn::gateway
