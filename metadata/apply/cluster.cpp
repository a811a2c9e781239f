#include <algorithm>

#include "apply/context.h"

namespace firn::metadata {
namespace {

/// Normally one is in use and one or two are draining. Many more mean that a gateway leaks leases.
constexpr std::size_t kLeasesPerGatewayMax = 64;
/// A commit follows its first shard within minutes, and a set's members change only by operator action or drive
/// failure.
constexpr std::size_t kEpochsKept = 16;

Result<std::vector<LeaseId>> leases_of(const Context& context, const Uuid& gateway) {
  std::vector<LeaseId> leases;
  const std::string prefix = keys::leases_of_gateway_prefix(gateway);
  const auto cursor = context.state.scan(Family::config, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) {
    LeaseId& lease = leases.emplace_back();
    if (!keys::parse_lease_of_gateway(cursor->key(), lease)) return corrupt_row(Family::config, cursor->key(), "key");
  }
  TRY(cursor->status());
  return leases;
}

void close_lease(Context& context, const Uuid& gateway, LeaseId lease) {
  context.state.erase(Family::config, keys::lease(lease));
  context.state.erase(Family::config, keys::lease_of_gateway(gateway, lease));
}

LeaseId grant_lease(Context& context, const Uuid& gateway) {
  const LeaseId lease{context.progress.next_lease++};
  store(context.state, Family::config, keys::lease(lease), gateway);
  put_row(context.state, Family::config, keys::lease_of_gateway(gateway, lease), {});
  return lease;
}

const SetRecord* find(const MapRecord& map, SetId id) {
  const auto found = std::ranges::find(map.sets, id, &SetRecord::id);
  return found == map.sets.end() ? nullptr : &*found;
}

/// Checks that a set's epoch never decreases, and that it increases when its drives change.
Result<> check_set(const MapRecord& before, const MapRecord& after, const SetRecord& set) {
  const auto invalid = [&](std::string_view why) {
    return error(Errc::invalid_argument, "set " + std::to_string(set.id.value) + ": " + std::string(why));
  };
  const std::optional<SetHistory> holders = holders_of(after, set);
  if (!holders) return invalid("a member is not a known drive");
  if (set.members.size() != std::size_t{set.data_shards} + set.parity_shards)
    return invalid("the number of members is not k + m");
  for (const MoveRecord& move : set.moves) {
    if (move.shard >= set.members.size()) return invalid("a move refers to a shard slot that does not exist");
    const bool known = std::ranges::find(after.drives, move.from, &DriveRecord::index) != after.drives.end();
    if (!move.done && !known) return invalid("the source of a move is not a known drive");
  }
  const SetRecord* const old = find(before, set.id);
  if (old == nullptr) return {};
  if (set.epoch < old->epoch) return invalid("its epoch decreases");
  const std::optional<SetHistory> old_holders = holders_of(before, *old);
  const bool moved = !old_holders || old_holders->members != holders->members;
  return moved && set.epoch == old->epoch ? Result<>(invalid("its drives change without a new epoch")) : Result<>();
}

/// For each shard, its drive if the shard was not read from that drive before. Otherwise an empty member.
std::vector<SetHistory::Member> newcomers(const MapRecord& before, const SetRecord& set, const SetHistory& holders) {
  std::vector<SetHistory::Member> taking(holders.members.size());
  const SetRecord* const old = find(before, set.id);
  const std::optional<SetHistory> old_holders = old == nullptr ? std::nullopt : holders_of(before, *old);
  if (!old_holders) return taking;
  for (std::size_t shard = 0; shard < taking.size(); ++shard) {
    const SetHistory::Member& member = holders.members[shard];
    const bool stays = shard < old_holders->members.size() && old_holders->members[shard] == member;
    const bool goes_back = std::ranges::any_of(old->moves, [&](const MoveRecord& move) {
      return move.shard == shard && !move.done && move.from == member.drive && move.from_uuid == member.uuid;
    });
    if (!stays && !goes_back) taking[shard] = member;
  }
  return taking;
}

/// A drive may have deleted the records that it held for a slot in older epochs. If the slot returns to it, a late
/// commit must not rely on them.
Result<> forget_newcomers(Context& context, const std::string& key, const std::vector<SetHistory::Member>& taking) {
  TRY_LET(auto then, load<SetHistory>(context.state, Family::config, key));
  bool changed = false;
  for (std::size_t shard = 0; then && shard < std::min(taking.size(), then->members.size()); ++shard) {
    if (taking[shard].uuid == Uuid{} || then->members[shard] != taking[shard]) continue;
    then->members[shard].uuid = {};
    changed = true;
  }
  if (changed) store(context.state, Family::config, key, *then);
  return {};
}

Result<bool> is_epoch_recorded(const Context& context, const SetRecord& set, const SetHistory& holders) {
  TRY_LET(const auto recorded, load<SetHistory>(context.state, Family::config, keys::set_history(set.id, set.epoch)));
  return recorded && recorded->members == holders.members;
}

/// Whether an earlier map has recorded the set's epoch and dropped the old ones. A forced recovery records an epoch but
/// drops none. That epoch has no direct predecessor.
Result<bool> is_history_current(const Context& context, const SetRecord& set, const SetHistory& holders) {
  TRY_LET(const bool recorded, is_epoch_recorded(context, set, holders));
  if (!recorded) return false;
  const std::string previous_key = keys::set_history(set.id, SetEpoch{set.epoch.value - 1});
  TRY_LET(const auto previous, load<SetHistory>(context.state, Family::config, previous_key));
  return previous.has_value();
}

/// Records the set's drives for its epoch, and drops old epochs.
Result<> remember_epoch(Context& context, const MapRecord& before, const MapRecord& after, const SetRecord& set) {
  const SetHistory holders = *holders_of(after, set);
  // Most maps change one set. The scan is slow, because it steps over every unflushed version and tombstone.
  if (const SetRecord* const old = find(before, set.id); old != nullptr && old->epoch == set.epoch) {
    TRY_LET(const bool current, is_history_current(context, set, holders));
    if (current) return {};
  }
  const std::string prefix = keys::set_history_prefix(set.id);
  std::vector<std::string> kept;
  const auto cursor = context.state.scan(Family::config, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) kept.emplace_back(cursor->key());
  TRY(cursor->status());
  const auto taking = newcomers(before, set, holders);
  if (std::ranges::any_of(taking, [](const auto& member) { return member.uuid != Uuid{}; })) {
    for (const std::string& key : kept) TRY(forget_newcomers(context, key, taking));
  }
  const std::string key = keys::set_history(set.id, set.epoch);
  TRY_LET(const bool recorded, is_epoch_recorded(context, set, holders));
  if (!recorded) store(context.state, Family::config, key, holders);
  if (kept.empty() || kept.back() != key) kept.push_back(key);
  for (std::size_t i = 0; i + kEpochsKept < kept.size(); ++i) context.state.erase(Family::config, kept[i]);
  return {};
}

}  // namespace

Answer apply(Context& context, RegisterGateway&& gateway) {
  TRY_LET(const std::vector<LeaseId> open, leases_of(context, gateway.gateway));
  for (const LeaseId lease : open) close_lease(context, gateway.gateway, lease);
  return AnswerValue(grant_lease(context, gateway.gateway));
}

Answer apply(Context& context, RotateLease&& rotate) {
  TRY_LET(const std::vector<LeaseId> open, leases_of(context, rotate.gateway));
  // A gateway whose next incarnation has registered has no leases, and gets none.
  if (open.empty()) return error(Errc::stale_lease, "gateway " + to_string(rotate.gateway) + " holds no lease");
  std::size_t left = open.size();
  if (rotate.closing.value != 0) {
    if (std::ranges::find(open, rotate.closing) == open.end()) {
      return error(Errc::stale_lease, "lease " + std::to_string(rotate.closing.value) + " is not open");
    }
    close_lease(context, rotate.gateway, rotate.closing);
    --left;
  }
  if (left >= kLeasesPerGatewayMax) return error(Errc::slow_down, "too many open leases");
  return AnswerValue(grant_lease(context, rotate.gateway));
}

Answer apply(Context& context, PutClusterMap&& put) {
  const std::string key = keys::cluster_map();
  TRY_LET(const auto found, load<MapRecord>(context.state, Family::config, key));
  const MapRecord before = found.value_or(MapRecord{});
  if (put.map.version != before.version + 1) {
    return error(Errc::conditional_request_conflict,
                 "map version " + std::to_string(put.map.version) + " after " + std::to_string(before.version));
  }
  for (const SetRecord& set : put.map.sets) TRY(check_set(before, put.map, set));
  for (const SetRecord& old : before.sets) {
    // Slices reference sets permanently.
    const SetRecord* const set = find(put.map, old.id);
    if (set == nullptr) return error(Errc::invalid_argument, "the new map omits an existing set");
    const bool same_coding = set->data_shards == old.data_shards && set->parity_shards == old.parity_shards;
    if (!same_coding && context.progress.feature_level >= 3) {
      return error(Errc::invalid_argument, "the new map changes the erasure coding of a set");
    }
  }
  for (const SetRecord& set : put.map.sets) TRY(remember_epoch(context, before, put.map, set));
  store(context.state, Family::config, key, put.map);
  context.sets = Sets(put.map);
  context.outcome.map = std::move(put.map);
  return AnswerValue(Unit{});
}

Answer apply(Context& context, PutConfig&& put) {
  const std::string key = keys::config(put.name);
  if (put.value.empty()) {
    context.state.erase(Family::config, key);
  } else {
    put_row(context.state, Family::config, key, put.value);
  }
  return AnswerValue(Unit{});
}

}  // namespace firn::metadata
