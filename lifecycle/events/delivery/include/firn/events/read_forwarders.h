#pragma once

#include <map>
#include <string>

#include "firn/base/mutex.h"
#include "firn/events/forwarder.h"
#include "firn/events/read_events.h"

namespace firn::events {

/// One Forwarder for each target that has had the event of a read.
///
/// Threads: `stop` from the main thread, while `io` runs and after the last `offer`.
class ReadForwarders final : public ReadEventSink {
 public:
  /// The arguments must outlive `stop`.
  ReadForwarders(boost::asio::io_context& io, metadata::Client& metadata) : io_(io), metadata_(metadata) {}

  void offer(const std::string& target, Message message) override;
  void stop();

 private:
  boost::asio::io_context& io_;
  metadata::Client& metadata_;
  Mutex mutex_;
  bool is_stopped_ FIRN_GUARDED_BY(mutex_) = false;
  std::map<std::string, Forwarder> forwarders_ FIRN_GUARDED_BY(mutex_);
};

}  // namespace firn::events
