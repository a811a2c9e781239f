#include "firn/metadata/backup_times.h"

#include <algorithm>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"

namespace firn::metadata {
namespace {

/// A backup takes its snapshot first, and may then write for much longer.
constexpr UnixMs kSnapshotDelayMaxMs = 120'000;
constexpr UnixMs kBackupClockMarginMs = 2'000;
/// A week of hourly backups.
constexpr std::size_t kBackupPeriodsMax = 168;
constexpr std::string_view kBackupTimesRow = "backup-times";

/// An earlier release may have made a backup at any time.
BackupTimes unrecorded_past() {
  BackupTimes times;
  times.periods.emplace_back(0, system_clock_source().now_unix_ms() - kBackupClockMarginMs);
  return times;
}

Task<> store_backup_period(Client& client, UnixMs first, UnixMs last) {
  CO_TRY_LET(BackupTimes times, co_await read_backup_times(client));
  std::erase_if(times.periods, [first](const auto& period) { return period.first == first; });
  if (times.periods.size() >= kBackupPeriodsMax) {
    times.periods.erase(times.periods.begin());
    times.periods.front().first = 0;
  }
  times.periods.emplace_back(first, last);
  co_return co_await client.put_config(std::string(kBackupTimesRow), encode_value(times));
}

}  // namespace

bool BackupTimes::overlap(UnixMs from, UnixMs until) const {
  return std::ranges::any_of(periods, [=](const auto& period) {
    return from <= period.second + kBackupClockMarginMs && until >= period.first - kBackupClockMarginMs;
  });
}

Task<BackupTimes> read_backup_times(Client& client) {
  const Result<std::string> value = co_await client.find_config(std::string(kBackupTimesRow));
  if (value.code() == Errc::not_found) co_return unrecorded_past();
  if (!value) co_return value.error();
  co_return decode_value<BackupTimes>(*value);
}

Task<> begin_backup_times(Client& client) {
  const Result<std::string> value = co_await client.find_config(std::string(kBackupTimesRow));
  if (value) co_return Unit{};
  if (value.code() != Errc::not_found) co_return value.error();
  co_return co_await client.put_config(std::string(kBackupTimesRow), encode_value(unrecorded_past()));
}

Task<> run_recorded_backup(Client& client, Task<> backup) {
  const UnixMs began = system_clock_source().now_unix_ms();
  const Result<> recorded = co_await store_backup_period(client, began, began + kSnapshotDelayMaxMs);
  if (!recorded) log::warn("cannot record the time of a backup: {}", to_string(recorded.error().code));
  Result<> written = co_await std::move(backup);
  const UnixMs ended = system_clock_source().now_unix_ms();
  if (recorded && ended < began + kSnapshotDelayMaxMs) {
    [[maybe_unused]] const Result<> narrowed = co_await store_backup_period(client, began, std::max(began, ended));
  }
  co_return written;
}

}  // namespace firn::metadata
