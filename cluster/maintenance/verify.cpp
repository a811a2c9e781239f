#include "firn/maintenance/verify.h"

#include <bit>
#include <utility>

#include "firn/maintenance/unreadable_objects.h"

namespace firn::server {
namespace {

/// Extents per listing. Each is read in full, so the listing's cost is negligible.
constexpr std::size_t kVerifyBatch = 100;

struct Clients {
  metadata::Client& metadata;
  volume::Client& volumes;
};

std::string describe_damage(const metadata::DegradedExtent& extent, erasure::ShardMask bad, int shards) {
  std::string text = "extent " + to_string(extent.extent) + " of set " + std::to_string(extent.set.value) + ": ";
  text += std::popcount(bad) == shards ? "all shards" : "shards";
  for (int shard = 0; shard < shards && std::popcount(bad) != shards; ++shard) {
    if ((bad >> shard & 1U) != 0) text += " " + std::to_string(shard);
  }
  return text + " corrupt or missing";
}

/// The bad shards. None if the extent is no longer needed.
Task<erasure::ShardMask> bad_shards(const Clients& clients, const metadata::DegradedExtent& extent, int shards) {
  const volume::ExtentPart part{extent.extent, extent.set, extent.extent_bytes, {0, extent.extent_bytes}};
  const auto bad = co_await clients.volumes.verify(part);
  if (bad.code() != Errc::not_found) co_return bad;
  std::vector<ExtentId> asked(1, extent.extent);
  CO_TRY_LET(const auto needed, co_await clients.metadata.needed(std::move(asked)));
  co_return needed[0] ? (erasure::ShardMask{1} << shards) - 1 : 0;
}

/// The shards that are moving away from a drive that is out. An extent may still have them there.
erasure::ShardMask shards_with_source_out(const volume::ClusterMap& map, const volume::StripeSet& set) {
  erasure::ShardMask out = 0;
  for (const volume::Move& move : set.moves) {
    const auto source = set.moves_from(move.shard);
    if (source && !map.is_in(*source)) out |= erasure::ShardMask{1} << move.shard;
  }
  return out;
}

/// Cross-checks one extent's shards and queues bad ones for repair. Shards on a drive that is out are not queued, or
/// the entire drive would be rebuilt when it returns.
Task<> verify_extent(const Clients& clients, metadata::DegradedExtent extent, ExtentsVerified& verified) {
  const auto map = clients.volumes.map();
  const auto* set = map->find_set(extent.set);
  if (set == nullptr) co_return error(Errc::internal, "an extent of a set that is not in the map");
  const int shards = set->shape.total();
  CO_TRY_LET(const auto bad, co_await bad_shards(clients, extent, shards));
  ++verified.extents;
  verified.bytes += extent.extent_bytes;
  const erasure::ShardMask out = map->shards_out(*set) | (bad & shards_with_source_out(*map, *set));
  const erasure::ShardMask damaged = bad & ~out;
  verified.short_of_a_drive += out != 0 ? 1 : 0;
  if (shards - std::popcount(bad) < set->shape.data) {
    ++verified.unreadable;
    if (verified.unreadable_extents.size() < kUnreadableExtentsMax) {
      verified.unreadable_extents.push_back(extent.extent);
    }
  } else if (damaged != 0) {
    ++verified.damaged;
  }
  if (damaged == 0) co_return Unit{};
  if (verified.details.size() < kDetailsMax) verified.details.emplace_back(describe_damage(extent, damaged, shards));
  extent.missing = damaged;
  std::vector<metadata::DegradedExtent> one;
  one.push_back(extent);
  co_return co_await clients.metadata.mark_missing(std::move(one));
}

}  // namespace

Task<ExtentsVerified> verify_extents(metadata::Client& metadata, volume::Client& volumes, std::function<bool()> closing,
                                     std::function<void(std::uint64_t)> advance) {
  const Clients clients{metadata, volumes};
  ExtentsVerified verified;
  const auto map = volumes.map();
  for (const auto& [id, set] : map->sets) {
    ExtentId after;
    for (;;) {
      CO_TRY_LET(const auto extents, co_await metadata.list_extents(id, after, kVerifyBatch));
      for (const auto& extent : extents) {
        if (closing()) co_return error(Errc::cancelled, "stopping");
        CO_TRY(co_await verify_extent(clients, extent, verified));
        after = extent.extent;
        advance(verified.bytes);
      }
      if (extents.size() < kVerifyBatch) break;
    }
  }
  co_return verified;
}

Task<std::uint64_t> count_extent_bytes(metadata::Client& metadata, volume::Client& volumes,
                                       std::function<bool()> closing) {
  constexpr std::size_t kPage = 1'000;
  std::uint64_t bytes = 0;
  const auto map = volumes.map();
  for (const auto& [id, set] : map->sets) {
    for (ExtentId after;;) {
      if (closing()) co_return error(Errc::cancelled, "stopping");
      CO_TRY_LET(const auto extents, co_await metadata.list_extents(id, after, kPage));
      for (const auto& extent : extents) bytes += extent.extent_bytes;
      if (extents.size() < kPage) break;
      after = extents.back().extent;
    }
  }
  co_return bytes;
}

}  // namespace firn::server
