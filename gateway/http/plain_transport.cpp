#include <sys/sendfile.h>
#include <sys/socket.h>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cerrno>
#include <utility>

#include "firn/objects/cache_file.h"
#include "http/transport.h"

namespace firn::gateway {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// The most the kernel hands to a network device at once: a run as long as this gains nothing from waiting for the
/// next.
constexpr std::size_t kFullPacketBytes = 64 * 1024;

/// Below this, a copy costs less than a second system call.
constexpr std::size_t kSendfileBytesMin = 32 * 1024;

IoResult to_result(const error_code& failure, std::size_t bytes) {
  if (!failure) return {IoResult::Status::moved, bytes};
  if (failure == asio::error::would_block || failure == asio::error::try_again) {
    return {IoResult::Status::would_block, 0};
  }
  return {IoResult::Status::ended, 0};
}

class PlainTransport final : public Transport {
 public:
  explicit PlainTransport(Socket socket) : socket_(std::move(socket)) {
    error_code ignored;  // A socket that can't be set up fails at its first read.
    socket_.non_blocking(true, ignored);
  }

  asio::awaitable<bool> handshake() override { co_return true; }

  IoResult try_read(const ReadInto& into) override {
    error_code failure;
    // One run is the common case, and the kernel takes it cheaper than a list of runs.
    const std::size_t bytes =
        into[1].size() == 0 ? socket_.read_some(into[0], failure) : socket_.read_some(into, failure);
    return to_result(failure, bytes);
  }

  IoResult try_write(const WriteFrom& from, bool more) override {
    const bool has_head = from[0].size() > 0 && from[1].size() > 0;
    const asio::const_buffer& last = from[1].size() > 0 ? from[1] : from[0];
    const auto cached =
        last.size() < kSendfileBytesMin || !may_sendfile_
            ? std::nullopt
            : objects::position_in_cache_file({static_cast<const std::byte*>(last.data()), last.size()});
    if (!cached) return try_send(from, more);
    if (has_head) return try_send({from[0], {}}, true);
    auto offset = static_cast<off_t>(cached->offset);
    const ssize_t sent = sendfile(socket_.native_handle(), cached->descriptor, &offset, last.size());
    if (sent > 0) return {IoResult::Status::moved, static_cast<std::size_t>(sent)};
    if (sent < 0 && errno == EAGAIN) return {IoResult::Status::would_block, 0};
    may_sendfile_ = false;  // A sandbox may forbid it. If the connection has failed, `send` fails too.
    return try_send(from, more);
  }

  asio::awaitable<IoResult> read(ReadInto into) override {
    if (into[1].size() == 0) {
      const auto [failure, bytes] = co_await socket_.async_read_some(into[0], asio::as_tuple(asio::use_awaitable));
      co_return to_result(failure, bytes);
    }
    const auto [failure, bytes] = co_await socket_.async_read_some(into, asio::as_tuple(asio::use_awaitable));
    co_return to_result(failure, bytes);
  }

  asio::awaitable<bool> wait_to_write() override {
    const auto [failure] = co_await socket_.async_wait(Socket::wait_write, asio::as_tuple(asio::use_awaitable));
    co_return !failure;
  }

  void end_sending() override {
    error_code ignored;
    socket_.shutdown(Socket::shutdown_send, ignored);
  }

  void cancel_read() override {
    error_code ignored;
    socket_.cancel(ignored);
  }

  void cut() override {
    error_code ignored;
    socket_.close(ignored);
  }

  std::string peer() const override { return peer_of(socket_); }

 private:
  IoResult try_send(const WriteFrom& from, bool more) {
    error_code failure;
    const int flags = more && from[0].size() + from[1].size() < kFullPacketBytes ? MSG_MORE : 0;
    const std::size_t bytes =
        from[1].size() == 0 ? socket_.send(from[0], flags, failure) : socket_.send(from, flags, failure);
    return to_result(failure, bytes);
  }

  Socket socket_;
  bool may_sendfile_ = true;
};

}  // namespace

std::string peer_of(const Transport::Socket& socket) {
  error_code failure;
  const auto endpoint = socket.remote_endpoint(failure);
  if (failure) return {};
  const std::string port = ":" + std::to_string(endpoint.port());
  if (endpoint.address().is_v4()) return endpoint.address().to_string() + port;
  const auto address = endpoint.address().to_v6();
  if (!address.is_v4_mapped()) return "[" + address.to_string() + "]" + port;
  return asio::ip::make_address_v4(asio::ip::v4_mapped, address).to_string() + port;
}

std::unique_ptr<Transport> make_plain_transport(Transport::Socket socket) {
  return std::make_unique<PlainTransport>(std::move(socket));
}

}  // namespace firn::gateway
