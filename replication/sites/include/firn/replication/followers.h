#pragma once

#include <memory>
#include <string>

#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

namespace firn::replication {

/// Pulls buckets from other sites. The leader of a metadata group does so for the buckets of that group.
///
/// Threads: io thread 0. Memory: one budget for all buckets, whatever their backlog.
class Followers {
 public:
  explicit Followers(const Services& services);
  ~Followers();

  /// Starts or keeps up the work on a replica and its shadow, and returns at once. `theirs` is from the latest summary
  /// of `source`, the best site in reach. It follows the log, scans or resyncs as `metadata::relate` says, and records
  /// Binding::problem. The work ends by itself when the bucket is idle or no replica any more.
  void follow(const metadata::BoundBucket& own, const Member& source, const metadata::BoundBucket& theirs);

  /// Ends the work on the buckets of a group.
  Task<> stop(metadata::GroupId group);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::replication
