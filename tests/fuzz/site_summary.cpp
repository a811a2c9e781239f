// Any summary is rejected or can be indexed and judged, and merging its set never replaces a known key.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "control/join.h"
#include "control/replica_state.h"
#include "control/site_view.h"
#include "firn/base/assert.h"
#include "firn/metadata/wire.h"

using namespace firn;
using namespace firn::replication;

namespace {

void merge(const SiteSet& theirs) {
  const Member known{.id = theirs.home.site, .name = "east", .url = "http://east", .public_key = std::string(32, 'k')};
  SiteSet own{.members = {known}, .home = {.site = known.id}};
  merge_site_sets(own, theirs);
  FIRN_ASSERT(own.members.front().public_key == known.public_key);
  const std::string once = metadata::wire::encode(own);
  merge_site_sets(own, theirs);
  FIRN_ASSERT(metadata::wire::encode(own) == once);
}

void judge(const Summary& summary) {
  const Views views{std::make_shared<const SiteView>(summary.set.home.site, summary)};
  for (const metadata::BoundBucket& bucket : summary.buckets) {
    (void)highest_term(bucket.binding, views);
    (void)best_source(summary.set, views, bucket.binding);
    (void)valid_deletion(views, bucket.binding.uuid);
    ReplicaStatus status;
    judge_replica({.writer = &summary.buckets.front(), .replica = &bucket, .writer_now_ms = summary.now_ms}, status);
    FIRN_ASSERT(status.state != ReplicaState::in_sync || bucket.head == summary.buckets.front().head);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (JoinRequest join; metadata::wire::decode(bytes, join) && check_site_set(join.set)) merge(join.set);
  Summary summary;
  if (!metadata::wire::decode(bytes, summary)) return 0;
  if (check_site_set(summary.set)) merge(summary.set);
  // Few inputs have a valid set and digests, so these are replaced.
  summary.set = {.members = {{.name = "east", .url = "http://east", .public_key = std::string(32, 'k')}}};
  summary.digests.resize(kSummaryShards + 1);
  if (check_summary(summary, {})) judge(summary);
  return 0;
}
