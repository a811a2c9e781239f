#pragma once

#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "firn/base/result.h"

namespace firn::iceberg {

/// A FIFO queue per key, so that this node works on one table for one request at a time. It saves lost
/// compare-and-swaps and repeated reads. Correctness does not depend on it.
///
/// Threads: any io thread.
class Turns {
 public:
  /// Holds the key until it is destroyed.
  class Turn {
   public:
    ~Turn();

   private:
    friend class Turns;
    struct Waiter;
    using Queue = std::list<std::shared_ptr<Waiter>>;  // Shared with the wake-up that another thread posts.
    explicit Turn(Turns& turns) : turns_(turns) {}

    Turns& turns_;
    std::map<std::string, Queue>::iterator queue_;
    Queue::iterator place_;
  };

  /// Errc::slow_down if the queue is too long or too slow.
  Task<std::unique_ptr<Turn>> take(std::string key);

 private:
  std::mutex mutex_;
  std::map<std::string, Turn::Queue> queues_;  // GUARDED_BY(mutex_)
};

}  // namespace firn::iceberg
