#pragma once

#include <memory>
#include <string>

#include "firn/base/result.h"

namespace firn {
class Runtime;
namespace jobs {
class Runner;
}
namespace objects {
class Store;
}
}  // namespace firn

namespace firn::events {

class Targets;

/// Delivers the events of the buckets whose metadata group this node leads, at least once.
///
/// Threads: io thread 0.
class Notifier {
 public:
  /// The arguments must outlive the notifier.
  Notifier(Runtime& runtime, objects::Store& store, std::string region);
  ~Notifier();

  /// Adds the background jobs. This object must outlive the runner's last step.
  void start(jobs::Runner& runner);
  /// Aborts the deliveries under way, and later ones. From the main thread, before the runner stops.
  void stop();

  /// From any io thread.
  Targets& targets();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::events
