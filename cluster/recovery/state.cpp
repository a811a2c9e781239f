#include "firn/cluster/recovery/state.h"

#include <array>
#include <charconv>
#include <string>

#include "firn/jobs/brake.h"

namespace firn::server {
namespace {

/// Its value is the map version at the time of writing, a space, and the state's name.
constexpr std::string_view kEntry = "reconciliation";
constexpr std::array<std::string_view, 4> kNames{"checking", "waiting_for_drives", "waiting_for_nodes", "done"};

/// An unreadable entry counts as `checking`: that deletes nothing, and the leader then writes a new one.
Reconciliation parse_entry(std::string_view text, std::uint64_t map_version) {
  std::uint64_t written_at = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), written_at);
  const bool recovered_since = map_version >= written_at && map_version - written_at >= kRecoveryStep;
  if (failure != std::errc{} || recovered_since) return Reconciliation::checking;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  for (std::size_t i = 0; i < kNames.size(); ++i) {
    if (text.starts_with(' ') && text.substr(1) == kNames[i]) return static_cast<Reconciliation>(i);
  }
  return Reconciliation::checking;
}

}  // namespace

std::string_view to_string(Reconciliation state) { return kNames[static_cast<std::size_t>(state)]; }

Task<Reconciliation> load_reconciliation(metadata::Client& metadata, const metadata::MapRecord& map) {
  if (!was_recovered(map)) co_return Reconciliation::done;
  const std::uint64_t version = map.version;  // `map` may be replaced during the read.
  const auto entry = co_await metadata.find_config(kEntry);
  if (entry.code() == Errc::not_found) co_return Reconciliation::checking;
  if (!entry) co_return entry.error();
  co_return parse_entry(*entry, version);
}

Task<> store_reconciliation(metadata::Client& metadata, std::uint64_t map_version, Reconciliation state) {
  return metadata.put_config(std::string(kEntry), std::to_string(map_version) + " " + std::string(to_string(state)));
}

Task<> pause_after_recovery(metadata::Client& metadata, const metadata::MapRecord& map) {
  if (!was_recovered(map)) co_return Unit{};
  const jobs::PauseRecord pause{.since_ms = system_clock_source().now_unix_ms(), .map_version = map.version};
  // In this order, because the reconciler stores the pause before it finishes.
  CO_TRY_LET(const Reconciliation state, co_await load_reconciliation(metadata, map));
  CO_TRY_LET(const jobs::PauseRecord last, co_await jobs::load_pause(metadata, jobs::PauseReason::restore));
  // Without a record, a finished recovery is one that an earlier release has lived with.
  const bool is_new =
      last.map_version == 0 ? state != Reconciliation::done : pause.map_version >= last.map_version + kRecoveryStep;
  if (is_new) CO_TRY(co_await jobs::store_pause(metadata, jobs::PauseReason::restore, pause));
  co_return Unit{};
}

std::vector<DriveIndex> awaited_drives(const metadata::MapRecord& map) {
  std::vector<DriveIndex> drives;
  for (const auto& drive : map.drives) {
    if (drive.out && !drive.leaving && drive.uuid != Uuid{}) drives.push_back(drive.index);
  }
  return drives;
}

}  // namespace firn::server
