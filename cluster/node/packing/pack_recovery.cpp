// Finds the bytes that were packed after a metadata backup.

#include "packing/pack_recovery.h"

#include <algorithm>
#include <bit>
#include <map>
#include <utility>

#include "firn/base/log.h"
#include "packing/orphan_packs.h"
#include "packing/pack_writer.h"

namespace firn::server {
namespace {

using metadata::GroupId;
using metadata::PackSlice;

/// Each batch of packs costs one scan of the group's versions. An item takes 28 bytes.
constexpr std::size_t kBatchItemsMax = 1'000'000;
constexpr std::size_t kBatchPacksMax = 20'000;
/// Lost slices are collected and then sorted, so that a pack is not read again for each of them.
constexpr std::size_t kLostSlicesMax = 30'000;

/// Recovers the versions of one metadata group from a batch of packs.
class Batch {
 public:
  Batch(objects::Store& store, volume::Client& volumes, GroupId group, const std::function<bool()>& stopping)
      : store_(store), volumes_(volumes), group_(group), stopping_(stopping), writer_(store, group, true) {}

  GroupId group() const { return group_; }
  bool is_full() const { return items_.size() >= kBatchItemsMax || packs_.size() >= kBatchPacksMax; }

  void add(OrphanPack pack, const std::vector<PackItem>& items) {
    for (const PackItem& item : items) items_.push_back({item, static_cast<std::uint32_t>(packs_.size())});
    packs_.push_back(std::move(pack));
  }

  Task<> run() {
    const metadata::GetFeatureLevel query;
    CO_TRY_LET(const std::uint32_t level, co_await store_.metadata().group(group_).read(query));
    if (level < 2) {
      co_return error(Errc::feature_level_required, "objects were packed after this backup; run firn raise-level");
    }
    std::ranges::sort(items_, {}, content_of);
    // A rename or a copy can carry a lost slice to a key that the scan has passed.
    const metadata::TrackCopies track{metadata::group_scope(group_), true};
    CO_TRY(co_await store_.metadata().execute(track));
    CO_TRY(co_await scan_group());
    CO_TRY(co_await rewrite_lost());
    CO_TRY(co_await scan_tracked());
    log::info("reconciliation: recovered {} versions from {} packs", writer_.committed_versions(), packs_.size());
    co_return Unit{};
  }

 private:
  struct Item {
    PackItem item;
    std::uint32_t pack = 0;  ///< In `packs_`.
  };
  struct Lost {
    PackSlice slice;
    Item found;
  };
  static const Uuid& content_of(const Item& item) { return item.item.content; }

  Task<> scan_group() {
    metadata::ListPackBuckets query{metadata::group_scope(group_), {}};
    for (bool more = true; more;) {
      CO_TRY_LET(const auto page, co_await store_.metadata().read(query));
      for (const metadata::PackBucket& bucket : page.rows) {
        query.after = bucket.id;
        const auto scanned = co_await scan_bucket(bucket.id);
        if (scanned.code() != Errc::no_such_bucket) CO_TRY(scanned);
      }
      more = page.truncated;
    }
    co_return Unit{};
  }

  Task<> scan_bucket(BucketId bucket) {
    metadata::FindRecoveredSlices query{bucket, {}};
    for (bool more = true; more;) {
      CO_TRY_LET(const auto page, co_await store_.metadata().read(query));
      CO_TRY(co_await collect_lost(page.slices));
      if (lost_.size() + is_lost_.size() >= kLostSlicesMax) CO_TRY(co_await rewrite_lost());
      query.after = page.next;
      more = page.next.has_value();
    }
    co_return Unit{};
  }

  /// Ends at a snapshot in which no tracked version has a lost slice. No version can get one after that.
  Task<> scan_tracked() {
    metadata::ListTrackedSlices query{metadata::group_scope(group_), {}};
    for (bool more = true; more;) {
      CO_TRY_LET(const auto page, co_await store_.metadata().read(query));
      if (!page.tracking) co_return error(Errc::cancelled, "another search has ended the tracking of copies");
      CO_TRY(co_await collect_lost(page.slices));
      more = page.truncated || !lost_.empty();
      CO_TRY(co_await rewrite_lost());
      query.after = page.next;
    }
    co_return Unit{};
  }

  /// Judges the whole extent: a range can still be read from one shard that its deletion has missed.
  boost::asio::awaitable<bool> is_lost(const metadata::Slice& slice) {
    const volume::ExtentPart whole{slice.extent, slice.set, slice.extent_bytes, {0, slice.extent_bytes}};
    const auto bad = co_await volumes_.verify(whole);
    const auto map = volumes_.map();
    const volume::StripeSet* const set = map->find_set(slice.set);
    co_return !bad || set == nullptr || std::popcount(*bad) > set->shape.parity;
  }

  Task<> collect_lost(const std::vector<PackSlice>& slices) {
    for (const PackSlice& slice : slices) {
      if (stopping_()) break;
      const auto found = std::ranges::lower_bound(items_, slice.content, {}, content_of);
      if (found == items_.end() || content_of(*found) != slice.content) continue;
      const auto [verdict, is_new] = is_lost_.try_emplace(slice.slice.extent, false);
      if (is_new) verdict->second = co_await is_lost(slice.slice);
      if (verdict->second) lost_.push_back({slice, *found});
    }
    if (stopping_()) co_return error(Errc::cancelled, "stopping");
    co_return Unit{};
  }

  Task<> rewrite_lost() {
    is_lost_.clear();
    std::vector<Lost> all = std::exchange(lost_, std::vector<Lost>());
    std::ranges::stable_sort(all, {}, [](const Lost& lost) { return lost.found.pack; });
    std::optional<std::string> bytes;
    std::uint32_t loaded = 0;
    for (const Lost& lost : all) {
      if (stopping_()) co_return error(Errc::cancelled, "stopping");
      if (!bytes || loaded != lost.found.pack) {
        loaded = lost.found.pack;
        CO_TRY_LET(bytes, co_await read_orphan_pack(packs_[loaded]));
        if (!bytes) co_return error(Errc::corrupt, "the shards of a pack disagree on its owner");
      }
      const std::string_view body = std::string_view(*bytes).substr(lost.found.item.offset, lost.found.item.length);
      CO_TRY(co_await writer_.add(lost.slice, body));
    }
    co_return co_await writer_.commit();
  }

  objects::Store& store_;
  volume::Client& volumes_;
  const GroupId group_;
  const std::function<bool()>& stopping_;
  PackWriter writer_;
  std::vector<OrphanPack> packs_;
  std::vector<Item> items_;
  std::vector<Lost> lost_;
  std::map<ExtentId, bool> is_lost_;
};

Task<> stop_tracking(metadata::Client& client) {
  for (GroupId group; group.value < client.groups(); ++group.value) {
    const metadata::ListTrackedSlices query{metadata::group_scope(group), {}};
    CO_TRY_LET(const auto page, co_await client.read(query));
    const metadata::TrackCopies stop{query.scope, false};
    for (bool done = !page.tracking; !done;) {
      CO_TRY_LET(done, co_await client.execute(stop));
    }
  }
  co_return Unit{};
}

/// The reconciliation must not wait for these: deleting objects, adding drives and raising the level may wait for it.
bool needs_operator(const Result<>& result) {
  return result.code() == Errc::insufficient_storage || result.code() == Errc::drive_full ||
         result.code() == Errc::durability_unavailable || result.code() == Errc::feature_level_required;
}

}  // namespace

Task<PackSearch> search_packs(objects::Store& store, volume::Client& volumes,
                              std::vector<std::shared_ptr<volume::DriveService>> drives,
                              std::function<bool()> stopping) {
  OrphanPacks orphans(store.metadata(), drives, stopping);
  PackSearch search;
  std::optional<Batch> batch;
  for (;;) {
    if (stopping()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(std::optional<OrphanPack> pack, co_await orphans.next());
    // Extents sort by their metadata group.
    if (batch && (!pack || batch->is_full() || batch->group() != metadata::group_of(pack->extent))) {
      if (search.rewritten) search.rewritten = co_await batch->run();
      if (!needs_operator(search.rewritten)) CO_TRY(Result<>(search.rewritten));
      batch.reset();
    }
    if (!pack) break;
    const auto bytes = co_await read_orphan_pack(*pack);
    if (bytes.code() == Errc::not_found) {
      ++search.incomplete;
      continue;
    }
    if (!bytes) co_return bytes.error();
    if (!bytes->has_value()) continue;
    CO_TRY_LET(const std::vector<PackItem> items, read_pack_contents(**bytes));
    if (!batch) batch.emplace(store, volumes, metadata::group_of(pack->extent), stopping);
    batch->add(*std::move(pack), items);
  }
  CO_TRY(co_await stop_tracking(store.metadata()));
  co_return search;
}

}  // namespace firn::server
