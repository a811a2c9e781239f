#include "tiers/tier_rows.h"

#include "firn/metadata/wire.h"
#include "rows/bytes.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

void append_order(std::string& out, const VersionOrder& order) {
  append_big(out, order.shard_epoch);
  append_big(out, order.log_index);
}

std::string with_name(std::string_view letter, std::string_view tier) {
  return std::string(letter).append(tier) + '\0';
}

void count_tier_object(TierState& tier, const TierObjectRow& row, std::int64_t sign) {
  if (row.references == 0) return;
  const auto factor = static_cast<std::uint64_t>(sign);
  tier.objects += factor;
  tier.stored_bytes += factor * row.payload_bytes;
  tier.referenced_bytes += factor * row.referenced_bytes;
}

/// Takes a number from the queue of freed extents, by which open readers are tracked too.
std::uint64_t take_freed_sequence(Progress& progress) {
  if (progress.first_freed == progress.next_freed) ++progress.first_freed;
  return progress.next_freed++;
}

}  // namespace

std::optional<TierQueue> TierObjectRow::queue() const {
  if (uploading) return TierQueue::uploads;
  if (references == 0) return TierQueue::deletions;
  if (referenced_bytes <= payload_bytes / 2) return TierQueue::repacks;
  return std::nullopt;
}

std::optional<RestoreSlot> restore_slot(const Object* object) {
  if (object == nullptr || !object->tiered || object->tiered->slices.empty()) return std::nullopt;
  const Tiered& tiered = *object->tiered;
  if (!tiered.restoring && tiered.restored_until_ms == 0) return std::nullopt;
  // The order comes last, so that a renamed version finds the row of its source by prefix.
  std::string id = encode(tiered.slices.front().object);
  append_big(id, tiered.slices.front().offset);
  append_order(id, object->order);
  if (tiered.restoring) return RestoreSlot{tiered.tier, TierQueue::restores, {0, std::move(id)}};
  return RestoreSlot{tiered.tier, TierQueue::restored, {tiered.restored_until_ms, std::move(id)}};
}

std::string keys::tier(std::string_view name) { return std::string(kTiers).append(name); }

std::string keys::tier_object(const Uuid& object) { return std::string(kTierObjects) + encode(object); }

std::string keys::tier_references_prefix(const Uuid& object) { return std::string(kTierReferences) + encode(object); }

std::string keys::tier_reference(const Uuid& object, HolderKind kind, const VersionOrder& order) {
  std::string out = tier_references_prefix(object) + static_cast<char>(kind);
  append_order(out, order);
  return out;
}

std::string keys::tier_queue_prefix(std::string_view tier, TierQueue queue) {
  return with_name(kTierWork, tier) + static_cast<char>(queue);
}

std::string keys::tier_work(std::string_view tier, TierQueue queue, const TierQueuePosition& position) {
  std::string out = tier_queue_prefix(tier, queue);
  append_big(out, static_cast<std::uint64_t>(position.time_ms));
  return out + position.id;
}

std::string keys::found_pieces_prefix(std::string_view tier) { return with_name(kFoundPieces, tier); }

std::string keys::found_pieces_prefix(const TierState& tier, const Uuid& content) {
  std::string out = found_pieces_prefix(tier.name);
  append_big(out, tier.epoch);
  return out + encode(content);
}

std::string keys::found_piece(const TierState& tier, const FoundPiece& piece) {
  std::string out = found_pieces_prefix(tier, piece.content);
  append_big(out, piece.version_offset);
  append_big(out, piece.slice.length);
  return out;
}

std::string encode(const TierState& row) { return wire::encode(row); }
bool decode(std::string_view payload, TierState& row) {
  return wire::decode(payload, row) && row.queues.size() >= kTierQueues;
}
std::string encode(const TierObjectRow& row) { return wire::encode(row); }
bool decode(std::string_view payload, TierObjectRow& row) { return wire::decode(payload, row); }
std::string encode(const TierReferenceRow& row) { return wire::encode(row); }
bool decode(std::string_view payload, TierReferenceRow& row) { return wire::decode(payload, row); }
std::string encode(const TierWork& row) { return wire::encode(row); }
bool decode(std::string_view payload, TierWork& row) { return wire::decode(payload, row); }
std::string encode(const FoundPiece& row) { return wire::encode(row); }
bool decode(std::string_view payload, FoundPiece& row) { return wire::decode(payload, row); }

Result<TierState> load_tier(const Reader& state, std::string_view name) {
  TRY_LET(auto tier, load<TierState>(state, kTierFamily, keys::tier(name)));
  if (!tier) return error(Errc::not_found, "there is no tier " + std::string(name));
  TRY_LET(const Progress progress, load_progress(state));
  tier->epoch = progress.shard_epoch;
  return std::move(*tier);
}

Result<std::vector<TierState>> load_tiers(const Reader& state) {
  std::vector<TierState> tiers;
  const auto cursor = state.scan(kTierFamily, keys::kTiers, end_of_prefix(keys::kTiers));
  for (; cursor->valid(); cursor->next()) {
    TRY_LET(TierState tier, load_tier(state, cursor->key().substr(keys::kTiers.size())));
    tiers.push_back(std::move(tier));
  }
  TRY(cursor->status());
  return tiers;
}

void store_tier(KeyValues& state, const TierState& tier) { store(state, kTierFamily, keys::tier(tier.name), tier); }

Result<> expect_open_tier(const Reader& state, std::string_view name) {
  TRY_LET(const TierState tier, load_tier(state, name));
  if (tier.retired) return error(Errc::not_found, "tier " + tier.name + " is being removed");
  if (!tier.needs_recovery()) return {};
  return client_error(Errc::tier_unavailable, "The metadata was restored. Run `firn tier recover " + tier.name + "`.");
}

Result<std::optional<TierObjectRow>> load_tier_object(const Reader& state, const Uuid& object) {
  return load<TierObjectRow>(state, kTierFamily, keys::tier_object(object));
}

Result<> store_tier_object(Context& context, const Uuid& object, std::optional<TierObjectRow> row, bool requeue) {
  TRY_LET(const auto before, load_tier_object(context.state, object));
  if (!before && !row) return {};
  TRY_LET(TierState tier, load_tier(context.state, row ? row->tier : before->tier));
  const std::optional<TierQueue> from = before ? before->queue() : std::nullopt;
  const std::optional<TierQueue> to = row ? row->queue() : std::nullopt;
  requeue = requeue || from != to;
  if (requeue && from) TRY(dequeue_tier_work(context.state, tier, *from, {before->queued_ms, encode(object)}));
  if (requeue && to) {
    row->queued_ms = context.now_ms;
    TierWork work{.position = {row->queued_ms, encode(object)}, .object = object};
    if (to == TierQueue::deletions) work.freed_sequence = take_freed_sequence(context.progress);
    enqueue_tier_work(context.state, tier, *to, work);
  }
  if (before) count_tier_object(tier, *before, -1);
  if (row) {
    count_tier_object(tier, *row, 1);
    store(context.state, kTierFamily, keys::tier_object(object), *row);
  } else {
    context.state.erase(kTierFamily, keys::tier_object(object));
  }
  store_tier(context.state, tier);
  return {};
}

void enqueue_tier_work(KeyValues& state, TierState& tier, TierQueue queue, const TierWork& work) {
  TierQueueState& summary = tier.queues[static_cast<std::size_t>(queue)];
  if (summary.length++ == 0 || work.position < summary.head) summary.head = work.position;
  store(state, kTierFamily, keys::tier_work(tier.name, queue, work.position), work);
}

Result<> dequeue_tier_work(KeyValues& state, TierState& tier, TierQueue queue, const TierQueuePosition& position) {
  TierQueueState& summary = tier.queues[static_cast<std::size_t>(queue)];
  const std::string key = keys::tier_work(tier.name, queue, position);
  if (summary.length == 0) return corrupt_row(kTierFamily, key, "a tier's queue is shorter than its rows");
  state.erase(kTierFamily, key);
  if (--summary.length == 0) summary.head = {};
  if (summary.length == 0 || position != summary.head) return {};
  const auto cursor = state.scan(kTierFamily, key, end_of_prefix(keys::tier_queue_prefix(tier.name, queue)));
  TRY(cursor->status());
  if (!cursor->valid()) return corrupt_row(kTierFamily, key, "a tier's queue is longer than its rows");
  TRY_LET(TierWork next, unseal_row<TierWork>(kTierFamily, cursor->key(), cursor->value()));
  summary.head = std::move(next.position);
  return {};
}

Result<std::optional<KeyedVersion>> load_referred(const Reader& state, const VersionRef& ref) {
  auto found = load_version(state, ref.bucket, ref.key, ref.version);
  const bool gone = found ? !*found || (*found)->object.order != ref.order : found.code() == Errc::no_such_bucket;
  if (gone) return std::optional<KeyedVersion>();
  return found;
}

Result<> check_tier_slices(const std::vector<TierSlice>& slices, std::uint64_t size_bytes) {
  std::uint64_t total = 0;
  for (const TierSlice& slice : slices) {
    if (slice.length == 0 || slice.offset > slice.object_bytes || slice.length > slice.object_bytes - slice.offset ||
        slice.length > size_bytes - total) {
      return error(Errc::invalid_argument, "a slice exceeds its tier object or the version");
    }
    total += slice.length;
  }
  if (total == size_bytes && total > 0) return {};
  return error(Errc::invalid_argument, "the tier slices do not add up to the version");
}

bool is_orphan(const std::optional<TierObjectRow>& row, UnixMs now_ms) {
  // A time in the future stems from a wrong clock, and would keep the object until then.
  return !row || (row->references == 0 && row->queued_ms > now_ms);
}

}  // namespace firn::metadata
