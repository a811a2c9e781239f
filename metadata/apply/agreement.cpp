#include "apply/agreement.h"

#include <algorithm>

#include "command.pb.h"
#include "firn/base/try.h"
#include "firn/metadata/groups.h"
#include "rows/keys.h"
#include "rows/proto_codec.h"
#include "rows/seal.h"

namespace firn::metadata {
namespace {

/// For a bucket of this group.
void rename(KeyValues& state, const std::string& before, const Bucket& bucket) {
  state.erase(Family::buckets, keys::bucket_by_name(before));
  store(state, Family::buckets, keys::bucket_by_name(bucket.name), bucket);
  put_row(state, Family::buckets, keys::bucket_by_id(bucket.id), bucket.name);
}

/// For a bucket of another group.
Result<> assign_name(KeyValues& state, Progress& progress, const Bucket& bucket) {
  const std::string key = keys::assigned_bucket(bucket.name);
  TRY_LET(const auto assigned, get_row(state, Family::buckets, key));
  if (!assigned) ++progress.buckets;
  store(state, Family::buckets, key, bucket);
  return {};
}

}  // namespace

Result<> settle(KeyValues& state, Progress& progress, const Agreement& agreement) {
  progress.next_bucket = std::max(progress.next_bucket, agreement.next_bucket);
  for (const Bucket& bucket : agreement.buckets) {
    TRY_LET(const auto own, get_row(state, Family::buckets, keys::bucket_by_id(bucket.id)));
    if (own) {
      rename(state, *own, bucket);
    } else {
      TRY(assign_name(state, progress, bucket));
    }
  }
  TRY(erase_all(state, Family::config, keys::config(kSweptEntries)));
  if (agreement.map) store(state, Family::config, keys::cluster_map(), *agreement.map);
  return {};
}

std::string encode(const Agreement& agreement) {
  proto::Agreement message;
  if (agreement.map) to_proto(*agreement.map, *message.mutable_map());
  message.set_next_bucket(agreement.next_bucket);
  for (const Bucket& bucket : agreement.buckets) to_proto(bucket, *message.add_buckets());
  return serialized(message);
}

bool decode(std::string_view payload, Agreement& agreement) {
  proto::Agreement message;
  if (!parse(payload, message)) return false;
  agreement = {.map = std::nullopt, .next_bucket = message.next_bucket(), .buckets = {}};
  for (const proto::BucketRow& bucket : message.buckets()) agreement.buckets.push_back(from_proto(bucket));
  return !message.has_map() || from_proto(message.map(), agreement.map.emplace());
}

}  // namespace firn::metadata
