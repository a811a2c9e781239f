#pragma once

#include <cstdint>
#include <string>

#include "event_loop.h"
#include "firn/outbound/client.h"

namespace firn::outbound {

/// The result of sending a request once.
struct Attempt {
  enum class End : std::uint8_t {
    complete,
    unreachable,  ///< No connection was made. Another address may work.
    broken,       ///< The connection failed. Another one may work.
    failed,       ///< A repeat is unlikely to help: a timeout, a limit, a certificate.
    cancelled,
  };
  End end = End::failed;
  bool sent = false;  ///< The server may have received the request.
  std::string reason;
  Response response;
};

/// Sends `request` to one numeric address of the target.
boost::asio::awaitable<Attempt> transfer(EventLoop& loop, const Target& target, const std::string& address,
                                         const Request& request);

}  // namespace firn::outbound
