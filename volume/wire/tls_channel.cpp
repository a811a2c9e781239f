#include <openssl/ssl.h>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <mutex>
#include <string_view>
#include <utility>

#include "firn/tls/tls_files.h"
#include "wire/channel.h"

namespace firn::volume::wire {
namespace {

namespace asio = boost::asio;
namespace ssl = boost::asio::ssl;
using boost::system::error_code;

class TlsChannel final : public Channel {
 public:
  TlsChannel(Socket socket, ssl::context& context, TlsFiles::Role role)
      : stream_(std::move(socket), context), role_(role) {}

  Task<> open() override {
    const auto type = role_ == TlsFiles::Role::client ? ssl::stream_base::client : ssl::stream_base::server;
    const auto [failure] = co_await stream_.async_handshake(type, asio::as_tuple(asio::use_awaitable));
    if (failure) co_return error(Errc::access_denied, "TLS: " + failure.message());
    if (SSL_export_keying_material(stream_.native_handle(), binding_.data(), binding_.size(), kBindingLabel.data(),
                                   kBindingLabel.size(), nullptr, 0, 0) != 1) {
      co_return error(Errc::access_denied, "TLS: cannot export the channel binding");
    }
    co_return Unit{};
  }

  ChannelBinding binding() const override { return binding_; }

  Task<std::size_t> read_some(ReadInto into) override {
    // The engine fills one run at a time.
    asio::mutable_buffer first;
    for (const auto& run : into) {
      if (first.size() == 0) first = run;
    }
    const auto [failure, bytes] = co_await stream_.async_read_some(first, asio::as_tuple(asio::use_awaitable));
    if (failure) co_return error(Errc::io_error, "TLS: " + failure.message());
    co_return bytes;
  }

  Task<> write(std::span<const asio::const_buffer> buffers) override {
    const auto [failure, bytes] = co_await asio::async_write(stream_, buffers, asio::as_tuple(asio::use_awaitable));
    if (failure) co_return error(Errc::io_error, "TLS: " + failure.message());
    co_return Unit{};
  }

  void end_receiving() override {
    error_code ignored;
    stream_.lowest_layer().shutdown(Socket::shutdown_receive, ignored);
  }

  void cut() override {
    error_code ignored;
    stream_.lowest_layer().close(ignored);
  }

 private:
  static constexpr std::string_view kBindingLabel = "EXPORTER-Channel-Binding";  // RFC 9266, without a context.

  ssl::stream<Socket> stream_;
  const TlsFiles::Role role_;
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
