#pragma once

#include <memory>

#include "firn/base/runtime.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"

namespace firn::importing {

/// Copies buckets from another S3 store.
class Importer {
 public:
  Importer(Runtime& runtime, objects::Store& store);
  ~Importer();

  /// On io thread 0.
  void start(jobs::Runner& runner);
  /// Aborts the transfers. From the main thread, before the job runner stops.
  void stop();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::importing
