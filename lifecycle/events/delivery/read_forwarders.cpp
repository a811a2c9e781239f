#include "firn/events/read_forwarders.h"

#include <utility>

namespace firn::events {

void ReadForwarders::offer(const std::string& target, Message message) {
  const MutexLock lock(mutex_);
  if (is_stopped_) return;
  auto found = forwarders_.find(target);
  if (found == forwarders_.end()) {
    Counter& dropped = metrics().counter("firn_read_events_dropped_total", "Events of reads that were not delivered",
                                         {{"target", target}});
    found = forwarders_.try_emplace(target, io_, metadata_, target, dropped, Forwarder::WithoutTarget::drop).first;
  }
  found->second.offer(std::move(message.key), std::move(message.json));
}

void ReadForwarders::stop() {
  // A forwarder stops when it is destroyed. It waits for the io thread, which must not find the mutex held.
  std::map<std::string, Forwarder> stopping;
  const MutexLock lock(mutex_);
  is_stopped_ = true;
  stopping.swap(forwarders_);
}

}  // namespace firn::events
