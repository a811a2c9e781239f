#include "firn/cluster/membership/leadership.h"

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <set>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/spelled.h"

namespace firn::server {

boost::asio::awaitable<void> Leadership::run() {
  while (!parts_.closing()) {
    woken_ = false;
    co_await follow_leader();
    if (liveness_) co_await watch_nodes(*liveness_);
    if (liveness_ && parts_.after_look) co_await parts_.after_look();
    if (parts_.always) co_await parts_.always();
    if (woken_) continue;
    pause_.expires_after(kWatchPause);
    boost::system::error_code ignored;
    co_await pause_.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
  }
}

void Leadership::wake() {
  woken_ = true;
  pause_.cancel();
}

boost::asio::awaitable<void> Leadership::follow_leader() {
  const bool leads = parts_.leads();
  if (leads == (liveness_ != nullptr)) co_return;
  if (leads) {
    log::info("this node is now the leader");
    liveness_ = std::make_unique<Liveness>(parts_.roster(), std::chrono::steady_clock::now());
    maintenance_ = parts_.begin_maintenance();
  } else {
    log::info("this node is no longer the leader");
    maintenance_ = nullptr;
    some_are_cut_off_ = false;
    co_await parts_.end_maintenance();
    liveness_.reset();
  }
}

boost::asio::awaitable<void> Leadership::watch_nodes(Liveness& liveness) {
  auto hellos = co_await parts_.hellos();
  const auto now = std::chrono::steady_clock::now();
  liveness.know(parts_.roster(), now);
  std::set<NodeId> answered;
  for (auto& hello : hellos) {
    answered.insert(hello.node);
    liveness.heard(std::move(hello), now);
  }
  for (const auto node : parts_.gone ? parts_.gone() : std::vector<NodeId>{}) {
    if (!answered.contains(node)) liveness.gone(node);
  }
  const auto changes = liveness.changes(parts_.keeper.current(), now);
  const bool cut_off = !changes.cut_off.empty();
  if (std::exchange(some_are_cut_off_, cut_off) != cut_off) {
    log::warn("{}", cut_off ? "partial network partition: no new shard moves start until all nodes can reach each other"
                            : "all nodes reach each other again");
  }
  for (const auto drive : liveness.new_strangers(parts_.keeper.current(), now)) {
    log::warn(
        "{} stays out: an unknown drive is in its directory; to use it, run firn replace-drive {} against its node",
        spelled(drive), drive.value + 1);
  }
  Result<> done;
  if (!changes.empty()) done = co_await carry_out(changes);
  if (done) done = co_await close_drives(liveness.closed_drives(parts_.keeper.current()));
  if (!done) {
    log::warn("the cluster map could not be changed: {} {}", to_string(done.error().code), done.error().detail);
  }
}

Task<> Leadership::close_drives(std::set<DriveIndex> closed) {
  if (closed == closed_ && parts_.keeper.current().version == provided_version_) co_return Unit{};
  if (!closed.empty()) {
    CO_TRY(co_await parts_.keeper.change([&closed](MapChange& change) {
      const auto& drives = change.map().drives;
      const auto drives_in =
          std::ranges::count_if(drives, [](const auto& drive) { return !drive.out && !drive.for_metadata; });
      if (!is_minority(closed.size(), static_cast<std::size_t>(drives_in))) return;
      std::set<DriveIndex> without = closed;
      for (const auto& drive : drives) {
        if (drive.closing) without.insert(drive.index);
      }
      change.provide_sets(without);
    }));
  }
  for (const auto drive : closed) {
    if (!closed_.contains(drive)) log::warn("new objects avoid {}: it is full or slow", spelled(drive));
  }
  for (const auto drive : closed_) {
    if (!closed.contains(drive) && is_in(parts_.keeper.current(), drive)) {
      log::info("{} receives new objects again", spelled(drive));
    }
  }
  closed_ = std::move(closed);
  provided_version_ = parts_.keeper.current().version;
  co_return Unit{};
}

Task<> Leadership::carry_out(const Liveness::Changes& changes) {
  for (const auto drive : changes.out)
    log::warn("{} is marked out: its node is unreachable or no longer serves it", spelled(drive));
  for (const auto& [node, zone] : changes.zones) log::info("node {} is in zone {}", node.value, zone);
  for (const auto drive : changes.closing) log::info("{} accepts no new extents: its node is stopping", spelled(drive));
  for (const auto drive : changes.in) log::info("{} is marked in", spelled(drive));
  CO_TRY(co_await parts_.keeper.change([&changes](MapChange& change) {
    for (const auto& [drive, bytes] : changes.capacities) change.set_capacity(drive, bytes);
    for (const auto& [node, zone] : changes.zones) change.set_zone(node, zone);
    for (const auto& [drive, role] : changes.for_metadata) change.set_for_metadata(drive, role);
    for (const auto drive : changes.out) change.put_out(drive);
    for (const auto drive : changes.in) change.put_in(drive);
    for (const auto drive : changes.closing) change.set_closing(drive, true);
    for (const auto drive : changes.reopening) change.set_closing(drive, false);
    for (const auto& drives : changes.cut_off) change.provide_sets(drives);
  }));
  for (const auto drive : changes.in) maintenance_->drive_returned(drive);
  co_return Unit{};
}

}  // namespace firn::server
