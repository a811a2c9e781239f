#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "firn/base/metrics.h"

namespace firn::metadata {
class Client;
}

namespace firn::events {

/// Sends JSON documents of this process to an event target, at least once while they fit into its queue. The target
/// need not exist yet, and may be replaced.
///
/// Threads: `offer` from any thread; construction and `stop` from the main thread, while `io` runs.
/// Durability: none. Memory: kQueueBytesMax. Documents beyond it, and those left at `stop`, are dropped and counted.
class Forwarder {
 public:
  static constexpr std::size_t kQueueBytesMax = 32 << 20;

  enum class WithoutTarget : std::uint8_t { keep, drop };

  /// The arguments must outlive `stop`.
  Forwarder(boost::asio::io_context& io, metadata::Client& metadata, std::string target, Counter& dropped,
            WithoutTarget without_target = WithoutTarget::keep);
  ~Forwarder();

  /// `key` selects the Kafka partition.
  void offer(std::string key, std::string json);
  /// Delivers the queue for up to two seconds, and then abandons it. Idempotent.
  void stop();

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::events
