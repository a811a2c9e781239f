#include "apply/leap.h"

#include <algorithm>

#include "apply/entries.h"
#include "apply/sets.h"
#include "firn/base/try.h"
#include "firn/metadata/groups.h"
#include "rows/bytes.h"
#include "rows/keys.h"
#include "rows/scoped.h"
#include "rows/seal.h"
#include "sites/bindings.h"

namespace firn::metadata {
namespace {

/// Numbers stored on drives must stay unique even if the same state is bumped repeatedly, so they derive from the time:
/// leases in steps that no gateway exhausts in a millisecond, and epochs in seconds.
constexpr unsigned kLeasesPerMillisecondBits = 20;
/// Groups above 0 have 52 bits for their leases, and milliseconds take 42 of them until 2109.
constexpr unsigned kLeasesPerMillisecondBitsOfGroups = 10;
constexpr std::uint32_t kEpochLeap = 1U << 16;
constexpr UnixMs kMillisecondsPerSecond = 1'000;

/// Drives may hold epochs from the lost changes, and reject older ones.
Result<> leap_epochs(KeyValues& state, UnixMs now) {
  TRY_LET(auto map, load<MapRecord>(state, Family::config, keys::cluster_map()));
  if (!map) return {};
  map->version = std::max(map->version + kLeap, static_cast<std::uint64_t>(now));
  for (SetRecord& set : map->sets) {
    set.epoch.value = std::max(set.epoch.value + kEpochLeap, static_cast<std::uint32_t>(now / kMillisecondsPerSecond));
    const auto holders = holders_of(*map, set);
    if (!holders) return corrupt_row(Family::config, keys::cluster_map(), "a set member is not a known drive");
    store(state, Family::config, keys::set_history(set.id, set.epoch), *holders);
  }
  store(state, Family::config, keys::cluster_map(), *map);
  return {};
}

/// The lost time may have held revocations. The directory ends all sessions when it finds this entry.
Result<> mark_identities_restored(Context& context) {
  TRY_LET(const bool has_identities, kEntryRows.any(context.state, kClusterScope, entry_suffix("iam-head", {})));
  const Entry mark{.revision = revision_of(context), .modified_ms = context.now_ms};
  if (has_identities) kEntryRows.put(context.state, kClusterScope, entry_suffix("iam-restored", {}), mark);
  return {};
}

}  // namespace

Result<> leap(Transaction& state, Progress& progress, UnixMs now) {
  ++progress.shard_epoch;
  progress.next_bucket += kLeap;
  const std::uint64_t mark = group_mark(group_of(progress.next_lease));
  const unsigned bits = mark == 0 ? kLeasesPerMillisecondBits : kLeasesPerMillisecondBitsOfGroups;
  progress.next_lease = std::max(progress.next_lease + kLeap, mark | static_cast<std::uint64_t>(now) << bits);
  progress.next_freed += kLeap;
  for (const std::string& leases : {keys::leases_prefix(), keys::leases_of_all_gateways_prefix()}) {
    TRY(erase_all(state, Family::config, leases));
  }
  TRY(leap_epochs(state, now));
  if (progress.feature_level < 2) return {};
  TRY_LET(Sets sets, Sets::load(state));
  Outcome outcome;
  Context context{.state = state,
                  .progress = progress,
                  .sets = sets,
                  .outcome = outcome,
                  .order = {progress.shard_epoch, progress.applied_index},
                  .now_ms = now};
  TRY(mark_identities_restored(context));
  return note_restore(context);
}

std::string encode_leap(const Leap& leap) {
  std::string payload;
  append_little(payload, leap.now);
  if (leap.agreement) payload.append(encode(*leap.agreement));
  return payload;
}

Result<Leap> decode_leap(std::string_view payload) {
  ByteReader in(payload);
  Leap leap{.now = in.little<UnixMs>(), .agreement = std::nullopt};
  if (!in.ok() || leap.now < 0) return error(Errc::corrupt, "epoch bump entry has no valid timestamp");
  if (!in.done() && !decode(in.rest(), leap.agreement.emplace())) {
    return error(Errc::corrupt, "epoch bump entry has an invalid group agreement");
  }
  return leap;
}

}  // namespace firn::metadata
