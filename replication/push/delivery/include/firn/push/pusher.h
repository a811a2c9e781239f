#pragma once

#include <memory>

#include "firn/base/runtime.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"

namespace firn::push {

/// Sends new versions to the S3 stores that replication rules name.
class Pusher {
 public:
  Pusher(Runtime& runtime, objects::Store& store);
  ~Pusher();

  /// On io thread 0.
  void start(jobs::Runner& runner);
  /// Aborts the transfers. From the main thread, before the job runner stops.
  void stop();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::push
