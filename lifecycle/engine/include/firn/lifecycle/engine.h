#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "firn/base/result.h"

namespace firn {
class Runtime;
namespace jobs {
class Brake;
class Runner;
}  // namespace jobs
namespace objects {
class Store;
}
}  // namespace firn
namespace firn::tiers {
class Mover;
}

namespace firn::lifecycle {

class TableAdvisor;

struct EngineOptions {
  std::chrono::milliseconds day = std::chrono::hours(24);
  const jobs::Brake& brake;
};

/// Enforces the lifecycle rules of the buckets whose metadata group this node leads.
///
/// Threads: io thread 0.
class Engine {
 public:
  /// The arguments must outlive the engine.
  Engine(Runtime& runtime, objects::Store& store, tiers::Mover& mover, TableAdvisor& tables, EngineOptions options);
  ~Engine();

  /// Adds the background jobs. This object must outlive the runner's last step.
  void start(jobs::Runner& runner);

  /// The JSON of `firn lifecycle check`: docs/lifecycle.md. Reads a bounded number of versions. From any io thread.
  /// Errc::no_such_bucket.
  Task<boost::json::object> check(std::string bucket);
  /// By bucket, a warning if its rules can delete live files of a table. It may be up to an hour old.
  Task<std::map<std::string, std::string>> find_endangered_tables();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::lifecycle
