#pragma once

#include <map>
#include <string>
#include <vector>

#include "firn/replication/calls.h"
#include "firn/replication/summary.h"

/// Functions that switchover and promotion share.
namespace firn::replication {

using BoundBuckets = std::vector<metadata::BoundBucket>;

/// This site's writers and replicas, or the one of that name. Errc::no_such_bucket if that is not replicated.
Task<BoundBuckets> select_buckets(metadata::Client& client, std::string bucket);

/// The same without the read-only copies that `own` no longer replicates. Errc::site_conflict if `bucket` is one.
Task<BoundBuckets> select_followed(metadata::Client& client, const Member& own, std::string bucket);

/// A peer's writers and replicas by uuid. A shadow takes the place of its replica, which is then out of date.
std::map<Uuid, const metadata::BoundBucket*> index_by_uuid(const Summary& summary);

/// The highest term that a site knows of.
const metadata::Term& highest_term(const metadata::Binding& binding);

/// Runs a bounded number of tasks at a time, so that their commands share log writes. Stops after a failure.
Task<> run_in_batches(Runtime& runtime, std::vector<Task<>> tasks);

void serve_switchover(Calls& calls, const Services& services);
void serve_promotion(Calls& calls, const Services& services);

}  // namespace firn::replication
