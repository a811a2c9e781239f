#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <functional>
#include <memory>
#include <span>

#include "sender.h"

namespace firn::events {

/// The blocking client of a broker. It connects on first use, and is replaced after a failure.
///
/// Threads: any, also several at once. All calls but the constructor and `abort` may block, including the destructor.
class Producer {
 public:
  virtual ~Producer() = default;

  /// Sets `confirmed` in the messages that the broker acknowledged. Fails unless it acknowledged all.
  virtual Result<> produce(std::span<Message> messages) = 0;
  /// Tests the connection and the destination, and delivers nothing.
  virtual Result<> probe() = 0;
  /// Makes the calls under way return soon.
  virtual void abort() = 0;
};

/// A Sender that calls a producer on spare threads.
std::unique_ptr<Sender> make_producer_sender(const boost::asio::any_io_executor& executor,
                                             std::function<std::unique_ptr<Producer>()> make_producer);

}  // namespace firn::events
