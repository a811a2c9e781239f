#include <netinet/tcp.h>
#include <sys/socket.h>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <limits>
#include <utility>

#include "wire/channel.h"

namespace firn::volume::wire {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// Passes all remaining bytes to the kernel. Asio's default of 64 KiB would take sixteen calls per record.
std::size_t all_that_is_left(const error_code& failure, std::size_t /*sent*/) {
  return failure ? 0 : std::numeric_limits<std::size_t>::max();
}

class PlainChannel final : public Channel {
 public:
  explicit PlainChannel(Socket socket) : socket_(std::move(socket)) {}

  Task<> open() override { co_return Unit{}; }
  ChannelBinding binding() const override { return {}; }

  Task<std::size_t> read_some(ReadInto into) override {
    const auto [failure, bytes] = co_await socket_.async_read_some(into, asio::as_tuple(asio::use_awaitable));
    if (failure) co_return error(Errc::io_error, failure.message());
    co_return bytes;
  }

  Task<> write(std::span<const asio::const_buffer> buffers) override {
    const auto [failure, bytes] =
        co_await asio::async_write(socket_, buffers, all_that_is_left, asio::as_tuple(asio::use_awaitable));
    if (failure) co_return error(Errc::io_error, failure.message());
    co_return Unit{};
  }

  void end_receiving() override {
    error_code ignored;
    socket_.shutdown(Socket::shutdown_receive, ignored);
  }

  void cut() override {
    error_code ignored;
    socket_.close(ignored);
  }

 private:
  Socket socket_;
};

}  // namespace

std::unique_ptr<Channel> make_plain_channel(Channel::Socket socket) {
  return std::make_unique<PlainChannel>(std::move(socket));
}

std::unique_ptr<Channel> make_channel(Channel::Socket socket, TlsFiles* tls, TlsFiles::Role role) {
  return tls == nullptr ? make_plain_channel(std::move(socket)) : tls->channel(std::move(socket), role);
}

void tune(Channel::Socket& socket) {
  error_code ignored;
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  // Closes an idle connection to a dead host, which nothing else detects. The timer also runs while a healthy peer is
  // not reading, so it exceeds both the response timeout and the write timeout.
  constexpr unsigned kUnacknowledgedMs = 40'000;
  (void)::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &kUnacknowledgedMs,
                     sizeof kUnacknowledgedMs);
}

}  // namespace firn::volume::wire
