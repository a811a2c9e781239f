#include "s3/lifecycle/lifecycle_cache.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>

#include "auth/uri_encoding.h"
#include "firn/base/metrics.h"
#include "firn/base/time_formats.h"
#include "firn/lifecycle/evaluation.h"
#include "firn/metadata/due_keys.h"
#include "firn/objects/store.h"
#include "s3/request_access.h"

namespace firn::gateway {
namespace {

constexpr UnixMs kLifecycleLifetimeMs = 1000;
/// Per thread, in stored bytes. A shard that exceeds it starts empty again.
constexpr std::size_t kShardBytesMax = 2 << 20;
constexpr std::size_t kBytesPerBucket = 100;
/// The year 10000, which HTTP dates cannot express.
constexpr UnixMs kDatesEndMs = 253'402'300'800'000;

struct CachedLifecycle {
  std::shared_ptr<const lifecycle::Rules> rules;
  metadata::Revision revision = metadata::kAbsent;
  std::uint64_t epoch = 0;  ///< The cache's epoch before the rules were read.
  UnixMs read_ms = 0;
  std::size_t bytes = 0;
};

/// Each thread has its own shard, so the mutex is contended only with more threads than shards.
class alignas(kMetricCellAlignment) Shard {
 public:
  CachedLifecycle find(BucketId bucket) {
    const std::lock_guard lock(mutex_);
    const auto found = buckets_.find(bucket.value);
    return found == buckets_.end() ? CachedLifecycle{} : found->second;
  }

  void put(BucketId bucket, CachedLifecycle cached) {
    const std::lock_guard lock(mutex_);
    if (bytes_ > kShardBytesMax) {
      buckets_.clear();
      bytes_ = 0;
    }
    CachedLifecycle& slot = buckets_[bucket.value];
    bytes_ = bytes_ - slot.bytes + cached.bytes;
    slot = std::move(cached);
  }

 private:
  std::mutex mutex_;
  std::unordered_map<std::uint64_t, CachedLifecycle> buckets_;
  std::size_t bytes_ = 0;
};

std::string encoded_id(const lifecycle::Action& action) {
  std::string id;
  append_percent_encoded(id, action.rule->id);
  return id;
}

bool needs_tags(const lifecycle::Rules& rules, std::string_view key) {
  return std::ranges::any_of(rules.rules, [key](const lifecycle::Rule& rule) {
    return !rule.filter.tags.empty() && lifecycle::covers(rule, key);
  });
}

}  // namespace

struct LifecycleCache::State {
  std::array<Shard, kMetricCells> shards;
  std::chrono::milliseconds day{};
  std::atomic<std::uint64_t> epoch{1};

  Shard& shard() { return shards[metric_cell()]; }
  bool is_fresh(const CachedLifecycle& cached, UnixMs now_ms) const {
    return cached.epoch == epoch && std::abs(now_ms - cached.read_ms) < kLifecycleLifetimeMs;
  }
};

LifecycleCache::LifecycleCache(std::chrono::milliseconds day) : state_(std::make_unique<State>()) { state_->day = day; }

LifecycleCache::~LifecycleCache() = default;

std::chrono::milliseconds LifecycleCache::day() const { return state_->day; }

void LifecycleCache::invalidate() { ++state_->epoch; }

bool LifecycleCache::known_without_rules(BucketId bucket, UnixMs now_ms) const {
  const CachedLifecycle cached = state_->shard().find(bucket);
  return !cached.rules && state_->is_fresh(cached, now_ms);
}

boost::asio::awaitable<std::shared_ptr<const lifecycle::Rules>> LifecycleCache::rules(const Request& request,
                                                                                      BucketId bucket) {
  const CachedLifecycle before = state_->shard().find(bucket);
  if (state_->is_fresh(before, request.received_ms)) co_return before.rules;
  CachedLifecycle cached{.epoch = state_->epoch, .read_ms = request.received_ms, .bytes = kBytesPerBucket};
  const metadata::GetEntry query{.scope = bucket, .kind = std::string(metadata::kLifecycleKind)};
  const auto found = co_await request.store->metadata().read(query, request.access->buckets().read_token());
  if (!found) co_return nullptr;
  if (const auto& entry = *found) {
    cached.revision = entry->revision;
    cached.bytes += entry->value.size();
    if (cached.revision == before.revision) {
      cached.rules = before.rules;
    } else if (auto decoded = lifecycle::decode_rules(entry->value)) {
      cached.rules = std::make_shared<const lifecycle::Rules>(*std::move(decoded));
    }
  }
  state_->shard().put(bucket, cached);
  co_return cached.rules;
}

bool may_have_rules(const Request& request, BucketId bucket) {
  return request.lifecycle != nullptr && !request.lifecycle->known_without_rules(bucket, request.received_ms);
}

boost::asio::awaitable<void> add_expiration(const Request& request, BucketId bucket, ExpiringObject object,
                                            Reply& reply) {
  if (request.lifecycle == nullptr) co_return;
  const auto rules = co_await request.lifecycle->rules(request, bucket);
  if (!rules) co_return;
  metadata::Object record{.size_bytes = object.size_bytes, .modified_ms = object.modified_ms};
  if (object.tags != nullptr) {
    record.attributes.tags = *object.tags;
  } else if (needs_tags(*rules, request.key)) {
    auto found =
        co_await request.store->find_version(bucket, request.key, {}, false, request.access->buckets().read_token());
    if (!found) co_return;
    record.attributes.tags = std::move(found->object.attributes.tags);
  }
  const auto expiry = lifecycle::Evaluator(*rules, request.lifecycle->day()).expiry({request.key, record});
  if (!expiry || expiry->due_ms >= kDatesEndMs) co_return;
  reply.add("x-amz-expiration",
            "expiry-date=\"" + http_date(expiry->due_ms) + "\", rule-id=\"" + encoded_id(*expiry) + "\"");
}

boost::asio::awaitable<void> add_abort_date(const Request& request, BucketId bucket, UnixMs initiated_ms,
                                            Reply& reply) {
  if (request.lifecycle == nullptr) co_return;
  const auto rules = co_await request.lifecycle->rules(request, bucket);
  if (!rules) co_return;
  const auto abort = lifecycle::Evaluator(*rules, request.lifecycle->day()).abort(request.key, initiated_ms);
  if (!abort || abort->due_ms >= kDatesEndMs) co_return;
  reply.add("x-amz-abort-date", http_date(abort->due_ms));
  reply.add("x-amz-abort-rule-id", encoded_id(*abort));
}

}  // namespace firn::gateway
