// The job that moves the remaining versions out of packs of which at most half is referenced.

#include <algorithm>
#include <map>

#include "tier_job.h"
#include "transition.h"
#include "version_bytes.h"

namespace firn::tiers {
namespace {

using metadata::TierQueue;

/// Their versions share new packs.
constexpr std::uint32_t kPacksPerPass = 16;

/// The versions of a pack often expire within a day, and then need no repack.
UnixMs repacks_due(const Lane& lane) { return lane.now_ms() - lane.services.options.day.count(); }

bool has_repack_work(const Lane& lane) {
  return !lane.in_doubt() && lane.tier.has_due(TierQueue::repacks, repacks_due(lane));
}

Task<> move_again(Lane& lane, BucketId bucket, std::vector<metadata::ExpectedVersion> versions) {
  if (versions.empty()) co_return Unit{};
  TransitionRequest request{.bucket = bucket, .tier = lane.tier.name, .versions = std::move(versions)};
  request.for_table = true;  // The versions stay in their tier, so no table has a say.
  request.stopping = [&lane] { return lane.stopping(); };
  CO_TRY_LET(const auto results, co_await move_to_tier(lane.services, std::move(request), MoveReason::repack));
  lane.done += static_cast<std::uint64_t>(std::ranges::count(results, std::optional<Errc>()));
  co_return Unit{};
}

Task<> repack_bucket(Lane& lane, BucketId bucket, const std::vector<metadata::VersionRef>& refs) {
  std::vector<metadata::ExpectedVersion> versions;
  for (const metadata::VersionRef& ref : refs) {
    auto found = co_await find_referred(lane.services, ref);
    if (found.code() == Errc::precondition_failed) continue;
    if (!found) co_return found.error();
    const metadata::Object& object = found->object;
    if (!object.tiered || object.tiered->tier != lane.tier.name) continue;
    versions.push_back(metadata::expect_unchanged({ref.key, object, object.noncurrent_since_ms == 0}));
    if (versions.size() == metadata::kPageRowsMax)
      CO_TRY(co_await move_again(lane, bucket, std::exchange(versions, {})));
  }
  co_return co_await move_again(lane, bucket, std::move(versions));
}

Task<> repack(Lane& lane) {
  CO_TRY_LET(const auto page, co_await lane.list(TierQueue::repacks, repacks_due(lane), kPacksPerPass));
  if (page.rows.empty()) co_return Unit{};
  std::vector<Uuid> packs;
  std::map<BucketId, std::vector<metadata::VersionRef>> by_bucket;
  for (const metadata::TierWork& work : page.rows) {
    packs.push_back(work.object);
    const metadata::ListTierReferences list{lane.scope(), work.object};
    CO_TRY_LET(auto refs, co_await lane.services.metadata.read(list));
    for (metadata::VersionRef& ref : refs) by_bucket[ref.bucket].push_back(std::move(ref));
  }
  for (const auto& [bucket, refs] : by_bucket) CO_TRY(co_await repack_bucket(lane, bucket, refs));
  // A pack that is still referenced has a version that changed, cannot be read, or is held by the change log.
  CO_TRY(co_await lane.change(metadata::ChangeTierObjects::Action::postpone_repack, std::move(packs)));
  co_return Unit{};
}

}  // namespace

TierJob repack_job() {
  return {"tier-repack", jobs::Scope::group_leader, "versions repacked", has_repack_work, repack};
}

}  // namespace firn::tiers
