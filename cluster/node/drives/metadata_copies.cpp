#include "firn/node/drives/metadata_copies.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/spelled.h"
#include "firn/node/cluster.h"
#include "firn/placement/map_lookup.h"
#include "metadata_options.h"

namespace firn::server {
namespace {

using metadata::kCopiesPerNode;
constexpr std::chrono::seconds kPromotionTick{1};
/// Between attempts after a drive's identity could not be written.
constexpr std::chrono::minutes kPromotionRetry{1};

/// Whether the drive works, and is meant to stay in the cluster.
bool can_keep_copy(const NodeServices& node, DriveIndex index) {
  const auto drive = node.drives.find(index);
  const auto* const recorded = find_drive(node.keeper.current(), index);
  const bool is_too_slow = node.drives.condition(index).slow && node.drives.closed().contains(index);
  return drive && !drive->fenced() && !is_too_slow && recorded != nullptr && !recorded->leaving;
}

/// Null if the node has enough metadata drives, or no added drive that could become one. A drive of
/// --metadata-drives always becomes one.
std::shared_ptr<volume::Drive> choose_drive_to_promote(const NodeServices& node) {
  std::size_t usable = 0;
  std::shared_ptr<volume::Drive> chosen;
  for (const DrivePlan::Place& place : node.local_drives.plan().places) {
    if (!can_keep_copy(node, place.index)) continue;
    if (place.added && place.for_metadata) return node.drives.find(place.index);
    if (!place.added) {
      ++usable;
    } else if (!chosen && !node.drives.condition(place.index).full) {
      chosen = node.drives.find(place.index);
    }
  }
  return usable < kCopiesPerNode ? chosen : nullptr;
}

/// The identity is written first, so that every later start looks for metadata on the drive.
Task<> promote_drive(const NodeServices& node, const DriveChanges& changes, std::shared_ptr<volume::Drive> drive) {
  const DriveIndex index = drive->index();
  CO_TRY(co_await node.local_drives.mark_for_metadata(*drive));
  // The drive may have been replaced, drained or retired meanwhile. If it is still needed, the next tick repeats this.
  if (changes.busy() || choose_drive_to_promote(node) != drive) co_return Unit{};
  DrivePlan::Place place = *node.local_drives.find_place(index);
  place.added = false;
  node.local_drives.move_place(place);
  node.drives.set_promoted(drive->identity().drive);
  log::info("{} may hold metadata from now on: {}", spelled(index), drive->directory());
  node.metadata_node.drive_returned(index, drive->directory());
  co_return Unit{};
}

}  // namespace

MetadataCopies count_metadata_copies(const NodeServices& node, const metadata::Node::Status& group) {
  const metadata::MapRecord& map = node.keeper.current();
  const DrivePlan& plan = node.local_drives.plan();
  const auto counts = [&](DriveIndex drive) {
    return std::ranges::count(group.living, drive) > 0 && !was_retired(map, drive);
  };
  return {.present = static_cast<std::size_t>(std::ranges::count_if(group.members, counts)),
          .wanted = node.cluster != nullptr ? std::min(kCopiesPerNode, drives_of_node(map, node.cluster->own()).size())
                                            : std::min<std::size_t>(plan.shape.parity + 1U, plan.places.size())};
}

boost::asio::awaitable<void> watch_metadata_drives(const NodeServices& node, const DriveChanges& changes) {
  std::chrono::steady_clock::time_point next_attempt;
  while (!node.state.closing()) {
    const bool may_promote =
        !changes.busy() && !node.events.metadata_failed() && std::chrono::steady_clock::now() >= next_attempt;
    if (const auto drive = may_promote ? choose_drive_to_promote(node) : nullptr) {
      if (const auto promoted = co_await promote_drive(node, changes, drive); !promoted) {
        log::warn("cannot make {} a metadata drive: {}", spelled(drive->index()), promoted.error().detail);
        next_attempt = std::chrono::steady_clock::now() + kPromotionRetry;
      }
    }
    co_await async_sleep(kPromotionTick);
  }
}

}  // namespace firn::server
