#include "firn/objects/settings_cache.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "firn/base/metrics.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/request_client.h"
#include "firn/metadata/versions.h"
#include "firn/objects/quota_ledger.h"

namespace firn::objects {
namespace {

constexpr std::string_view kNotificationKind = "notification";
/// Per thread, in stored bytes. A shard that exceeds it starts empty again.
constexpr std::size_t kShardBytesMax = 4 << 20;
constexpr std::size_t kBytesPerBucket = 256;

struct Cached {
  BucketSettingsPtr settings;
  std::uint64_t generation = 0;  ///< The generation of the bucket's group before the settings were read.
  std::size_t bytes = 0;
};

/// Each thread has its own shard, so the mutex is contended only with more threads than shards.
class alignas(kMetricCellAlignment) Shard {
 public:
  BucketSettingsPtr find(BucketId bucket, std::uint64_t generation) {
    const std::lock_guard lock(mutex_);
    const auto found = buckets_.find(bucket.value);
    return found != buckets_.end() && found->second.generation == generation ? found->second.settings : nullptr;
  }

  /// Keeps the earlier object, and so its parsed form, if the values are the same.
  BucketSettingsPtr put(BucketId bucket, std::uint64_t generation, std::shared_ptr<BucketSettings> settings) {
    const std::lock_guard lock(mutex_);
    if (bytes_ > kShardBytesMax) {
      buckets_.clear();
      bytes_ = 0;
    }
    Cached& slot = buckets_[bucket.value];
    slot.generation = generation;
    const auto stored = [](const BucketSettings& each) {
      return std::tie(each.values, each.is_versioned, each.notification);
    };
    if (slot.settings && stored(*slot.settings) == stored(*settings)) return slot.settings;
    bytes_ -= slot.bytes;
    slot.bytes = kBytesPerBucket + settings->notification.size();
    for (const auto& [name, value] : settings->values) slot.bytes += name.size() + value.size();
    bytes_ += slot.bytes;
    slot.settings = std::move(settings);
    return slot.settings;
  }

 private:
  std::mutex mutex_;
  std::unordered_map<std::uint64_t, Cached> buckets_;
  std::size_t bytes_ = 0;
};

}  // namespace

const std::string* BucketSettings::find(std::string_view subresource) const {
  const auto found = std::ranges::find_if(values, [&](const auto& value) { return value.first == subresource; });
  return found == values.end() ? nullptr : &found->second;
}

struct SettingsCache::State {
  explicit State(metadata::Client& client) : metadata(client) {}

  Shard& shard() { return shards[metric_cell()]; }
  metadata::Client& group(BucketId bucket) { return metadata.group(metadata::group_of(bucket)); }
  std::uint64_t generation(BucketId bucket) { return group(bucket).generation(metadata::Watched::bucket_settings); }
  /// The caller's `find_bucket` has passed a barrier of group 0 only.
  bool needs_barrier(BucketId bucket, metadata::ReadToken token) {
    const metadata::GroupId id = metadata::group_of(bucket);
    return id.value != 0 && !token.covers(id) && group(bucket).needs_barrier();
  }

  std::array<Shard, kMetricCells> shards;
  metadata::Client& metadata;
  std::mutex ledgers_mutex;
  std::unordered_map<std::uint64_t, std::shared_ptr<QuotaLedger>> ledgers;
};

SettingsCache::SettingsCache(metadata::Client& metadata) : state_(std::make_unique<State>(metadata)) {}

SettingsCache::~SettingsCache() = default;

BucketSettingsPtr SettingsCache::cached(BucketId bucket, metadata::ReadToken token) const {
  if (state_->needs_barrier(bucket, token)) return nullptr;
  return state_->shard().find(bucket, state_->generation(bucket));
}

std::shared_ptr<QuotaLedger> SettingsCache::quota_ledger(BucketId bucket) {
  constexpr std::size_t kIdleLedgersMax = 4096;
  const std::lock_guard lock(state_->ledgers_mutex);
  auto& ledgers = state_->ledgers;
  if (const auto found = ledgers.find(bucket.value); found != ledgers.end()) return found->second;
  if (ledgers.size() >= kIdleLedgersMax) {
    std::erase_if(ledgers, [](const auto& each) { return each.second.use_count() == 1; });
  }
  return ledgers[bucket.value] = std::make_shared<QuotaLedger>(bucket);
}

Task<BucketSettingsPtr> SettingsCache::read(BucketId bucket, metadata::ReadToken token) {
  metadata::RequestClient client(state_->metadata, token);
  if (state_->needs_barrier(bucket, token)) CO_TRY(co_await client.token_for(bucket));
  const std::uint64_t generation = state_->generation(bucket);
  if (BucketSettingsPtr known = state_->shard().find(bucket, generation)) co_return known;

  const metadata::ListEntries query{.scope = bucket, .kind = std::string(metadata::kSettingKind)};
  CO_TRY_LET(auto page, co_await client.read(query));
  if (page.truncated) co_return error(Errc::corrupt, "a bucket has more settings than fit into one page");
  auto settings = std::make_shared<BucketSettings>();
  for (metadata::Entry& entry : page.rows) settings->values.emplace_back(std::move(entry.key), std::move(entry.value));
  CO_TRY_LET(const metadata::Versioning versioning, co_await metadata::read_versioning(client, bucket));
  settings->is_versioned = versioning.state != metadata::Versioning::State::off;
  const metadata::GetEntry get_notification{.scope = bucket, .kind = std::string(kNotificationKind)};
  CO_TRY_LET(auto notification, co_await client.read(get_notification));
  if (notification) settings->notification = std::move(notification->value);
  co_return state_->shard().put(bucket, generation, std::move(settings));
}

}  // namespace firn::objects
