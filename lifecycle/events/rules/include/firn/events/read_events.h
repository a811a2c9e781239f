#pragma once

#include <string>

#include "firn/events/record.h"

namespace firn::events {

/// Takes the events of reads, which have no row in the change log. Threads: any. It never waits, and may drop them.
class ReadEventSink {
 public:
  virtual ~ReadEventSink() = default;
  virtual void offer(const std::string& target, Message message) = 0;
};

}  // namespace firn::events
