#pragma once

#include <optional>

#include "control/inspection.h"
#include "control/status.h"

namespace firn::replication {

/// The evidence about one replica whose site and writer both respond. Pointers may be null.
struct ReplicaEvidence {
  const metadata::BoundBucket* writer = nullptr;
  const metadata::BoundBucket* replica = nullptr;
  const metadata::BoundBucket* shadow = nullptr;
  bool deleted = false;  ///< The writer has deleted the bucket.
  UnixMs writer_now_ms = 0;
  std::optional<BucketFacts> at_writer = {}, at_replica = {};
  bool lost_deletion = false;  ///< The replica's site has deleted the bucket, and the writer has it again.
};

/// Whether the summaries alone prove that the replica has all changes.
bool is_in_sync(const ReplicaEvidence& evidence);

/// Sets the state, the lag, the progress and the problem.
void judge_replica(const ReplicaEvidence& evidence, ReplicaStatus& status);

}  // namespace firn::replication
