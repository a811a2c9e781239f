#include "control/peer_watch.h"

#include <boost/asio/redirect_error.hpp>
#include <utility>

#include "control/peer_rights.h"
#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

constexpr std::chrono::milliseconds kIntervalMin{500};
constexpr std::chrono::microseconds kIntervalPerBucket{200};
/// The first summary of 10,000 buckets has about 2 MiB.
constexpr std::chrono::milliseconds kPollTimeout{5'000};

}  // namespace

std::chrono::microseconds pass_interval(std::size_t buckets) {
  return kIntervalMin + kIntervalPerBucket * static_cast<std::int64_t>(buckets);
}

boost::asio::awaitable<void> PeerWatch::release() {
  if (--users_ > 0) co_return;
  for (auto& [id, loop] : loops_) {
    loop.wanted = false;
    loop.timer.cancel();
  }
  co_await wait_until(services_.runtime, [this] { return loops_.empty() || users_ > 0; });
}

void PeerWatch::track(const Membership& membership) {
  if (membership.revision < tracked_) return;
  tracked_ = membership.revision;
  for (auto& [id, loop] : loops_) loop.wanted = false;
  for (Member& peer : membership.peers()) {
    const auto [found, added] = loops_.try_emplace(peer.id, services_.runtime.io(0));
    Loop& loop = found->second;
    loop.peer = std::move(peer);
    loop.set = membership.set.id;
    loop.wanted = true;
    if (added) spawn_quiet(services_.runtime.io(0), run(loop));
  }
}

Views PeerWatch::views() const {
  Views views;
  for (const auto& [id, loop] : loops_) {
    if (loop.wanted && loop.seen.reachable) views.push_back(loop.seen.view);
  }
  return views;
}

PeerWatch::Seen PeerWatch::last_seen(const Uuid& peer) const {
  const auto found = loops_.find(peer);
  return found == loops_.end() ? Seen{} : found->second.seen;
}

boost::asio::awaitable<void> PeerWatch::run(Loop& loop) {
  while (loop.wanted) {
    const Result<> polled = co_await poll(loop);
    if (std::exchange(loop.seen.reachable, polled.has_value()) != polled.has_value()) ++generation_;
    if (polled && !std::exchange(loop.problem, {}).empty()) log::info("site {} is reachable again", loop.peer.name);
    if (!polled && polled.code() != Errc::cancelled && loop.problem.empty()) {
      loop.problem = problem_text(polled.error());
      log::warn("no contact with site {}: {}", loop.peer.name, loop.problem);
    }
    if (!loop.wanted) break;
    boost::system::error_code ignored;
    loop.timer.expires_after(pass_interval(loop.seen.view ? loop.seen.view->summary().buckets.size() : 0));
    co_await loop.timer.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
  }
  loops_.erase(Uuid(loop.peer.id));
}

Task<> PeerWatch::poll(Loop& loop) {
  const Member peer = loop.peer;
  const CallOptions options{.timeout = kPollTimeout};
  const UnixMs asked_ms = system_clock_source().now_unix_ms();
  ReadSummary request;
  // A longer bucket list needs the buckets that the earlier view dropped.
  if (loop.seen.view && loop.view_revision == peer.revision) request.known = loop.seen.view->summary().digests;
  CO_TRY_LET(Summary summary, co_await services_.peers.call(peer, request, options));
  CO_TRY(check_summary(summary, loop.set));
  loop.seen.time_ms = asked_ms;
  if (summary.digests == request.known) co_return Unit{};
  drop_foreign_buckets(summary, peer);
  if (!request.known.empty()) {
    for (const metadata::BoundBucket& bucket : loop.seen.view->summary().buckets) {
      if (request.known[shard_of(bucket)] == summary.digests[shard_of(bucket)]) summary.buckets.push_back(bucket);
    }
  }
  loop.seen.view = std::make_shared<const SiteView>(peer.id, std::move(summary));
  loop.view_revision = peer.revision;
  ++generation_;
  co_return Unit{};
}

}  // namespace firn::replication
