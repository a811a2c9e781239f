#include "transport/links.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "firn/base/metrics.h"
#include "firn/base/transfer_window.h"
#include "firn/base/try.h"

namespace firn::replication {
namespace {

using SteadyClock = std::chrono::steady_clock;

/// For each peer and kind of traffic. With 50 ms of delay and 1 % loss, one connection carries about 350 KB/s.
constexpr std::ptrdiff_t kCallsMax = kTransfersInFlightMax;
constexpr std::size_t kIdleLinksMax = 96;
/// Below the 90 seconds after which the gateway closes an idle connection.
constexpr std::chrono::seconds kIdleLifetime{60};
/// Disables the client's own timeouts, because they cannot differ between calls.
constexpr std::chrono::milliseconds kNoTimeout = std::chrono::hours(24);
/// A busy writer sends a byte every 15 seconds, and the Java SDK waits 30 seconds for a response.
constexpr std::chrono::milliseconds kRelayStallTimeout{25'000};

}  // namespace

Link::Link(const boost::asio::any_io_executor& executor, const outbound::Url& url, const Member& peer, Traffic traffic)
    : url_(peer.url),
      ca_pem_(peer.ca_pem),
      base_path_(url.path.substr(0, url.path.find_last_not_of('/') + 1)),
      client_(executor, {.origin = url.origin,
                         .ca_pem = peer.ca_pem,
                         .connections_max = 1,
                         .stall_timeout = traffic == Traffic::relayed ? kRelayStallTimeout : kNoTimeout,
                         .timeout = kNoTimeout,
                         .meter = this}),
      timer_(executor),
      peer_(peer.id),
      traffic_(traffic) {}

void Link::start_timeout(std::chrono::milliseconds timeout, bool renewed) {
  deadline_ = SteadyClock::now() + timeout;
  renewal_ = renewed ? timeout : std::chrono::milliseconds(0);
  watch_deadline();
}

void Link::cancel_timeout() {
  deadline_ = Time::max();
  renewal_ = {};
  timer_.cancel();
}

void Link::count_received(std::size_t bytes) {
  static Counter& received = metrics().counter("firn_site_received_bytes_total", "Bytes received from other sites.");
  received.add(bytes);
  if (renewal_.count() > 0) deadline_ = SteadyClock::now() + renewal_;
}

void Link::watch_deadline() {
  timer_.expires_at(deadline_);
  timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& cancelled) {
    const auto link = weak.lock();
    if (cancelled || !link || link->deadline_ == Time::max()) return;
    if (SteadyClock::now() < link->deadline_) return link->watch_deadline();
    link->timed_out_ = true;
    link->client_.close();
  });
}

Result<Links::Lease> Links::acquire(const Member& peer, Traffic traffic) {
  if (closed_) return Errc::cancelled;
  const auto is_same_kind = [&](const auto& link) { return link->peer_ == peer.id && link->traffic_ == traffic; };
  if (std::ranges::count_if(busy_, is_same_kind) >= kCallsMax) {
    return client_error(Errc::slow_down, fmt::format("too many calls to site {} are in progress", peer.name));
  }
  const Link::Time oldest = SteadyClock::now() - kIdleLifetime;
  std::erase_if(idle_, [oldest](const auto& link) { return link->idle_since_ < oldest; });
  const auto found = std::find_if(idle_.rbegin(), idle_.rend(), [&](const auto& link) {
    if (!is_same_kind(link) || link->url_ != peer.url || link->ca_pem_ != peer.ca_pem) return false;
    if (!link->client_.has_dead_connection()) return true;
    link->idle_since_ = {};  // The next call drops it.
    return false;
  });
  if (found != idle_.rend()) {
    busy_.push_back(*found);
    idle_.erase(std::next(found).base());
  } else {
    TRY_LET(const outbound::Url url, outbound::parse_url(peer.url));
    busy_.push_back(std::make_shared<Link>(executor_, url, peer, traffic));
  }
  return Lease(busy_.back().get(), Release{shared_from_this()});
}

void Links::release(Link* link) {
  const auto found = std::ranges::find_if(busy_, [link](const auto& each) { return each.get() == link; });
  std::shared_ptr<Link> released = std::move(*found);
  busy_.erase(found);
  link->cancel_timeout();
  if (link->timed_out_) {
    // The other connections are probably dead too, and each would cost a timeout.
    std::erase_if(idle_, [link](const auto& other) { return other->peer_ == link->peer_; });
  } else if (!closed_) {
    if (idle_.size() >= kIdleLinksMax) idle_.erase(idle_.begin());
    link->idle_since_ = SteadyClock::now();
    idle_.push_back(std::move(released));
  }
}

void Links::close() {
  closed_ = true;
  idle_.clear();
  for (const auto& link : busy_) link->client_.close();
}

}  // namespace firn::replication
