#include "firn/cluster/map/map_keeper.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"

namespace firn::server {
namespace {

/// The exponential backoff after the metadata rejects a change. It may be losing drives of its own at such times.
constexpr Backoff kMapChangeBackoff{std::chrono::milliseconds(50), std::chrono::milliseconds(5'000)};

}  // namespace

MapKeeper::MapKeeper(Parts parts)
    : parts_(std::move(parts)),
      gate_(parts_.runtime.io(0).get_executor()),
      turn_ends_(parts_.runtime.io(0), boost::asio::steady_timer::time_point::max()) {}

boost::asio::awaitable<MapKeeper::Turn> MapKeeper::Turn::take(MapKeeper& keeper) {
  while (keeper.turn_taken_) {
    boost::system::error_code ignored;
    co_await keeper.turn_ends_.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
  }
  keeper.turn_taken_ = true;
  co_return Turn(keeper);
}

MapKeeper::Turn::~Turn() {
  if (keeper_ == nullptr) return;
  keeper_->turn_taken_ = false;
  keeper_->turn_ends_.cancel();
}

Task<> MapKeeper::start(metadata::MapRecord recorded, std::function<void(MapChange&)> changes) {
  current_ = std::move(recorded);
  install(current_);
  co_return co_await record(changes);
}

boost::asio::awaitable<void> MapKeeper::stop() { co_await gate_.close(); }

Task<> MapKeeper::change(std::function<void(MapChange&)> changes) {
  while (!gate_.closed()) {
    auto recorded = co_await record(changes);
    // Another change was recorded between reading and writing: make this one on top of it.
    if (recorded || recorded.error().code != Errc::conditional_request_conflict) co_return recorded;
  }
  co_return error(Errc::cancelled, "stopping");
}

void MapKeeper::put_out(DriveIndex drive, const Error& why) {
  enqueue({drive, true, std::string(to_string(why.code)) + (why.detail.empty() ? "" : ": " + why.detail)});
}

void MapKeeper::put_in(DriveIndex drive) { enqueue({drive, false, {}}); }

void MapKeeper::enqueue(Request request) {
  boost::asio::post(parts_.runtime.io(0), [this, request = std::move(request)]() mutable {
    waiting_.push_back(std::move(request));
    if (running_ || !gate_.enter()) return;
    running_ = true;
    boost::asio::co_spawn(parts_.runtime.io(0), run(), boost::asio::detached);  // stop() waits at the gate.
  });
}

boost::asio::awaitable<void> MapKeeper::run() {
  const Gate::Pass pass(gate_);
  while (!waiting_.empty() && !gate_.closed()) co_await carry_out(std::exchange(waiting_, {}));
  running_ = false;
}

boost::asio::awaitable<void> MapKeeper::carry_out(std::deque<Request> requests) {
  for (const auto& request : requests) {
    if (!request.out || !is_in(current_, request.drive)) continue;  // Reported by every writer that meets it.
    log::error("{} is marked out: {}", spelled(request.drive), request.why);
    co_await parts_.drive_lost(request.drive);
  }
  const auto changes = [&requests](MapChange& change) {
    for (const auto& request : requests) request.out ? change.put_out(request.drive) : change.put_in(request.drive);
  };
  for (std::uint64_t failures = 1; !gate_.closed(); ++failures) {
    const auto recorded = co_await record(changes);
    if (recorded) co_return;
    log::error("the cluster map could not be changed ({} {}); trying again", to_string(recorded.error().code),
               recorded.error().detail);
    co_await async_sleep(kMapChangeBackoff.after(failures));
  }
}

Task<> MapKeeper::record(const std::function<void(MapChange&)>& changes) {
  const Turn turn = co_await Turn::take(*this);
  MapChange change(current_, parts_.metadata.applied_feature_level());
  changes(change);
  auto after = change.finish();
  if (!after) co_return Unit{};
  auto recorded = co_await parts_.metadata.put_cluster_map(*after);
  if (!recorded) {
    // The outcome is unknown, or there was a concurrent change. Reload the map to see what remains to be done.
    auto newest = co_await parts_.metadata.cluster_map();
    if (newest && newest->version > current_.version) adopt(*std::move(newest));
    co_return std::move(recorded).error();
  }
  adopt(*std::move(after));
  co_return Unit{};
}

void MapKeeper::note(metadata::MapRecord map) {
  boost::asio::post(parts_.runtime.io(0), [this, map = std::move(map)]() mutable { adopt(std::move(map)); });
}

void MapKeeper::adopt(metadata::MapRecord map) {
  // The notification of this node's own change may arrive before its response.
  if (map.version <= current_.version || !gate_.enter()) return;
  metadata::MapRecord before = std::exchange(current_, std::move(map));
  install(current_);
  // Not awaited: a slow or hung drive must not delay the next change, which may mark it out.
  boost::asio::co_spawn(parts_.runtime.io(0), raise_epochs(std::move(before), current_),
                        boost::asio::detached);  // stop() waits at the gate.
}

void MapKeeper::install(const metadata::MapRecord& map) {
  parts_.volumes.install_map(std::make_shared<const volume::ClusterMap>(to_cluster_map(map)));
  std::size_t out = 0;
  for (const auto& drive : map.drives) out += drive.out ? 1 : 0;
  const std::pair drives(map.drives.size() - out, map.drives.size());
  if (std::exchange(told_, drives) == drives) return;
  log::info("cluster map {}: {} of {} drives in", map.version, drives.first, drives.second);
}

/// Maps of its own: while it waits for a drive, the next one may be adopted.
boost::asio::awaitable<void> MapKeeper::raise_epochs(metadata::MapRecord before, metadata::MapRecord after) {
  const Gate::Pass pass(gate_);
  std::vector<std::shared_ptr<volume::DriveService>> drives;
  std::vector<Task<>> raises;  // At once: a drive writes all its epochs together.
  for (const auto& set : after.sets) {
    const auto* old = find_set(before, set.id);
    if (old != nullptr && old->epoch == set.epoch) continue;
    auto holders = set.members;
    for (const auto& move : set.moves) {
      if (!move.done) holders.push_back(move.from);
    }
    for (const auto member : holders) {
      const auto service = parts_.drive(member);
      if (!is_in(after, member) || service == nullptr) continue;
      drives.push_back(service);
      raises.push_back(service->raise_epoch(set.id, set.epoch));
    }
  }
  const auto raised = co_await gather(parts_.runtime, std::move(raises));
  for (std::size_t i = 0; i < raised.size(); ++i) {
    // A full drive already rejects the older epoch, and persists the new one when it has space.
    if (!raised[i] && raised[i].code() != Errc::drive_full) put_out(drives[i]->index(), raised[i].error());
  }
}

}  // namespace firn::server
