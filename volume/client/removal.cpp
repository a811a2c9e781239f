#include "removal.h"

#include <boost/asio/co_spawn.hpp>
#include <set>
#include <string>
#include <utility>

#include "event.h"
#include "firn/base/spelled.h"

namespace firn::volume {

namespace {

/// The extents to remove from one drive.
struct Order {
  std::set<SetId> sets;
  std::vector<ExtentId> extents;
};

/// State shared by the per-drive removals, which may outlive a cancelled caller.
struct Round {
  std::shared_ptr<const View> view;  // Keeps the services alive.
  std::map<DriveIndex, Order> orders;
  std::size_t under_way = 0;
  Untold untold;
  Event ended;

  void failed(DriveIndex drive, const std::string& why) {
    if (!view->map().is_in(drive)) return;
    const Order& order = orders.at(drive);
    untold.sets.insert(order.sets.begin(), order.sets.end());
    untold.why += " " + spelled(drive) + ": " + why + ";";
  }
};

/// The set's drives, and the sources of its unfinished moves.
std::set<DriveIndex> holders(const StripeSet& set) {
  std::set<DriveIndex> drives(set.members.begin(), set.members.end());
  for (const Move& move : set.moves) {
    if (!move.done) drives.insert(move.from);
  }
  return drives;
}

void give_orders(Round& round, const ExtentsBySet& extents) {
  for (const auto& [id, list] : extents) {
    const StripeSet* set = round.view->find_set(id);
    if (!set) {
      round.untold.sets.insert(id);
      round.untold.why += " the cluster map has no set " + std::to_string(id.value) + ";";
      continue;
    }
    for (const DriveIndex drive : holders(*set)) {
      Order& order = round.orders[drive];
      order.sets.insert(id);
      order.extents.insert(order.extents.end(), list.begin(), list.end());
    }
  }
}

boost::asio::awaitable<void> tell(std::shared_ptr<Round> round, DriveIndex drive) {
  DriveService* service = round->view->service(drive);
  if (!service) {
    round->failed(drive, "absent");
    co_return;
  }
  Result<> told = co_await service->remove(std::move(round->orders.at(drive).extents));
  if (told) told = co_await service->sync_index();
  if (!told) round->failed(drive, told.error().detail);
}

}  // namespace

boost::asio::awaitable<Untold> remove_extents(std::shared_ptr<Core> core, ExtentsBySet extents) {
  const auto round = std::make_shared<Round>();
  round->view = core->view();
  give_orders(*round, extents);
  for (const auto& [drive, order] : round->orders) {
    ++round->under_way;
    boost::asio::co_spawn(core->executor(), tell(round, drive), [round, drive = drive](std::exception_ptr thrown) {
      if (thrown) round->failed(drive, "unexpected exception");
      --round->under_way;
      round->ended.signal();
    });
  }
  while (round->under_way > 0) co_await round->ended.wait();
  co_return std::move(round->untold);
}

}  // namespace firn::volume
