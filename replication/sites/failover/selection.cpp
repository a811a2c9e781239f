#include "failover/selection.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "firn/base/gather.h"
#include "firn/metadata/binding_list.h"

namespace firn::replication {

Task<BoundBuckets> select_buckets(metadata::Client& client, std::string bucket) {
  CO_TRY_LET(BoundBuckets selected, co_await metadata::read_bindings(client));
  std::erase_if(selected, [&bucket](const metadata::BoundBucket& bound) {
    const bool visible =
        bound.binding.role == metadata::Binding::Role::writer || bound.binding.role == metadata::Binding::Role::replica;
    return !visible || (!bucket.empty() && bound.binding.name != bucket);
  });
  if (!bucket.empty() && selected.empty()) {
    co_return client_error(Errc::no_such_bucket, "This site has no replicated bucket " + bucket + ".");
  }
  std::ranges::sort(selected, {}, [](const metadata::BoundBucket& bound) { return bound.binding.name; });
  co_return selected;
}

Task<BoundBuckets> select_followed(metadata::Client& client, const Member& own, std::string bucket) {
  CO_TRY_LET(BoundBuckets selected, co_await select_buckets(client, bucket));
  std::erase_if(selected, [&own](const metadata::BoundBucket& bound) {
    return bound.binding.role != metadata::Binding::Role::writer && !own.takes(bound.binding.name);
  });
  if (!bucket.empty() && selected.empty()) {
    co_return client_error(Errc::site_conflict, "This site no longer replicates " + bucket + ".");
  }
  co_return selected;
}

std::map<Uuid, const metadata::BoundBucket*> index_by_uuid(const Summary& summary) {
  std::map<Uuid, const metadata::BoundBucket*> index;
  for (const metadata::BoundBucket& bound : summary.buckets) {
    if (bound.binding.role > metadata::Binding::Role::shadow) continue;
    const metadata::BoundBucket*& slot = index[bound.binding.uuid];
    if (slot == nullptr || bound.binding.role == metadata::Binding::Role::shadow) slot = &bound;
  }
  return index;
}

const metadata::Term& highest_term(const metadata::Binding& binding) {
  return binding.fence ? *binding.fence : binding.terms.back();
}

Task<> run_in_batches(Runtime& runtime, std::vector<Task<>> tasks) {
  constexpr std::ptrdiff_t kBatch = 128;
  for (auto next = tasks.begin(); next != tasks.end();) {
    const auto end = next + std::min(kBatch, tasks.end() - next);
    std::vector<Task<>> batch(std::make_move_iterator(next), std::make_move_iterator(end));
    next = end;
    const auto results = co_await gather(runtime, std::move(batch));
    for (const Result<>& result : results) CO_TRY(result);
  }
  co_return Unit{};
}

void serve_failover(Calls& calls, const Services& services) {
  serve_switchover(calls, services);
  serve_promotion(calls, services);
}

}  // namespace firn::replication
