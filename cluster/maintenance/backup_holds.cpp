#include "firn/maintenance/backup_holds.h"

#include <algorithm>
#include <utility>

#include "firn/jobs/records.h"
#include "firn/metadata/counters.h"

namespace firn::objects {
namespace {

// The backup schedule writes the first row and the reclaimer the second, because rows have no compare-and-swap.
constexpr const char* kHoldsRow = "backup/holds";
constexpr const char* kYieldedRow = "backup/yielded";
/// The newest backup and the next one can each yield.
constexpr std::size_t kYieldedBackupsMax = 4;
constexpr std::size_t kFreedPerPage = 50'000;

struct StoredHolds {
  BackupHolds holds;
};

struct YieldedHolds {
  std::vector<std::string> backups;
};

Task<metadata::Counters> read_counters(metadata::Client& metadata, std::size_t group) {
  return metadata.read(metadata::GetCounters{metadata::group_scope({static_cast<std::uint16_t>(group)})});
}

}  // namespace

Task<> open_hold(metadata::Client& metadata, std::string backup, UnixMs until_ms) {
  CO_TRY_LET(StoredHolds stored, co_await jobs::load_record<StoredHolds>(metadata, kHoldsRow));
  BackupHold hold{std::move(backup), until_ms};
  for (std::size_t group = 0; group < metadata.groups(); ++group) {
    CO_TRY_LET(const metadata::Counters counters, co_await read_counters(metadata, group));
    hold.groups.push_back({.first_freed = counters.next_freed});
  }
  stored.holds.push_back(std::move(hold));
  co_return co_await jobs::store_record(metadata, kHoldsRow, stored);
}

Task<> close_hold(metadata::Client& metadata, std::string backup) {
  CO_TRY_LET(StoredHolds stored, co_await jobs::load_record<StoredHolds>(metadata, kHoldsRow));
  const auto hold = std::ranges::find(stored.holds, backup, &BackupHold::backup);
  if (hold == stored.holds.end()) co_return Unit{};
  for (std::size_t group = 0; group < hold->groups.size(); ++group) {
    CO_TRY_LET(const metadata::Counters counters, co_await read_counters(metadata, group));
    hold->groups[group].lease_end = counters.next_lease;
  }
  co_return co_await jobs::store_record(metadata, kHoldsRow, stored);
}

Task<> retain_holds(metadata::Client& metadata, std::vector<std::string> backups) {
  CO_TRY_LET(StoredHolds stored, co_await jobs::load_record<StoredHolds>(metadata, kHoldsRow));
  const auto is_other = [&backups](const BackupHold& hold) { return std::ranges::count(backups, hold.backup) == 0; };
  if (std::erase_if(stored.holds, is_other) == 0) co_return Unit{};
  co_return co_await jobs::store_record(metadata, kHoldsRow, stored);
}

Task<BackupHolds> read_active_holds(metadata::Client& metadata, UnixMs now) {
  CO_TRY_LET(StoredHolds stored, co_await jobs::load_record<StoredHolds>(metadata, kHoldsRow));
  if (stored.holds.empty()) co_return BackupHolds();
  CO_TRY_LET(const YieldedHolds yielded, co_await jobs::load_record<YieldedHolds>(metadata, kYieldedRow));
  std::erase_if(stored.holds, [&](const BackupHold& hold) {
    return hold.until_ms < now || std::ranges::count(yielded.backups, hold.backup) != 0;
  });
  co_return std::move(stored.holds);
}

bool is_held(const BackupHolds& holds, const metadata::FreedExtent& extent) {
  const std::size_t group = metadata::group_of(extent.extent).value;
  return std::ranges::any_of(holds, [&](const BackupHold& hold) {
    return group < hold.groups.size() && extent.sequence >= hold.groups[group].first_freed &&
           extent.extent.lease.value < hold.groups[group].lease_end;
  });
}

Task<std::uint64_t> count_held_bytes(metadata::Client& metadata, UnixMs now) {
  CO_TRY_LET(const BackupHolds holds, co_await read_active_holds(metadata, now));
  std::uint64_t bytes = 0;
  for (metadata::GroupId group; !holds.empty() && group.value < metadata.groups(); ++group.value) {
    for (std::uint64_t after = 0;;) {
      CO_TRY_LET(const auto freed, co_await metadata.group(group).list_freed(after, kFreedPerPage));
      for (const metadata::FreedExtent& extent : freed) bytes += is_held(holds, extent) ? extent.extent_bytes : 0;
      if (freed.size() < kFreedPerPage) break;
      after = freed.back().sequence;
    }
  }
  co_return bytes;
}

Task<> yield_holds(metadata::Client& metadata, const BackupHolds& holds) {
  CO_TRY_LET(YieldedHolds yielded, co_await jobs::load_record<YieldedHolds>(metadata, kYieldedRow));
  for (const BackupHold& hold : holds) yielded.backups.insert(yielded.backups.begin(), hold.backup);
  yielded.backups.resize(std::min(yielded.backups.size(), std::max(holds.size(), kYieldedBackupsMax)));
  co_return co_await jobs::store_record(metadata, kYieldedRow, yielded);
}

Task<bool> has_yielded(metadata::Client& metadata, std::string backup) {
  CO_TRY_LET(const YieldedHolds yielded, co_await jobs::load_record<YieldedHolds>(metadata, kYieldedRow));
  co_return std::ranges::count(yielded.backups, backup) != 0;
}

}  // namespace firn::objects
