#include "drives/replace_drive.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <string>

#include "firn/base/refusal.h"
#include "firn/base/spelled.h"
#include "firn/node/drives/drive_table.h"

namespace firn::server {
namespace {

/// Whether enough shards remain without these drives. A moving shard may be on either of two drives.
bool is_readable(const volume::StripeSet& set, erasure::ShardMask missing, const std::set<DriveIndex>& without) {
  for (std::uint8_t shard = 0; shard < set.members.size(); ++shard) {
    const auto from = set.moves_from(shard);
    const bool lost = without.contains(set.members[shard]) || (from && without.contains(*from));
    if (lost) missing |= erasure::ShardMask{1} << shard;
  }
  return std::popcount(missing) <= set.shape.parity;
}

using Extents = std::vector<metadata::DegradedExtent>;

/// Whether any listed extent matches. `page` returns the extents after a given one.
Task<bool> has_extent(std::function<Task<Extents>(ExtentId, std::size_t)> page,
                      std::function<bool(const metadata::DegradedExtent&)> is_such) {
  constexpr std::size_t kPage = 1'000;
  ExtentId after;
  for (bool more = true; more;) {
    CO_TRY_LET(const Extents extents, co_await page(after, kPage));
    if (std::ranges::any_of(extents, is_such)) co_return true;
    more = extents.size() == kPage;
    if (more) after = extents.back().extent;
  }
  co_return false;
}

/// Whether the drive is still readable. Probes one record.
boost::asio::awaitable<bool> gives_back(std::shared_ptr<volume::DriveService> drive) {
  if (!drive) co_return false;
  const auto first = co_await drive->list({}, 1);
  if (!first || first->empty()) co_return false;
  const auto record = co_await drive->read(first->front().key, {});
  co_return record || record.code() == Errc::corrupt || record.code() == Errc::not_found;
}

}  // namespace

Task<bool> is_needed(metadata::Client& metadata, std::shared_ptr<const volume::ClusterMap> map, DriveIndex drive,
                     std::set<DriveIndex> lost) {
  std::set<DriveIndex> lost_then = lost;
  lost_then.insert(drive);
  const auto needs_it = [&](SetId id, erasure::ShardMask missing) {
    const auto* const set = map->find_set(id);
    return set != nullptr && is_readable(*set, missing, lost) && !is_readable(*set, missing, lost_then);
  };
  for (const auto& [id, set] : map->sets) {
    if (!needs_it(id, 0)) continue;  // Only degraded extents can then need it. They are checked below.
    const auto page = [&, id = id](ExtentId after, std::size_t limit) {
      return metadata.list_extents(id, after, limit);
    };
    const auto is_such = [&, id = id](const auto& extent) { return needs_it(id, extent.missing); };
    CO_TRY_LET(const bool found, co_await has_extent(page, is_such));
    if (found) co_return true;
  }
  const auto page = [&](ExtentId after, std::size_t limit) { return metadata.list_degraded(after, limit); };
  const auto is_such = [&](const auto& extent) { return needs_it(extent.set, extent.missing); };
  co_return co_await has_extent(page, is_such);
}

Task<> check_not_needed(metadata::Client& metadata, const volume::Client& volumes, const DriveTable& drives,
                        std::shared_ptr<volume::DriveService> drive) {
  const bool readable = co_await gives_back(drive);
  if (!readable) co_return Unit{};
  const auto map = volumes.map();
  std::set<DriveIndex> lost;
  std::string first;
  for (const auto& [index, entry] : map->drives) {
    if (index == drive->index() || map->is_in(index)) continue;
    const bool answers = co_await gives_back(drives.find_service(index));
    if (answers) continue;
    lost.insert(index);
    first += (first.empty() ? "replace or bring back " : ", ") + spelled(index);
  }
  CO_TRY_LET(const bool needed, co_await is_needed(metadata, map, drive->index(), std::move(lost)));
  if (!needed) co_return Unit{};
  co_return denial(spelled(drive->index()) + " can still be read, and some objects would be lost without it: " + first +
                   (first.empty() ? "" : ", and ") + "wait until repair has caught up");
}

}  // namespace firn::server
