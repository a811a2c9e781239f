#include "apply/extents.h"

#include <algorithm>
#include <map>
#include <set>

#include "packs/pack_rows.h"
#include "rows/bytes.h"

namespace firn::metadata {
namespace {

/// One slice for each extent, in id order.
std::vector<Slice> distinct_extents(const std::vector<Slice>& slices) {
  std::vector<Slice> distinct = slices;
  if (distinct.size() < 2) return distinct;  // stable_sort allocates even then.
  const auto by_extent = [](const Slice& a, const Slice& b) { return a.extent < b.extent; };
  const auto same_extent = [](const Slice& a, const Slice& b) { return a.extent == b.extent; };
  std::stable_sort(distinct.begin(), distinct.end(), by_extent);
  distinct.erase(std::unique(distinct.begin(), distinct.end(), same_extent), distinct.end());
  return distinct;
}

std::string sets_of(const std::vector<Slice>& slices) {
  std::vector<SetId> sets;
  for (const Slice& slice : slices) {
    if (!slice.is_inline()) sets.push_back(slice.set);
  }
  return encode_sets(std::move(sets));
}

struct SetsChange {
  std::int64_t objects = 0, degraded = 0;
};

Result<> change_sets(Context& context, const std::string& sets, SetsChange change) {
  const std::string key = keys::objects_in_sets(sets);
  TRY_LET(const auto found, load<SetsCount>(context.state, Family::config, key));
  SetsCount count = found.value_or(SetsCount{});
  count.objects += static_cast<std::uint64_t>(change.objects);
  count.degraded += static_cast<std::uint64_t>(change.degraded);
  if (count.objects == 0) {
    if (count.degraded != 0)
      return corrupt_row(Family::config, key, "degraded count is nonzero but object count is zero");
    context.state.erase(Family::config, key);
  } else {
    store(context.state, Family::config, key, count);
  }
  return {};
}

/// Adds `change` to the number of degraded extents of an object, and to its sets' count where it becomes or ceases to
/// be degraded.
Result<> change_degraded_object(Context& context, const VersionOrder& order, const std::string& sets,
                                std::int64_t change) {
  const std::string key = keys::degraded_object(order);
  TRY_LET(const auto found, load<std::uint64_t>(context.state, Family::degraded, key));
  const std::uint64_t before = found.value_or(0);
  const std::uint64_t after = before + static_cast<std::uint64_t>(change);
  if (before == after) return {};
  if (after == 0) {
    context.state.erase(Family::degraded, key);
  } else {
    store(context.state, Family::degraded, key, after);
  }
  if (before == 0) return change_sets(context, sets, {.degraded = 1});
  if (after == 0) return change_sets(context, sets, {.degraded = -1});
  return {};
}

/// The extent became or ceased to be degraded: so did, perhaps, every object that holds it.
Result<> change_degraded_holders(Context& context, const ExtentId& extent, std::int64_t change) {
  const std::string prefix = keys::holders_prefix(extent);
  const auto cursor = context.state.scan(Family::extents, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) {
    ExtentId of;
    Holder holder;
    if (!keys::parse_holder(cursor->key(), of, holder.kind, holder.order)) {
      return corrupt_row(Family::extents, cursor->key(), "key");
    }
    if (holder.kind != keys::HolderKind::object) continue;
    TRY_LET(const HolderRow row, unseal_row<HolderRow>(Family::extents, cursor->key(), cursor->value()));
    TRY(change_degraded_object(context, holder.order, row.sets, change));
  }
  return cursor->status();
}

Result<> free_extent(Context& context, const Slice& slice) {
  if (slice.is_inline()) {
    context.state.erase(Family::inline_bodies, keys::inline_body(slice.extent.counter));
    return {};
  }
  context.state.erase(Family::extents, keys::extent_of_set(slice.set, slice.extent));
  context.state.erase(Family::degraded, keys::degraded_extent(slice.extent));
  forget_pack(context, slice);
  const std::uint64_t sequence = context.progress.next_freed++;
  store(context.state, Family::extents, keys::freed_extent(slice.extent), sequence);
  store(context.state, Family::freed, keys::freed(sequence),
        FreedExtent{.sequence = sequence,
                    .extent = slice.extent,
                    .set = slice.set,
                    .extent_bytes = slice.extent_bytes,
                    .freed_ms = context.now_ms});
  return {};
}

/// With at least this many extents, their references are prefetched in small batches, since the rows are scattered.
constexpr std::size_t kExtentsAhead = 16;
constexpr std::size_t kExtentsOfRead = 4;

void read_holders_ahead(const Context& context, const std::vector<Slice>& distinct) {
  if (distinct.size() < kExtentsAhead) return;
  std::vector<Reader::Read> reads;
  for (std::size_t first = 0; first < distinct.size(); first += kExtentsOfRead) {
    reads.emplace_back([&distinct, first](const Reader& state) {
      const std::size_t end = std::min(first + kExtentsOfRead, distinct.size());
      for (std::size_t i = first; i < end; ++i) (void)find_held(state, distinct[i].extent);
    });
  }
  context.state.read_ahead(reads);
}

/// Frees an extent that lost a reference, unless it has another.
Result<> free_unless_held(Context& context, const Slice& slice) {
  TRY_LET(const std::optional<HolderRow> other, find_held(context.state, slice.extent));
  return other ? Result<>() : free_extent(context, slice);
}

/// A pack has up to a thousand references, usually dropped oldest first. A search from the start would step over all
/// their tombstones.
Result<bool> has_later_holder(const Reader& state, const ExtentId& extent, const std::string& holder_key) {
  const auto cursor = state.scan(Family::extents, holder_key, end_of_prefix(keys::holders_prefix(extent)));
  TRY(cursor->status());
  return cursor->valid();
}

}  // namespace

Result<std::optional<HolderRow>> find_held(const Reader& state, const ExtentId& extent) {
  const std::string prefix = keys::holders_prefix(extent);
  const auto cursor = state.scan(Family::extents, prefix, end_of_prefix(prefix));
  if (!cursor->valid()) {
    TRY(cursor->status());
    return std::optional<HolderRow>();
  }
  TRY_LET(HolderRow row, unseal_row<HolderRow>(Family::extents, cursor->key(), cursor->value()));
  return std::optional<HolderRow>(std::move(row));
}

Result<> hold(Context& context, const Holder& holder, const std::vector<Slice>& slices) {
  const bool object = holder.kind == keys::HolderKind::object;
  HolderRow row;
  if (object) row.sets = sets_of(slices);
  std::int64_t degraded = 0;
  for (const Slice& slice : distinct_extents(slices)) {
    row.set = slice.set;
    row.extent_bytes = slice.extent_bytes;
    store(context.state, Family::extents, keys::holder(slice.extent, holder.kind, holder.order), row);
    if (!object || slice.is_inline()) continue;
    TRY_LET(const auto missing,
            load<DegradedExtent>(context.state, Family::degraded, keys::degraded_extent(slice.extent)));
    if (missing) ++degraded;
  }
  if (row.sets.empty()) return {};
  TRY(count_packed_bytes(context, slices, true));
  TRY(change_sets(context, row.sets, {.objects = 1}));
  return change_degraded_object(context, holder.order, row.sets, degraded);
}

Result<> release(Context& context, const Holder& holder, const std::vector<Slice>& slices) {
  const std::string sets = holder.kind == keys::HolderKind::object ? sets_of(slices) : std::string();
  if (!sets.empty()) {
    TRY_LET(const auto degraded,
            load<std::uint64_t>(context.state, Family::degraded, keys::degraded_object(holder.order)));
    if (degraded) {
      TRY(change_degraded_object(context, holder.order, sets, -static_cast<std::int64_t>(*degraded)));
    }
    TRY(change_sets(context, sets, {.objects = -1}));
    TRY(count_packed_bytes(context, slices, false));
  }
  const std::vector<Slice> distinct = distinct_extents(slices);
  read_holders_ahead(context, distinct);
  for (const Slice& slice : distinct) {
    const std::string key = keys::holder(slice.extent, holder.kind, holder.order);
    context.state.erase(Family::extents, key);
    if (has_pack_length(slice.extent_bytes)) {
      TRY_LET(const bool is_held, has_later_holder(context.state, slice.extent, key));
      if (is_held) continue;
    }
    TRY(free_unless_held(context, slice));
  }
  return {};
}

Result<> release_parts(Context& context, const std::vector<HeldSlices>& parts) {
  std::vector<std::vector<Slice>> distinct;
  std::vector<Slice> all;
  std::map<ExtentId, std::size_t> last;  // The part that frees each extent, as if they were released one by one.
  for (std::size_t i = 0; i < parts.size(); ++i) {
    FIRN_ASSERT(parts[i].holder.kind == keys::HolderKind::part);
    distinct.push_back(distinct_extents(parts[i].slices));
    for (const Slice& slice : distinct.back()) {
      context.state.erase(Family::extents, keys::holder(slice.extent, parts[i].holder.kind, parts[i].holder.order));
      if (last.insert_or_assign(slice.extent, i).second) all.push_back(slice);
    }
  }
  read_holders_ahead(context, all);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    for (const Slice& slice : distinct[i]) {
      if (last.at(slice.extent) == i) TRY(free_unless_held(context, slice));
    }
  }
  return {};
}

Result<> add_missing(Context& context, const ExtentId& extent, std::uint32_t shards) {
  TRY_LET(const std::optional<HolderRow> held, find_held(context.state, extent));
  if (!held || shards == 0 || extent.lease.value == 0) return {};
  const std::string key = keys::degraded_extent(extent);
  TRY_LET(const auto found, load<DegradedExtent>(context.state, Family::degraded, key));
  DegradedExtent row = found.value_or(DegradedExtent{.set = held->set, .extent_bytes = held->extent_bytes});
  row.missing |= shards;
  store(context.state, Family::degraded, key, row);
  return found ? Result<>() : change_degraded_holders(context, extent, 1);
}

Result<> take_missing(Context& context, const GoodShards& good) {
  const std::string key = keys::degraded_extent(good.extent);
  TRY_LET(auto row, load<DegradedExtent>(context.state, Family::degraded, key));
  if (!row) return {};
  if (good.epoch.value != 0) {
    const Sets::Now* const now = context.sets.find(row->set);
    if (now == nullptr || now->epoch != good.epoch) {
      return error(Errc::stale_epoch, "extent " + to_string(good.extent) + " was checked under stale epoch " +
                                          std::to_string(good.epoch.value) + " of set " +
                                          std::to_string(row->set.value));
    }
  }
  row->missing &= ~good.shards;
  if (row->missing != 0) {
    store(context.state, Family::degraded, key, *row);
    return {};
  }
  context.state.erase(Family::degraded, key);
  return change_degraded_holders(context, good.extent, -1);
}

}  // namespace firn::metadata
