#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cstddef>
#include <vector>

#include "firn/objects/checksum.h"

namespace firn::objects {

/// Brings the bodies that stream through one io thread together, so that their MD5s are computed side by side.
///
/// MD5 dominates the cost of a large PUT, and one stream cannot be parallelised. So bytes wait a few event loop turns,
/// without a timer, for other bodies. When one body's bytes run out, the others wait for its next ones.
///
/// Threads: one instance per io thread, `here()`; all calls on it.
class HashLanes {
 public:
  static HashLanes& here();

  /// Gives `hasher` its bytes, which must stay until it has returned, and then `sink`.
  boost::asio::awaitable<void> update(BodyHasher& hasher, ByteView bytes, BlockSink& sink);

 private:
  using Waiter = boost::asio::async_result<boost::asio::use_awaitable_t<>, void()>::handler_type;

  unsigned quiet_turns() const;
  void gather(const boost::asio::any_io_executor& executor, std::size_t seen, unsigned turns_left);
  void run(const boost::asio::any_io_executor& executor);

  std::vector<BodyUpdate> updates_;
  std::vector<Waiter> waiters_;  // One for each of updates_.
};

}  // namespace firn::objects
