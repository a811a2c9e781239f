#include "firn/cluster/recovery/census.h"

#include <algorithm>

#include "firn/base/gather.h"
#include "firn/cluster/recovery/state.h"

namespace firn::server {
namespace {

constexpr std::size_t kCensusPage = 1'000;
/// Each page costs the leader a thousand metadata lookups; more at once would only delay clients.
constexpr std::size_t kDrivesAtOnce = 16;

using Holdings = std::map<ShardSlot, Census::Holding>;

bool predates_recovery(const CensusInput& input, const ExtentId& extent) {
  const auto group = metadata::group_of(extent).value;
  return group < input.current_leases.size() &&
         extent.lease.value + kRecoveryStep / 2 < input.current_leases[group].value;
}

Task<> count_page(const CensusInput& input, std::vector<volume::RecordInfo> page, Holdings& holdings) {
  // The first stripe stands for its extent.
  std::erase_if(page,
                [&](const auto& each) { return each.key.stripe != 0 || !predates_recovery(input, each.key.extent); });
  if (page.empty()) co_return Unit{};
  std::vector<ExtentId> extents;
  for (const auto& record : page) extents.push_back(record.key.extent);
  CO_TRY_LET(const auto needed, co_await input.metadata.needed(std::move(extents)));
  for (std::size_t i = 0; i < page.size(); ++i) {
    if (!needed[i]) continue;
    Census::Holding& holding = holdings[{page[i].set, page[i].key.shard}];
    ++holding.extents;
    holding.newest = std::max(holding.newest, page[i].set_epoch);
  }
  co_return Unit{};
}

Task<Holdings> count_drive(const CensusInput& input, volume::DriveService& drive) {
  Holdings holdings;
  volume::RecordKey after;
  for (bool more = true; more;) {
    if (input.cancelled.load()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(auto page, co_await drive.list(after, kCensusPage));
    more = page.size() == kCensusPage;
    if (more) after = page.back().key;
    CO_TRY(co_await count_page(input, std::move(page), holdings));
  }
  co_return holdings;
}

Task<> count_listed_missing(const CensusInput& input, Census& census) {
  ExtentId after;
  for (bool more = true; more;) {
    if (input.cancelled.load()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(const auto page, co_await input.metadata.list_degraded(after, kCensusPage));
    more = page.size() == kCensusPage;
    for (const auto& extent : page) {
      after = extent.extent;
      if (!predates_recovery(input, extent.extent)) continue;
      std::uint8_t shard = 0;
      for (auto mask = extent.missing; mask != 0; mask >>= 1, ++shard) {
        if ((mask & 1U) != 0) ++census.listed_missing[{extent.set, shard}];
      }
    }
  }
  co_return Unit{};
}

Task<> find_sets_in_use(const CensusInput& input, Census& census) {
  for (metadata::GroupId group; group.value < input.metadata.groups(); ++group.value) {
    for (const SetId set : input.sets) {
      if (input.cancelled.load()) co_return error(Errc::cancelled, "stopping");
      CO_TRY_LET(const auto oldest, co_await input.metadata.group(group).list_extents(set, {}, 1));
      if (!oldest.empty() && predates_recovery(input, oldest.front().extent)) census.sets_in_use.insert(set);
    }
  }
  co_return Unit{};
}

}  // namespace

Task<Census> take_census(const CensusInput& input) {
  Census census;
  CO_TRY(co_await find_sets_in_use(input, census));
  // Before the drives: a shard that is repaired in between is then counted twice, and never taken for lost.
  CO_TRY(co_await count_listed_missing(input, census));
  for (std::size_t first = 0; first < input.drives.size(); first += kDrivesAtOnce) {
    const std::size_t end = std::min(input.drives.size(), first + kDrivesAtOnce);
    std::vector<Task<Holdings>> tasks;
    for (std::size_t i = first; i < end; ++i) tasks.push_back(count_drive(input, *input.drives[i]));
    const auto results = co_await gather(input.runtime, std::move(tasks));
    for (std::size_t i = first; i < end; ++i) {
      if (!results[i - first]) co_return results[i - first].error();
      for (const auto& [slot, holding] : *results[i - first]) census.found[slot][input.drives[i]->index()] = holding;
    }
  }
  co_return census;
}

}  // namespace firn::server
