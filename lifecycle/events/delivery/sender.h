#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <memory>
#include <span>

#include "firn/events/target.h"
#include "message.h"

namespace firn::events {

/// The connection to one target. The detail of an error is meant for administrators, and contains no secret.
///
/// Threads: the io thread of its executor, which it never blocks. Destroy it when no call is under way.
class Sender {
 public:
  virtual ~Sender() = default;

  /// Sends the messages in any order, and sets `confirmed` in those that the target accepted. Fails unless it accepted
  /// all. Calls may overlap, and must not be cancelled except by `close`.
  virtual Task<> send(std::span<Message* const> messages) = 0;
  /// Tests the connection, and delivers nothing.
  virtual Task<> connect() = 0;
  /// Tests as much as is possible without an event.
  virtual Task<> check() = 0;
  /// Aborts the calls under way, and later ones.
  virtual void close() = 0;
};

/// Validates the settings without connecting. Numeric addresses must pass the address rule; the addresses of a host
/// name are checked at each connection. Errc::invalid_argument, with a message that contains no secret.
Result<> check_target(const Target& target);

// `target` must have passed `check_target`.
std::unique_ptr<Sender> make_sender(const boost::asio::any_io_executor& executor, const Target& target);
std::unique_ptr<Sender> make_webhook_sender(const boost::asio::any_io_executor& executor, const Target& target);

}  // namespace firn::events
