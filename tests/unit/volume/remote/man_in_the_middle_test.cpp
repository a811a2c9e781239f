#include <gtest/gtest.h>

#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <memory>
#include <span>
#include <thread>
#include <utility>

#include "certificates.h"
#include "firn/base/wait_on.h"
#include "remote_rig.h"
#include "wire/channel.h"

namespace firn::volume {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using wire::TlsFiles;

/// A man in the middle with a certificate from the nodes' CA. Terminates TLS with each node, and relays their traffic.
///
/// Threads: its own.
class ManInTheMiddle {
 public:
  ManInTheMiddle(const PeerTls& files, std::uint16_t to)
      : tls_(TlsFiles::load(files).value()),
        acceptor_(io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0)),
        to_(asio::ip::address_v4::loopback(), to),
        port_(acceptor_.local_endpoint().port()) {
    spawn_quiet(io_, accept());
    thread_ = std::thread([this] { io_.run(); });
  }
  ~ManInTheMiddle() {
    io_.stop();
    thread_.join();
  }
  std::uint16_t port() const { return port_; }

 private:
  asio::awaitable<void> accept() {
    for (;;) {
      auto [failed, from] = co_await acceptor_.async_accept(asio::as_tuple(asio::use_awaitable));
      if (failed) co_return;
      tcp::socket to(io_);
      const auto [refused] = co_await to.async_connect(to_, asio::as_tuple(asio::use_awaitable));
      if (refused) continue;
      const auto client = tls_->channel(std::move(from), TlsFiles::Role::server);
      const auto server = tls_->channel(std::move(to), TlsFiles::Role::client);
      (void)co_await hand_on(*client, *server);
    }
  }

  /// In a handshake both sides speak in turns, the client first.
  static Task<> hand_on(wire::Channel& client, wire::Channel& server) {
    CO_TRY(co_await client.open());
    CO_TRY(co_await server.open());
    std::array<std::byte, 4096> bytes;
    const wire::Channel::ReadInto into{asio::buffer(bytes), asio::mutable_buffer()};
    wire::Channel* speaks = &client;
    wire::Channel* hears = &server;
    for (;; std::swap(speaks, hears)) {
      CO_TRY_LET(const std::size_t count, co_await speaks->read_some(into));
      const asio::const_buffer said(bytes.data(), count);
      CO_TRY(co_await hears->write(std::span(&said, 1)));
    }
  }

  asio::io_context io_;
  const std::shared_ptr<TlsFiles> tls_;
  tcp::acceptor acceptor_;
  const tcp::endpoint to_;
  const std::uint16_t port_;
  std::thread thread_;
};

TEST(RemotePeer, IsNotReachedThroughAnotherWithACertificateOfTheSameAuthority) {
  const Authority authority("authority");
  auto options = RemoteRig::defaults();
  options.server.identity.tls = authority.issue("node-2");
  options.client.identity.tls = authority.issue("node-1");
  RemoteRig rig(options);
  ASSERT_TRUE(rig.drive());
  ManInTheMiddle middle(authority.issue("another"), rig.server().port());
  rig.client().add({.node = NodeId{2}, .host = "127.0.0.1", .port = middle.port()});
  EXPECT_TRUE(rig.eventually([&] {
    return rig.client().status().at(0).why_not.find("a proxy terminates TLS between them") != std::string::npos;
  }));
  EXPECT_FALSE(rig.is_reachable());
}

}  // namespace
}  // namespace firn::volume
