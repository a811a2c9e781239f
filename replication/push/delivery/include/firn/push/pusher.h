#pragma once

#include <memory>

#include "firn/base/runtime.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"

namespace firn::push {

class Targets;

/// Sends new versions to the S3 stores that replication rules name, for the buckets whose metadata group this node
/// leads. Each target has its own slots and connections, so a target that hangs delays no other.
///
/// Threads: io thread 0.
/// Memory: about 100 MiB for each target while it is busy, whatever the backlog.
class Pusher {
 public:
  Pusher(Runtime& runtime, objects::Store& store);
  ~Pusher();

  /// On io thread 0.
  void start(jobs::Runner& runner);
  /// Aborts the transfers. From the main thread, before the job runner stops.
  void stop();

  /// From any io thread.
  Targets& targets();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::push
