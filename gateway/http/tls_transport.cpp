#include <openssl/bio.h>
#include <openssl/err.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cerrno>
#include <cstring>
#include <utility>

#include "firn/base/assert.h"
#include "http/tls_context.h"

namespace firn::gateway {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// The capacity of one TLS record. A head and a small body share one record and one system call.
constexpr std::size_t kRecordBytes = 16 * 1024;

int would_block(BIO* bio, int retry_flag) {
  if (errno == EAGAIN || errno == EINTR) BIO_set_flags(bio, retry_flag | BIO_FLAGS_SHOULD_RETRY);
  return -1;
}

// OpenSSL's socket BIO raises SIGPIPE, and caches a descriptor that may have been reused. This BIO gets it from the
// socket object each time: -1 once closed.
struct Wire {
  Transport::Socket socket;
  bool more = false;  ///< Another record follows at once: the network may send them in one packet.
};
Wire& wire_of(BIO* bio) { return *static_cast<Wire*>(BIO_get_data(bio)); }

int bio_write(BIO* bio, const char* bytes, int count) {
  BIO_clear_retry_flags(bio);
  Wire& wire = wire_of(bio);
  const int flags = MSG_NOSIGNAL | (wire.more ? MSG_MORE : 0);
  const ssize_t sent = ::send(wire.socket.native_handle(), bytes, static_cast<std::size_t>(count), flags);
  return sent < 0 ? would_block(bio, BIO_FLAGS_WRITE) : static_cast<int>(sent);
}

int bio_read(BIO* bio, char* bytes, int count) {
  BIO_clear_retry_flags(bio);
  const ssize_t received = ::recv(wire_of(bio).socket.native_handle(), bytes, static_cast<std::size_t>(count), 0);
  return received < 0 ? would_block(bio, BIO_FLAGS_READ) : static_cast<int>(received);
}

long bio_control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

BIO_METHOD* socket_method() {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "firn socket");
    FIRN_ASSERT(made != nullptr);
    BIO_meth_set_write(made, bio_write);
    BIO_meth_set_read(made, bio_read);
    BIO_meth_set_ctrl(made, bio_control);
    return made;
  }();
  return method;
}

class TlsTransport final : public Transport {
 public:
  TlsTransport(Socket socket, SSL_CTX* context) : wire_{std::move(socket)}, ssl_(SSL_new(context)) {
    error_code ignored;
    wire_.socket.non_blocking(true, ignored);
    BIO* bio = BIO_new(socket_method());
    if (ssl_ == nullptr || bio == nullptr) {
      BIO_free(bio);
      return;  // Out of memory. `handshake` reports the failure.
    }
    BIO_set_data(bio, &wire_);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl_, bio, bio);
    SSL_set_accept_state(ssl_);
    ready_ = true;
  }
  ~TlsTransport() override { SSL_free(ssl_); }

  asio::awaitable<bool> handshake() override {
    while (ready_) {
      ERR_clear_error();
      const int done = SSL_do_handshake(ssl_);
      if (done == 1) co_return true;
      const IoResult result = outcome(done);
      if (!result.would_block() || !co_await wait()) co_return false;
    }
    co_return false;
  }

  IoResult try_read(const ReadInto& into) override {
    IoResult total{IoResult::Status::would_block, 0};
    for (const auto& room : into) {
      std::size_t filled = 0;
      while (filled < room.size()) {
        std::size_t bytes = 0;
        ERR_clear_error();
        const int done = SSL_read_ex(ssl_, static_cast<char*>(room.data()) + filled, room.size() - filled, &bytes);
        if (done != 1) {
          const IoResult result = outcome(done);
          return total.bytes > 0 ? total : result;
        }
        filled += bytes;
        total.bytes += bytes;
        total.status = IoResult::Status::moved;
      }
    }
    return total;
  }

  IoResult try_write(const WriteFrom& from, bool /*more*/) override {
    const auto& front = from[0].size() > 0 ? from[0] : from[1];
    ByteView bytes(static_cast<const std::byte*>(front.data()), front.size());
    const std::size_t all_bytes = from[0].size() + from[1].size();
    if (bytes.size() < std::min(all_bytes, kRecordBytes)) bytes = joined(from);
    if (bytes.empty()) return {IoResult::Status::moved, 0};
    std::size_t written = 0;
    ERR_clear_error();
    wire_.more = all_bytes > kRecordBytes;  // It writes one record at a time.
    const int done = SSL_write_ex(ssl_, bytes.data(), bytes.size(), &written);
    wire_.more = false;
    return done == 1 ? IoResult{IoResult::Status::moved, written} : outcome(done);
  }

  asio::awaitable<IoResult> read(ReadInto into) override {
    IoResult result = try_read(into);
    if (!result.would_block()) co_await asio::post(asio::use_awaitable);
    while (result.would_block()) {
      if (!co_await wait()) co_return IoResult{};
      result = try_read(into);
    }
    co_return result;
  }

  asio::awaitable<bool> wait_to_write() override { return wait(); }

  void end_sending() override {
    if (ready_ && !failed_) SSL_shutdown(ssl_);
    error_code ignored;
    wire_.socket.shutdown(Socket::shutdown_send, ignored);
  }

  void cancel_read() override {
    error_code ignored;
    wire_.socket.cancel(ignored);
  }

  void cut() override {
    if (ready_ && !failed_ && wire_.socket.is_open()) SSL_shutdown(ssl_);
    error_code ignored;
    wire_.socket.close(ignored);
  }

  std::string peer() const override { return peer_of(wire_.socket); }
  std::string_view tls_version() const override { return SSL_version(ssl_) >= TLS1_3_VERSION ? "1.3" : "1.2"; }

 private:
  /// The front of both runs, copied into one record. A write that would block is repeated with the same runs, so with
  /// the same bytes, as OpenSSL demands.
  static ByteView joined(const WriteFrom& from) {
    thread_local std::array<std::byte, kRecordBytes> record;
    const std::size_t of_second = std::min(record.size() - from[0].size(), from[1].size());
    std::memcpy(record.data(), from[0].data(), from[0].size());
    std::memcpy(record.data() + from[0].size(), from[1].data(), of_second);
    return {record.data(), from[0].size() + of_second};
  }

  IoResult outcome(int result) {
    switch (SSL_get_error(ssl_, result)) {
      case SSL_ERROR_WANT_READ:
        wants_ = Socket::wait_read;
        return {IoResult::Status::would_block, 0};
      case SSL_ERROR_WANT_WRITE:
        wants_ = Socket::wait_write;
        return {IoResult::Status::would_block, 0};
      case SSL_ERROR_ZERO_RETURN:
        return {};
      default:
        failed_ = true;
        return {};
    }
  }

  asio::awaitable<bool> wait() {
    const auto [failure] = co_await wire_.socket.async_wait(wants_, asio::as_tuple(asio::use_awaitable));
    co_return !failure;
  }

  Wire wire_;
  SSL* ssl_;
  Socket::wait_type wants_ = Socket::wait_read;
  bool ready_ = false;
  bool failed_ = false;  // After a fatal error, SSL_shutdown must not be called.
};

}  // namespace

std::unique_ptr<Transport> make_tls_transport(Transport::Socket socket, SSL_CTX* context) {
  return std::make_unique<TlsTransport>(std::move(socket), context);
}

}  // namespace firn::gateway
