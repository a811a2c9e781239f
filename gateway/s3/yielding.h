#pragma once

#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cstddef>
#include <string_view>

#include "firn/base/buffer.h"

namespace firn::gateway {

/// Hashing or scanning this much takes under a millisecond.
inline constexpr std::size_t kYieldAfterBytes = 256 << 10;

/// Lets the io thread serve its other connections.
inline boost::asio::awaitable<void> yield_thread() {
  co_await boost::asio::post(co_await boost::asio::this_coro::executor, boost::asio::use_awaitable);
}

template <class AnyHasher>
boost::asio::awaitable<void> hash_yielding(AnyHasher& hasher, std::string_view text) {
  for (; text.size() > kYieldAfterBytes; text.remove_prefix(kYieldAfterBytes)) {
    hasher.update(as_bytes(text.substr(0, kYieldAfterBytes)));
    co_await yield_thread();
  }
  hasher.update(as_bytes(text));
}

}  // namespace firn::gateway
