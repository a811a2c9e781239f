// Tests connections to the metadata port without the cluster key.

#include "transport/peer_listener.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/write.hpp>
#include <string>
#include <vector>

#include "transport_rig.h"

namespace firn::metadata {
namespace {

using boost::asio::ip::tcp;
using namespace std::chrono_literals;

constexpr NodeId kOne{1};
constexpr NodeId kTwo{2};

/// A connection on which nobody calls.
class Stranger {
 public:
  explicit Stranger(const TransportNode& node) : socket_(io_) {
    socket_.connect({boost::asio::ip::address_v4::loopback(), node.port()});
  }
  void send(const std::string& bytes) {
    boost::system::error_code cut;
    boost::asio::write(socket_, boost::asio::buffer(bytes), cut);
  }
  /// Closes with a TCP reset, as the health checks of load balancers do.
  void reset() {
    socket_.set_option(tcp::socket::linger(true, 0));
    socket_.close();
  }
  /// False when the node holds the connection for longer than any healthy run takes.
  bool is_cut() {
    const timeval patience{.tv_sec = 30, .tv_usec = 0};
    EXPECT_EQ(::setsockopt(socket_.native_handle(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), 0);
    std::array<char, 4096> said;
    for (;;) {
      const ssize_t count = ::recv(socket_.native_handle(), said.data(), said.size(), 0);
      if (count <= 0) return count == 0 || errno != EAGAIN;
    }
  }

 private:
  boost::asio::io_context io_;
  tcp::socket socket_;
};

/// HTTP/2's beginning, and frames of a kind that nobody knows: they have to be read and passed over.
std::string meaningless(std::size_t bytes) {
  using namespace std::string_literals;
  std::string said = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"s;
  while (said.size() < bytes) said += "\0\x40\0\xFA\0\0\0\0\0"s + std::string(16 << 10, 'x');
  return said;
}

TEST(Strangers, AreCutInTimeAndPeersAreNot) {
  auto options = options_of(1);
  options.strangers.patience = 200ms;
  TransportNode one(options);
  TransportNode two(options_of(2));
  two.know(one, kOne);
  // Until then it is unauthenticated too, and may be disconnected.
  ASSERT_TRUE(eventually([&] { return two.hello(kOne, "a proof").has_value(); }));
  two.transport().send(kOne, "before");
  ASSERT_TRUE(eventually([&] { return one.listener().messages(kTwo).size() == 1; }));
  const std::size_t times_unreachable = two.listener().times_unreachable();
  Stranger silent(one), begun(one);
  begun.send(meaningless(1));
  EXPECT_TRUE(silent.is_cut());
  EXPECT_TRUE(begun.is_cut());
  two.transport().send(kOne, "after");
  ASSERT_TRUE(eventually([&] { return one.listener().messages(kTwo).size() == 2; }));
  EXPECT_EQ(two.listener().times_unreachable(), times_unreachable);
}

TEST(Strangers, MaySendLittle) {
  auto options = options_of(1);
  options.strangers.patience = 1h;
  TransportNode one(options);
  Stranger stranger(one);
  stranger.send(meaningless(1 << 20));
  EXPECT_TRUE(stranger.is_cut());
}

TEST(Strangers, MakeRoomForPeers) {
  auto options = options_of(1);
  options.strangers = {.count_max = 4, .patience = 1h};
  TransportNode one(options);
  std::vector<std::unique_ptr<Stranger>> strangers;
  for (int i = 0; i < 20; ++i) strangers.push_back(std::make_unique<Stranger>(one));
  TransportNode two(options_of(2));
  two.know(one, kOne);
  EXPECT_TRUE(two.hello(kOne, "is there room"));
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(strangers[i]->is_cut()) << i;
}

TEST(Strangers, ThatResetTheirConnectionsLeaveRoomForPeers) {
  auto options = options_of(1);
  options.strangers = {.count_max = 4, .patience = 1h};
  TransportNode one(options);
  for (int i = 0; i < 200; ++i) Stranger(one).reset();
  TransportNode two(options_of(2));
  two.know(one, kOne);
  EXPECT_TRUE(eventually([&] { return two.hello(kOne, "is there room").has_value(); }));
}

TEST(APeersAddress, IsReadAsGrpcSpellsIt) {
  using transport::endpoint_of;
  EXPECT_EQ(endpoint_of("ipv4:10.0.0.1:5000"), tcp::endpoint(boost::asio::ip::make_address("10.0.0.1"), 5000));
  EXPECT_EQ(endpoint_of("ipv6:%5B::1%5D:5000"), tcp::endpoint(boost::asio::ip::make_address("::1"), 5000));
  EXPECT_EQ(endpoint_of("ipv6:%5Bfe80::1%251%5D:5000"),
            tcp::endpoint(boost::asio::ip::make_address("fe80::1%1"), 5000));
  for (const char* other : {"", "unix:/a", "ipv4:x:1"}) EXPECT_EQ(endpoint_of(other), tcp::endpoint()) << other;
}

}  // namespace
}  // namespace firn::metadata
