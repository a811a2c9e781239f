#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/tls/tls_files.h"
#include "wire/channel.h"

namespace firn::volume::wire {
namespace {

namespace asio = boost::asio;
namespace ssl = boost::asio::ssl;
using boost::system::error_code;

/// OpenSSL works on a pair of memory buffers that hold many records, so one system call moves many. Asio's TLS stream
/// makes a call and an asynchronous operation for each record.
class TlsChannel final : public Channel {
 public:
  TlsChannel(Socket socket, ssl::context& context, TlsFiles::Role role)
      : socket_(std::move(socket)), ssl_(SSL_new(context.native_handle()), SSL_free) {
    BIO *inner = nullptr, *outer = nullptr;
    if (!ssl_ || BIO_new_bio_pair(&inner, kBufferBytes, &outer, kBufferBytes) != 1) return;
    wire_.reset(outer);
    SSL_set_bio(ssl_.get(), inner, inner);
    role == TlsFiles::Role::client ? SSL_set_connect_state(ssl_.get()) : SSL_set_accept_state(ssl_.get());
  }

  Task<> open() override {
    if (!wire_) co_return error(Errc::io_error, "TLS: out of memory");
    if (const Result<> done = co_await handshake(); !done) co_return error(Errc::access_denied, done.error().detail);
    if (SSL_export_keying_material(ssl_.get(), binding_.data(), binding_.size(), kBindingLabel.data(),
                                   kBindingLabel.size(), nullptr, 0, 0) != 1) {
      co_return error(Errc::access_denied, "TLS: cannot export the channel binding");
    }
    co_return Unit{};
  }

  ChannelBinding binding() const override { return binding_; }

  Task<std::size_t> read_some(ReadInto into) override {
    while (true) {
      CO_TRY_LET(const std::size_t bytes, decrypt(into));
      if (bytes > 0) co_return bytes;
      CO_TRY(co_await receive());
    }
  }

  Task<> write(std::span<const asio::const_buffer> buffers) override {
    for (const asio::const_buffer& buffer : buffers) {
      // A write that did not fit is repeated with the same arguments, and continues where it stopped.
      while (buffer.size() > 0) {
        std::size_t written = 0;
        ERR_clear_error();
        CO_TRY_LET(const bool done, outcome(SSL_write_ex(ssl_.get(), buffer.data(), buffer.size(), &written)));
        if (done) break;
        if (!SSL_want_write(ssl_.get())) co_return error(Errc::io_error, "TLS: unexpected handshake");
        CO_TRY(co_await send());
      }
    }
    co_return co_await send();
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
  static constexpr std::string_view kBindingLabel = "EXPORTER-Channel-Binding";  // RFC 9266, without a context.
  static constexpr std::size_t kBufferBytes = 128 << 10;                         // In each direction.

  /// Whether the call has completed. If not, it waits for the buffers.
  Result<bool> outcome(int returned) const {
    if (returned == 1) return true;
    const int why = SSL_get_error(ssl_.get(), returned);
    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE) return false;
    const char* const reason = ERR_reason_error_string(ERR_get_error());
    return error(Errc::io_error, std::string("TLS: ") + (reason != nullptr ? reason : "the connection has ended"));
  }

  Task<> handshake() {
    while (true) {
      ERR_clear_error();
      const Result<bool> done = outcome(SSL_do_handshake(ssl_.get()));
      const Result<> sent = co_await send();  // Also the alert that explains a failure.
      if (!done) co_return done.error();
      if (!sent || *done) co_return sent;
      if (SSL_want_read(ssl_.get())) CO_TRY(co_await receive());
    }
  }

  /// As much as has arrived and fits.
  Result<std::size_t> decrypt(ReadInto into) {
    std::size_t total = 0;
    for (asio::mutable_buffer& run : into) {
      while (run.size() > 0) {
        std::size_t bytes = 0;
        ERR_clear_error();
        TRY_LET(const bool done, outcome(SSL_read_ex(ssl_.get(), run.data(), run.size(), &bytes)));
        if (!done) return total;
        run += bytes;
        total += bytes;
      }
    }
    return total;
  }

  /// Only a read takes bytes out of that buffer, so the room stays in place meanwhile.
  Task<> receive() {
    char* room = nullptr;
    const int room_bytes = BIO_nwrite0(wire_.get(), &room);
    if (room_bytes <= 0) co_return error(Errc::io_error, "TLS: the receive buffer is full");
    const auto [failure, bytes] = co_await socket_.async_read_some(
        asio::buffer(room, static_cast<std::size_t>(room_bytes)), asio::as_tuple(asio::use_awaitable));
    if (failure) co_return error(Errc::io_error, "TLS: " + failure.message());
    BIO_nwrite(wire_.get(), &room, static_cast<int>(bytes));
    co_return Unit{};
  }

  /// Empties the buffer of encrypted records.
  Task<> send() {
    while (BIO_ctrl_pending(wire_.get()) > 0) {
      char* records = nullptr;
      const auto pending = static_cast<std::size_t>(BIO_nread0(wire_.get(), &records));
      const auto [failure, bytes] =
          co_await socket_.async_write_some(asio::buffer(records, pending), asio::as_tuple(asio::use_awaitable));
      if (failure) co_return error(Errc::io_error, "TLS: " + failure.message());
      BIO_nread(wire_.get(), &records, static_cast<int>(bytes));
    }
    co_return Unit{};
  }

  Socket socket_;
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_;
  std::unique_ptr<BIO, decltype(&BIO_free)> wire_{nullptr, BIO_free};  ///< The socket's end of the pair.
  ChannelBinding binding_{};
};

/// Makes channels with the newest files that were accepted.
class FollowedFiles final : public TlsFiles {
 public:
  explicit FollowedFiles(const PeerTls& files)
      : reloader_("shard connections", peer_tls_paths(files),
                  [this](const TlsMaterial& material) { return install(material); }) {}

  Result<> load() { return reloader_.load(std::chrono::steady_clock::now(), TlsReloader::OutOfDate::warn); }

  std::unique_ptr<Channel> channel(Channel::Socket socket, Role role) override {
    const std::lock_guard lock(mutex_);
    reloader_.poll(std::chrono::steady_clock::now());
    // An SSL object holds a reference to its context, so a new context does not affect existing channels.
    return std::make_unique<TlsChannel>(std::move(socket), *context_, role);
  }

 private:
  Result<> install(const TlsMaterial& material) {
    auto context = std::make_unique<ssl::context>(ssl::context::tls);
    SSL_CTX_set_min_proto_version(context->native_handle(), TLS1_3_VERSION);
    context->set_verify_mode(ssl::verify_peer | ssl::verify_fail_if_no_peer_cert);
    if (auto installed = install_tls(context->native_handle(), material); !installed) return installed;
    context_ = std::move(context);
    return {};
  }

  std::mutex mutex_;  // Held for a channel's making, and while changed files are read.
  std::unique_ptr<ssl::context> context_;
  TlsReloader reloader_;
};

}  // namespace

Result<std::shared_ptr<TlsFiles>> TlsFiles::load(const PeerTls& files) {
  // Shared by every connection and its owner, which end in no order.
  auto loaded = std::make_shared<FollowedFiles>(files);
  if (auto done = loaded->load(); !done) return std::move(done).error();
  return std::shared_ptr<TlsFiles>(std::move(loaded));
}

}  // namespace firn::volume::wire
