#pragma once

#include <memory>

#include "firn/jobs/runner.h"
#include "firn/replication/followers.h"

namespace firn::replication {

/// Reads the peers' summaries, and acts on them: it merges the set, fences former writers, creates and deletes
/// replicas, advances the peers' consumers, and starts followers.
///
/// Threads: io thread 0.
class Reconciler {
 public:
  Reconciler(const Services& services, Followers& followers);
  ~Reconciler();

  /// Asks the peers once for higher terms and newer identities, before this node serves requests. Waits a few seconds
  /// at most.
  Task<> fence_at_start();
  void start(jobs::Runner& runner);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::replication
