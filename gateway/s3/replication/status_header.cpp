#include "s3/replication/status_header.h"

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <unordered_map>
#include <utility>

#include "firn/objects/store.h"
#include "firn/push/stream.h"
#include "s3/request_reads.h"

namespace firn::gateway {
namespace {

constexpr UnixMs kReplicationLifetimeMs = 1000;
/// Each bucket and each rule counts as one. A thread's cache that exceeds it starts empty again.
constexpr std::size_t kWeightMax = 10'000;

struct CachedReplication {
  std::shared_ptr<const push::Configuration> configuration;  ///< Null: none. Requests keep it while it is replaced.
  const objects::Store* store = nullptr;                     ///< Tests run several in one process.
  std::uint64_t epoch = 0;                                   ///< Before the configuration was read.
  UnixMs read_ms = 0;

  std::size_t weight() const { return store == nullptr ? 0 : 1 + (configuration ? configuration->rules.size() : 0); }
};

struct Cache {
  std::unordered_map<std::uint64_t, CachedReplication> buckets;
  std::size_t weight = 0;
};

std::atomic<std::uint64_t> epoch{1};
thread_local Cache cache;

const CachedReplication* find_fresh(const Request& request, BucketId bucket) {
  const auto found = cache.buckets.find(bucket.value);
  if (found == cache.buckets.end()) return nullptr;
  const CachedReplication& cached = found->second;
  const bool recent = std::abs(request.received_ms - cached.read_ms) < kReplicationLifetimeMs;
  return recent && cached.epoch == epoch && cached.store == request.store ? &cached : nullptr;
}

Task<CachedReplication> load(const Request& request, BucketId bucket) {
  if (const CachedReplication* fresh = find_fresh(request, bucket)) co_return *fresh;
  CachedReplication cached{.store = request.store, .epoch = epoch, .read_ms = request.received_ms};
  CO_TRY_LET(auto stored, co_await push::read_configuration(metadata_of(request), bucket));
  if (!stored.configuration.targets.empty()) {
    cached.configuration = std::make_shared<const push::Configuration>(std::move(stored.configuration));
  }
  if (cache.weight > kWeightMax) cache = {};
  cache.weight += cached.weight();
  cache.weight -= std::exchange(cache.buckets[bucket.value], cached).weight();
  co_return cached;
}

}  // namespace

bool may_replicate(const Request& request, BucketId bucket) {
  const CachedReplication* cached = find_fresh(request, bucket);
  return cached == nullptr || cached->configuration != nullptr;
}

boost::asio::awaitable<void> add_replication_status(const Request& request, BucketId bucket,
                                                    const metadata::Object& version, Reply& reply) {
  const Result<CachedReplication> cached = co_await load(request, bucket);
  if (!cached || !cached->configuration) co_return;
  const auto read =
      co_await push::read_status(metadata_of(request), bucket, *cached->configuration, request.key, version);
  using enum push::Status;
  const push::Status status = read.value_or(unknown);
  if (status == unknown) co_return;
  reply.add("x-amz-replication-status", status == completed ? "COMPLETED" : (status == failed ? "FAILED" : "PENDING"));
}

void invalidate_replication_cache() { ++epoch; }

}  // namespace firn::gateway
