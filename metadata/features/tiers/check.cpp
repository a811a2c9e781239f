#include <map>

#include "query/checker.h"
#include "rows/scoped.h"
#include "tiers/tier_references.h"
#include "tiers/tier_rows.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

/// Each version and each tier object names the rows that must exist for it. Those are then counted.
class TierCheck : query::Checker {
 public:
  using Checker::Checker;

  Result<> run() {
    TRY(each_row<BucketUsage>(Family::buckets, keys::bucket_usages_prefix(), &TierCheck::check_bucket));
    TRY(each_row<TierObjectRow>(kTierFamily, keys::kTierObjects, &TierCheck::check_object));
    TRY(each_row<TierState>(kTierFamily, keys::kTiers, &TierCheck::check_tier));
    expect(counted_.empty(), "tier objects of an unknown tier", {});
    expect(version_references_ == version_references_expected_, "tier references do not match the versions", {});
    TRY(expect_count<TierReferenceRow>(keys::kTierReferences, references_, "references to unknown tier objects"));
    return expect_count<TierWork>(keys::kTierWork, work_, "stray rows in the queues of tiers");
  }

 private:
  template <class Row>
  Result<> each_row(Family family, std::string_view prefix,
                    Result<> (TierCheck::*check)(std::string_view, const Row&)) {
    return each(family, prefix, [&](std::string_view key, std::string_view value) -> Result<> {
      TRY_LET(const Row row, unseal_row<Row>(family, key, value));
      return (this->*check)(key, row);
    });
  }

  template <class Row>
  Result<> expect_count(std::string_view prefix, std::uint64_t expected, const char* what) {
    std::uint64_t rows = 0;
    TRY(each(kTierFamily, prefix, [&](std::string_view key, std::string_view value) -> Result<> {
      ++rows;
      const Result<Row> row = unseal_row<Row>(kTierFamily, key, value);
      return row ? Result<>() : row.error();
    }));
    expect(rows == expected, what, {});
    return {};
  }

  /// Counts a row that must be in a queue, and returns it.
  Result<std::optional<TierWork>> expect_queued(const std::string& tier, TierQueue queue,
                                                const TierQueuePosition& position) {
    ++work_;
    counted_[tier].queues.resize(kTierQueues);
    TierQueueState& summary = counted_[tier].queues[static_cast<std::size_t>(queue)];
    if (summary.length++ == 0 || position < summary.head) summary.head = position;
    const std::string key = keys::tier_work(tier, queue, position);
    TRY_LET(auto work, load<TierWork>(state_, kTierFamily, key));
    expect(work && work->position == position, "missing row in a tier's queue", key);
    return work;
  }

  Result<> check_bucket(std::string_view key, const BucketUsage& usage) {
    if (usage.tiered_versions == 0) return {};
    ScanVersions scan{.bucket = ScopedRows::scope_of(key)};
    for (bool more = true; more;) {
      TRY_LET(const Page<KeyedVersion> page, scan_versions(state_, scan));
      for (const KeyedVersion& version : page.rows) {
        if (version.object.tiered) TRY(check_version(scan.bucket, version));
        scan.after = ScanPoint{version.key, version.object.version.sequence};
      }
      more = page.truncated;
    }
    return {};
  }

  Result<> check_version(BucketId bucket, const KeyedVersion& version) {
    const Object& object = version.object;
    const Tiered& tiered = *object.tiered;
    const auto is_this = [&](const VersionRef& ref) {
      return ref.bucket == bucket && ref.key == version.key && ref.version == object.version;
    };
    expect(check_tier_slices(tiered.slices, object.stored_bytes()).has_value(), "invalid tier slices", version.key);
    expect(object.is_remote() == (tiered.restored_until_ms == 0), "restored copy and its end disagree", version.key);
    std::map<Uuid, std::uint64_t> shares;
    for (const TierSlice& slice : tiered.slices) {
      shares[slice.object] += slice.length;
      TRY_LET(const auto row, load_tier_object(state_, slice.object));
      expect(row && row->tier == tiered.tier && row->payload_bytes == slice.object_bytes,
             "version in a missing or different tier object", version.key);
    }
    for (const auto& [id, bytes] : shares) {
      ++version_references_expected_;
      const std::string key = keys::tier_reference(id, keys::HolderKind::object, object.order);
      TRY_LET(const auto row, load<TierReferenceRow>(state_, kTierFamily, key));
      expect(row && row->bytes == bytes && is_this(row->version), "missing or wrong tier reference", version.key);
    }
    if (const auto slot = restore_slot(&object)) {
      TRY_LET(const auto work, expect_queued(slot->tier, slot->queue, slot->position));
      expect(!work || is_this(work->version), "a restore names another version", version.key);
    }
    return {};
  }

  Result<> check_object(std::string_view key, const TierObjectRow& row) {
    Uuid id;
    if (!decode(key.substr(keys::kTierObjects.size()), id)) return corrupt_row(kTierFamily, key, "key");
    const std::string prefix = keys::tier_references_prefix(id);
    std::uint64_t references = 0, bytes = 0;
    TRY(each(kTierFamily, prefix, [&](std::string_view reference, std::string_view value) -> Result<> {
      ++references;
      if (reference.substr(prefix.size()).starts_with(static_cast<char>(keys::HolderKind::object)))
        ++version_references_;
      TRY_LET(const TierReferenceRow share, unseal_row<TierReferenceRow>(kTierFamily, reference, value));
      bytes += share.bytes;
      return {};
    }));
    references_ += references;
    expect(references == row.references && bytes == row.referenced_bytes, "tier references miscounted", key);
    expect(!row.uploading || references == 0, "reference to an unfinished tier object", key);
    TierState& tier = counted_[row.tier];
    if (references > 0) {
      ++tier.objects;
      tier.stored_bytes += row.payload_bytes;
      tier.referenced_bytes += bytes;
    }
    if (const auto queue = row.queue()) TRY(expect_queued(row.tier, *queue, {row.queued_ms, encode(id)}));
    return {};
  }

  Result<> check_tier(std::string_view key, const TierState& row) {
    const auto count_recheck = [&](std::string_view recheck, std::string_view value) -> Result<> {
      TRY_LET(const TierWork work, unseal_row<TierWork>(kTierFamily, recheck, value));
      TRY(expect_queued(row.name, TierQueue::rechecks, work.position));
      return {};
    };
    TRY(each(kTierFamily, keys::tier_queue_prefix(row.name, TierQueue::rechecks), count_recheck));
    TierState counted = std::move(counted_[row.name]);
    counted_.erase(row.name);
    counted.queues.resize(kTierQueues);
    bool valid = key == keys::tier(row.name) && row.objects == counted.objects &&
                 row.stored_bytes == counted.stored_bytes && row.referenced_bytes == counted.referenced_bytes;
    for (std::size_t i = 0; i < kTierQueues; ++i) {
      valid = valid && row.queues[i].length == counted.queues[i].length && row.queues[i].head == counted.queues[i].head;
    }
    expect(valid, "wrong counters of a tier", key);
    return {};
  }

  std::map<std::string, TierState> counted_;
  std::uint64_t references_ = 0, work_ = 0, version_references_ = 0, version_references_expected_ = 0;
};

}  // namespace

Result<> check_tier_rows(const Reader& state, query::CheckReport& report) { return TierCheck(state, report).run(); }

}  // namespace firn::metadata
