#include "status/repair.h"

#include <algorithm>
#include <bit>

#include "firn/node/services.h"
#include "route.h"

namespace firn::server {
namespace {

/// A list of millions is not walked to answer one request.
constexpr std::uint64_t kOwedCountedMax = 100'000;

bool is_moving(const volume::StripeSet& set) {
  return std::ranges::any_of(set.moves, [](const auto& move) { return !move.done; });
}

Task<Owed> count_owed(const NodeServices& node) {
  constexpr std::size_t kPage = 1'000;
  const auto map = node.volumes.map();
  Owed owed;
  ExtentId after;
  while (owed.extents < kOwedCountedMax) {
    CO_TRY_LET(const auto page, co_await node.metadata.list_degraded(after, kPage));
    for (const auto& extent : page) {
      owed.add(*map, extent);
      after = extent.extent;
    }
    if (page.size() < kPage) co_return owed;
  }
  owed.more = true;
  co_return owed;
}

}  // namespace

void Owed::add(const volume::ClusterMap& map, const metadata::DegradedExtent& extent) {
  ++extents;
  bytes += extent.extent_bytes;
  const auto* const set = map.find_set(extent.set);
  if (set == nullptr) {
    ++waiting;
    return;
  }
  for (std::size_t shard = 0; shard < set->members.size(); ++shard) {
    if ((extent.missing >> shard & 1U) != 0) ++missing_shards[set->members[shard]];
  }
  const erasure::ShardMask out = map.shards_out(*set);
  if (std::popcount(extent.missing) > set->shape.parity) {
    ++lost;
  } else if ((extent.missing & out) != 0 || std::popcount(extent.missing | out) > set->shape.parity) {
    ++waiting;
  } else {
    repairable_bytes += extent.extent_bytes;
  }
}

void add_unreadable(boost::json::object& json, const Result<metadata::UnreadableCount>& count) {
  json["objects_unreadable"] = count ? boost::json::value(count->objects) : nullptr;
  json["objects_lost"] = count ? boost::json::value(count->lost) : nullptr;
  json["more_are_unreadable"] = count ? boost::json::value(count->more) : nullptr;
}

std::string_view state_of_repair(const Shortfall& shortfall) {
  const Owed& owed = shortfall.owed;
  if (owed.extents > owed.waiting + owed.lost) return "queued";
  if (shortfall.spreading && shortfall.objects > shortfall.unreadable.lost) return "queued";
  if (owed.waiting > 0 || shortfall.objects > shortfall.unreadable.lost) return "waiting for a drive";
  return owed.lost > 0 ? "stuck" : "idle";
}

Shortfall reuse_counts(Owed owed, const Result<StatusMetrics::Counts>& known) {
  Shortfall shortfall{.owed = std::move(owed)};
  shortfall.is_reused = shortfall.owed.more && known && known->below_full_redundancy > 0;
  if (!shortfall.is_reused) return shortfall;
  shortfall.objects = known->below_full_redundancy;
  shortfall.unreadable.objects = known->unreadable;
  shortfall.unreadable.lost = known->lost;
  shortfall.unreadable.more = known->more_are_unreadable;
  return shortfall;
}

Task<Shortfall> count_shortfall(const NodeServices& node, Result<StatusMetrics::Counts> known) {
  CO_TRY_LET(Owed owed, co_await count_owed(node));
  Shortfall shortfall = reuse_counts(std::move(owed), known);
  if (!shortfall.is_reused) {
    CO_TRY_LET(shortfall.objects, co_await node.metadata.count_below_full_redundancy());
    CO_TRY_LET(shortfall.unreadable, co_await metadata::count_unreadable(node.runtime, node.metadata_node));
  }
  const auto map = node.volumes.map();
  shortfall.spreading = std::ranges::all_of(map->drives, [&](const auto& each) { return map->is_in(each.first); }) &&
                        std::ranges::any_of(map->sets, [](const auto& each) { return is_moving(each.second); });
  co_return shortfall;
}

boost::json::object repair_status(const objects::Repair::Progress& progress, const Result<Shortfall>& counted) {
  boost::json::object repair{{"state", progress.repairing ? "repairing" : "unknown"},
                             {"extents_owed", nullptr},
                             {"bytes_owed", nullptr},
                             {"extents_waiting_for_a_drive", nullptr},
                             {"more_are_owed", nullptr},
                             {"extents_lost", nullptr},
                             {"bytes_repairable", nullptr},
                             {"extents_failing", progress.extents_failing},
                             {"extents_repaired", progress.extents_repaired},
                             {"bytes_repaired", progress.bytes_repaired},
                             {"repairs_failed", progress.repairs_failed},
                             {"reports_dropped", progress.reports_dropped}};
  if (!counted) return repair;
  const Owed& owed = counted->owed;
  if (!progress.repairing) repair["state"] = state_of_repair(*counted);
  repair["extents_owed"] = owed.extents;
  repair["bytes_owed"] = owed.bytes;
  repair["extents_waiting_for_a_drive"] = owed.waiting;
  repair["more_are_owed"] = owed.more;
  repair["extents_lost"] = owed.lost;
  repair["bytes_repairable"] = owed.repairable_bytes;
  return repair;
}

void add_missing_shards(boost::json::array& drives, const Owed& owed) {
  for (auto& each : drives) {
    auto& drive = each.as_object();
    const auto found = owed.missing_shards.find(drive_index(drive.at("drive").as_uint64()));
    drive["missing_shards"] = found == owed.missing_shards.end() ? 0 : found->second;
  }
}

}  // namespace firn::server
