#include "firn/gateway/load_meters.h"

#include <algorithm>
#include <cmath>

#include "firn/base/rate_limiter.h"

namespace firn::gateway {
namespace {

/// Demand is an exponential average with this time constant.
constexpr LoadMeters::Seconds kDemandMemory{2};
/// Keeps the clock of an idle meter running, so that it regains its burst.
constexpr double kDemandMin = 0.01;

}  // namespace

struct LoadMeters::Meter {
  std::uint64_t per_second = 0;
  double share = 1;
  Time used, advanced;  // Real time.
  Time clock = Time(kBurst);
  RateLimiter limiter{kBurst};
  Seconds asked{0};  // The cost of recent claims, including the ones that were not queued.

  void advance(Time now) {
    if (now <= advanced) return;
    const Seconds passed = now - advanced;
    advanced = now;
    clock += std::chrono::round<Time::duration>(passed * share);
    asked *= std::exp(-passed / kDemandMemory);
  }
  Seconds until(Time due) const { return std::max<Seconds>(due - clock, {}) / share; }
  /// The queue counts too, so that the requests of all nodes wait about equally long.
  double demand() const { return kDemandMin + asked / kDemandMemory + (until(limiter.paid_until()) * share).count(); }
};

LoadMeters::MeterPtr LoadMeters::find(const std::string& name, std::uint64_t per_second, Time now) {
  const std::lock_guard lock(mutex_);
  drop_idle(now);
  MeterPtr& meter = meters_[name];
  if (!meter) meter = std::make_shared<Meter>(Meter{.share = 1.0 / static_cast<double>(nodes_), .advanced = now});
  meter->per_second = per_second;
  meter->used = now;
  return meter;
}

bool LoadMeters::reserve(std::span<Claim> claims, Seconds wait_max, Time now) {
  const std::lock_guard lock(mutex_);
  bool fits = true;
  for (const Claim& claim : claims) {
    claim.meter->advance(now);
    claim.meter->used = now;
    if (claim.meter->until(claim.meter->limiter.paid_until()) <= wait_max) continue;
    claim.meter->asked += RateLimiter::cost(claim.amount, claim.meter->per_second);
    fits = false;
  }
  if (!fits) return false;
  for (Claim& claim : claims) {
    Meter& meter = *claim.meter;
    meter.asked += RateLimiter::cost(claim.amount, meter.per_second);
    claim.due = meter.limiter.charge(claim.amount, meter.per_second, meter.clock);
  }
  return true;
}

LoadMeters::Seconds LoadMeters::remaining(std::span<const Claim> claims, Time now) {
  const std::lock_guard lock(mutex_);
  Seconds longest{0};
  for (const Claim& claim : claims) {
    claim.meter->advance(now);
    longest = std::max(longest, claim.meter->until(claim.due));
  }
  return longest;
}

LoadMeters::Demands LoadMeters::demands(Time now) {
  const std::lock_guard lock(mutex_);
  drop_idle(now);
  Demands all;
  for (const auto& [name, meter] : meters_) {
    meter->advance(now);
    all.emplace(name, meter->demand());
  }
  return all;
}

void LoadMeters::divide(const std::vector<Demands>& peers, Time now) {
  const std::lock_guard lock(mutex_);
  nodes_ = peers.size() + 1;
  for (const auto& [name, meter] : meters_) {
    meter->advance(now);
    double total = meter->demand();
    for (const Demands& peer : peers) {
      if (const auto found = peer.find(name); found != peer.end()) total += found->second;
    }
    meter->share = meter->demand() / total;
  }
}

void LoadMeters::drop_idle(Time now) {
  if (now < next_drop_) return;
  next_drop_ = now + kIdleMax / 4;
  std::erase_if(meters_, [now](const auto& named) {
    Meter& meter = *named.second;
    meter.advance(now);
    return named.second.use_count() == 1 && now - meter.used > kIdleMax && meter.limiter.paid_until() <= meter.clock;
  });
}

LoadMeters& load_meters() {
  static LoadMeters meters;
  return meters;
}

}  // namespace firn::gateway
