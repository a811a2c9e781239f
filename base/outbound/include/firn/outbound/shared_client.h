#pragma once

#include <memory>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/outbound/client.h"

namespace firn::outbound {

/// One Client for each io thread, all for the same target.
///
/// Threads: `send` from any io thread, `stop` from the main thread. Destroy it after the runtime has stopped.
class SharedClient {
 public:
  SharedClient(Runtime& runtime, Target target);
  Task<Response> send(const Request& request);
  /// Aborts the calls under way. Later ones fail with Errc::cancelled.
  void stop();

 private:
  Client& own();

  Runtime& runtime_;
  const Target target_;
  std::vector<std::unique_ptr<Client>> clients_;  // By io thread, each created at first use.
};

}  // namespace firn::outbound
