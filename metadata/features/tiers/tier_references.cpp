#include "tiers/tier_references.h"

#include <map>

#include "tiers/tier_rows.h"

namespace firn::metadata {
namespace {

/// The bytes that a version has in each tier object.
using Shares = std::map<Uuid, std::uint64_t>;

Shares shares_of(const Object* object) {
  Shares shares;
  if (object == nullptr || !object->tiered) return shares;
  for (const TierSlice& slice : object->tiered->slices) shares[slice.object] += slice.length;
  return shares;
}

VersionRef ref_of(const TierOwner& owner, const Object& object) {
  return {owner.bucket, std::string(owner.key), object.version, object.order};
}

/// Sets the bytes of one reference. 0 removes it.
Result<> set_reference(Context& context, const TierOwner& owner, const Object& version, const Uuid& object,
                       std::uint64_t bytes) {
  const std::string key = keys::tier_reference(object, owner.kind, version.order);
  TRY_LET(const auto before, load<TierReferenceRow>(context.state, kTierFamily, key));
  if (!before && bytes == 0) return {};
  TRY_LET(auto row, load_tier_object(context.state, object));
  if (!row) return corrupt_row(kTierFamily, key, "reference to an unknown tier object");
  if (before) {
    --row->references;
    row->referenced_bytes -= before->bytes;
  }
  if (bytes == 0) {
    context.state.erase(kTierFamily, key);
  } else {
    ++row->references;
    row->referenced_bytes += bytes;
    store(context.state, kTierFamily, key, TierReferenceRow{ref_of(owner, version), bytes});
  }
  return store_tier_object(context, object, std::move(row));
}

/// The terms of the restore that a version takes over from its previous record, or from the source of a rename.
Result<TierWork> inherited_work(const Reader& state, const std::optional<RestoreSlot>& before, RestoreSlot after) {
  constexpr std::size_t kOrderBytes = 12;
  after.position.id.resize(after.position.id.size() - kOrderBytes);
  const RestoreSlot& from = before ? *before : after;
  const std::string prefix = keys::tier_work(from.tier, from.queue, from.position);
  const auto cursor = state.scan(kTierFamily, prefix, end_of_prefix(prefix));
  TRY(cursor->status());
  if (!cursor->valid()) return TierWork{};
  return unseal_row<TierWork>(kTierFamily, cursor->key(), cursor->value());
}

Result<> update_restore_queues(Context& context, const TierOwner& owner, const Object* before, const Object* after) {
  const std::optional<RestoreSlot> from = restore_slot(before);
  const std::optional<RestoreSlot> to = restore_slot(after);
  if (from == to) return {};
  if (to) {
    const bool same_version = from && before->order == after->order;
    TRY_LET(TierWork work, inherited_work(context.state, same_version ? from : std::nullopt, *to));
    work.position = to->position;
    work.version = ref_of(owner, *after);
    TRY_LET(TierState tier, load_tier(context.state, to->tier));
    enqueue_tier_work(context.state, tier, to->queue, work);
    store_tier(context.state, tier);
  }
  if (from) {
    TRY_LET(TierState tier, load_tier(context.state, from->tier));
    TRY(dequeue_tier_work(context.state, tier, from->queue, from->position));
    store_tier(context.state, tier);
  }
  return {};
}

}  // namespace

Result<> update_tier_references(Context& context, const TierOwner& owner, const Object* before, const Object* after) {
  const bool same_version = before != nullptr && after != nullptr && before->order == after->order;
  // Only a state that was restored can be in a recovery.
  if (context.order.shard_epoch > 1 && after != nullptr && !same_version && owner.kind == keys::HolderKind::object) {
    TRY(queue_recheck(context, ref_of(owner, *after), *after));
  }
  const Shares dropped = shares_of(before);
  const Shares added = shares_of(after);
  if (dropped.empty() && added.empty()) return {};
  if (!same_version || dropped != added) {
    for (const auto& [object, bytes] : added) TRY(set_reference(context, owner, *after, object, bytes));
    for (const auto& [object, bytes] : dropped) {
      if (!same_version || !added.contains(object)) TRY(set_reference(context, owner, *before, object, 0));
    }
  }
  if (owner.kind != keys::HolderKind::object) return {};
  return update_restore_queues(context, owner, before, after);
}

}  // namespace firn::metadata
