#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "firn/base/wait_on.h"
#include "firn/outbound/address_rule.h"
#include "firn/outbound/client.h"
#include "firn/outbound/signer.h"
#include "s3/responses.h"

namespace firn::outbound {
namespace {

using testing::HasSubstr;
using namespace std::chrono_literals;

TEST(AddressRule, AllowsPublicPrivateAndLoopbackAddresses) {
  for (const char* address : {"127.0.0.1", "10.0.0.1", "192.0.2.1", "169.253.0.1", "223.0.0.1", "::1", "2001:db8::1",
                              "fd12::1", "::ffff:10.0.0.1", "64:ff9b::192.0.2.1"}) {
    EXPECT_TRUE(is_allowed_address(address)) << address;
  }
}

TEST(AddressRule, RejectsLinkLocalMulticastAndMetadataAddressesInEveryForm) {
  for (const char* address : {"169.254.169.254", "169.254.0.1", "0.0.0.0", "224.0.0.1", "255.255.255.255",
                              "100.100.100.200", "::", "fe80::1", "febf::1", "fe80::1%lo", "ff02::1", "fd00:ec2::254",
                              "fd20:ce::254", "::ffff:169.254.0.1", "::169.254.0.1", "64:ff9b::a9fe:1", "name", ""}) {
    EXPECT_FALSE(is_allowed_address(address)) << address;
  }
}

TEST(Url, IsSplitIntoOriginAndPath) {
  const Url url = parse_url("https://Catalog.Example/a%2Fb/").value();
  EXPECT_EQ(url.origin.text(), "https://catalog.example:443");
  EXPECT_EQ(url.path, "/a%2Fb/");
  EXPECT_EQ(parse_url("http://[::1]:8181").value().origin, (Origin{false, "::1", 8181}));
  EXPECT_EQ(percent_encode("a b+/\x1f\xc3~", "/"), "a%20b%2B/%1F%C3~");
}

TEST(Url, RejectsOtherSchemesAndPlacesForSecrets) {
  for (const char* text : {"file:///x", "ftp://h", "h:80", "http://", "http://h:0", "http://h:65536", "http://h/a b",
                           "http://h/\r\n", "http://u:hidden@h", "http://h/?token=hidden", "http://h/#hidden"}) {
    const auto url = parse_url(text);
    ASSERT_EQ(url.code(), Errc::invalid_argument) << text;
    EXPECT_THAT(url.error().message, testing::Not(HasSubstr("hidden")));
  }
}

std::string response(int status, const std::string& body = {}, const std::string& headers = {}) {
  return "HTTP/1.1 " + std::to_string(status) + " X\r\n" + headers + "Content-Length: " + std::to_string(body.size()) +
         "\r\n\r\n" + body;
}
const std::string kHang;
const std::optional<std::string> kClose;

/// Listens on loopback. The script maps the number of a request to the bytes to send, or to kHang or kClose.
class Server {
 public:
  using Script = std::function<std::optional<std::string>(int)>;

  explicit Server(Script script, bool listening = true) : script_(std::move(script)) {
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    EXPECT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size);
    origin = {false, "127.0.0.1", ntohs(address.sin_port)};
    if (listening) listen(listener_, SOMAXCONN);
    acceptor_ = std::jthread([this] {
      for (int socket = 0; (socket = accept(listener_, nullptr, nullptr)) >= 0;) {
        ++connections;
        sockets_.push_back(socket);
        threads_.emplace_back([this, socket] { serve(socket); });
      }
    });
  }
  ~Server() {
    shutdown(listener_, SHUT_RDWR);
    acceptor_.join();
    for (const int socket : sockets_) shutdown(socket, SHUT_RDWR);
    threads_.clear();
    for (const int socket : sockets_) close(socket);
    close(listener_);
  }

  void wait_for_requests(int count) const {
    for (int seen = requests; seen < count; seen = requests) requests.wait(seen);
  }

  Origin origin;
  std::atomic<int> requests = 0, connections = 0;

 private:
  /// A request with a body ends in '$'.
  void serve(int socket) {
    std::string received, buffer(1 << 16, '\0');
    for (ssize_t size = 0; (size = read(socket, buffer.data(), buffer.size())) > 0;) {
      received.append(buffer, 0, size);
      if (!received.ends_with(received.starts_with("GET") ? "\r\n\r\n" : "$")) continue;
      received.clear();
      const auto reply = script_(requests++);
      requests.notify_all();
      if (!reply) break;
      ::send(socket, reply->data(), reply->size(), MSG_NOSIGNAL);
    }
    shutdown(socket, SHUT_RDWR);
  }

  const Script script_;
  const int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  std::vector<int> sockets_;
  std::vector<std::jthread> threads_;
  std::jthread acceptor_;
};

const Request kGet{.path = "/", .idempotent = true};
const Request kPost{.method = "POST", .path = "/", .body = "$"};

class OutboundClient : public testing::Test {
 protected:
  OutboundClient() { runtime_.start(); }
  ~OutboundClient() override { runtime_.stop(); }

  Client& client(Target target) {
    return *clients_.emplace_back(std::make_unique<Client>(runtime_.io(0).get_executor(), std::move(target)));
  }
  std::future<Result<Response>> begin(Client& to, const Request& request) {
    return begin_on(runtime_.io(0), to.send(request));
  }
  Result<Response> send(Client& to, const Request& request) { return begin(to, request).get(); }

  Runtime runtime_{1, 1};
  std::vector<std::unique_ptr<Client>> clients_;
};

TEST_F(OutboundClient, CarriesLargeBodiesAndReusesTheConnection) {
  const std::string large(8 << 20, 'x');
  Server server([&](int) { return response(200, large); });
  Client& to = client({.origin = {false, "localhost", server.origin.port}});
  const Request put{
      .method = "PUT", .path = "/", .body = large + "$", .idempotent = true, .response_bytes_max = 8 << 20};
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(send(to, put).value().body == large);
  EXPECT_EQ(server.connections, 1);
}

TEST_F(OutboundClient, NeverRepeatsARequestThatIsNotIdempotent) {
  Server server([](int n) { return n == 0 ? response(200) : n == 1 ? kClose : response(503); });
  Client& to = client({.origin = server.origin});
  ASSERT_TRUE(send(to, kGet));
  EXPECT_EQ(send(to, kPost).code(), Errc::ambiguous);
  EXPECT_EQ(server.requests, 2);
  EXPECT_EQ(send(to, kPost).value().status, 503U);
  EXPECT_EQ(server.requests, 3);
}

TEST_F(OutboundClient, TriesAnIdempotentRequestThreeTimes) {
  Server server([](int n) { return n == 0 ? kClose : response(n == 2 ? 200 : 503); });
  Client& to = client({.origin = server.origin});
  EXPECT_EQ(send(to, kGet).value().status, 200U);
  EXPECT_EQ(send(to, kGet).value().status, 503U);
  EXPECT_EQ(server.requests, 6);
}

TEST_F(OutboundClient, KnowsWhenARequestWasNotSent) {
  Server closed(nullptr, false);
  Client& to = client({.origin = closed.origin});
  EXPECT_EQ(send(to, kPost).code(), Errc::io_error);
  EXPECT_EQ(send(to, {.path = "/", .headers = {{"a", "b\r\nc: d"}}}).code(), Errc::invalid_argument);
}

TEST_F(OutboundClient, LimitsTheResponse) {
  const std::string header = "a: " + std::string(40'000, 'x') + "\r\n";
  Server server([&](int n) { return n == 0 ? response(200, "12345") : response(200, "", header + header); });
  Client& to = client({.origin = server.origin});
  EXPECT_THAT(send(to, {.path = "/", .response_bytes_max = 4}).error().message, HasSubstr("exceeds 4 bytes"));
  EXPECT_THAT(send(to, kGet).error().message, HasSubstr("headers are too large"));
}

TEST_F(OutboundClient, IgnoresRedirectsAndProxyVariables) {
  Server other([](int) { return response(200); });
  Server server([&](int) { return response(307, "", "Location: " + other.origin.text() + "/\r\n"); });
  setenv("http_proxy", other.origin.text().c_str(), 1);
  unsetenv("no_proxy");
  unsetenv("NO_PROXY");
  EXPECT_EQ(send(client({.origin = server.origin}), kGet).value().status, 307U);
  EXPECT_EQ(other.connections, 0);
  unsetenv("http_proxy");
}

TEST_F(OutboundClient, TimesOut) {
  Server server([](int) { return kHang; });
  EXPECT_THAT(send(client({.origin = server.origin, .stall_timeout = 100ms}), kGet).error().message,
              HasSubstr("timed out"));
  EXPECT_THAT(send(client({.origin = server.origin, .timeout = 100ms}), kGet).error().message, HasSubstr("timed out"));
}

TEST_F(OutboundClient, QueuesRequestsAboveTheConnectionLimit) {
  Server server([](int) { return response(200); });
  Client& to = client({.origin = server.origin, .connections_max = 2});
  std::vector<std::future<Result<Response>>> calls(20);
  for (auto& call : calls) call = begin(to, kGet);
  for (auto& call : calls) EXPECT_TRUE(call.get());
  EXPECT_LE(server.connections, 2);
}

TEST_F(OutboundClient, AHangingTargetDelaysNoOtherAndIsAbortedByClose) {
  Server hanging([](int) { return kHang; }), healthy([](int) { return response(200); });
  Client& to = client({.origin = hanging.origin, .connections_max = 1, .waiting_max = 1, .stall_timeout = 1h});
  auto sent = begin(to, kPost);
  hanging.wait_for_requests(1);
  auto waiting = begin(to, kPost);
  EXPECT_TRUE(send(client({.origin = healthy.origin}), kGet));
  EXPECT_EQ(send(to, kPost).code(), Errc::slow_down);
  boost::asio::post(runtime_.io(0), [&to] { to.close(); });
  EXPECT_EQ(sent.get().code(), Errc::ambiguous);
  EXPECT_EQ(waiting.get().code(), Errc::cancelled);
  EXPECT_EQ(hanging.requests, 1);
}

struct CountingMeter final : Meter {
  void count_request(std::string_view) override {}
  void count_sent(std::size_t) override {}
  void count_received(std::size_t bytes) override { received += bytes; }
  std::atomic<std::size_t> received = 0;
};

/// Yields a megabyte `count` times, and then `last`.
struct Megabytes final : BodyProducer {
  Megabytes(int given_count, Result<ByteView> given_last) : count(given_count), last(std::move(given_last)) {}
  Task<std::span<const ByteView>> next() override {
    CO_TRY_LET(piece, count-- > 0 ? Result<ByteView>(as_bytes(megabyte)) : last);
    co_return std::span<const ByteView>(&piece, 1);
  }
  const std::string megabyte = std::string(1 << 20, 'x');
  int count;
  Result<ByteView> last;
  ByteView piece;
};

Task<std::size_t> drain(Download& download) {
  Buffer buffer(100'000);
  for (std::size_t total = 0;;) {
    CO_TRY_LET(const std::size_t count, co_await download.read(buffer.span()));
    if (count == 0) co_return total;
    total += count;
  }
}

TEST_F(OutboundClient, StreamsAnUploadAndAbortsItWhenItsSourceFails) {
  Server server([](int) { return response(200, "", "ETag: tag\r\n"); });
  Client& to = client({.origin = server.origin});
  const Request put{.method = "PUT", .path = "/", .idempotent = true};
  Megabytes whole(4, as_bytes("$")), failing(4, Errc::corrupt);
  EXPECT_EQ(wait_on(runtime_.io(0), to.upload(put, (4 << 20) + 1, whole)).value().header("etag"), "tag");
  EXPECT_EQ(wait_on(runtime_.io(0), to.upload(put, (4 << 20) + 1, failing)).code(), Errc::corrupt);
  EXPECT_EQ(server.requests, 1);
}

TEST_F(OutboundClient, ADownloadThatNobodyReadsPausesAndYieldsItsConnection) {
  constexpr std::size_t kBytes = 16 << 20;
  Server server([](int) { return response(200, std::string(kBytes, 'x')); });
  CountingMeter meter;
  Client& to = client({.origin = server.origin, .connections_max = 1, .meter = &meter});
  const auto idle = wait_on(runtime_.io(0), to.download(kGet)).value();
  const auto second = wait_on(runtime_.io(0), to.download(kGet)).value();
  EXPECT_LT(meter.received, 1U << 20);
  EXPECT_EQ(wait_on(runtime_.io(0), drain(*second)).value(), kBytes);
  EXPECT_EQ(wait_on(runtime_.io(0), drain(*idle)).code(), Errc::io_error);
  const auto third = wait_on(runtime_.io(0), to.download(kGet)).value();
  EXPECT_EQ(wait_on(runtime_.io(0), drain(*third)).value(), kBytes);
  EXPECT_EQ(server.connections, 2);
}

TEST(SignatureV4, MatchesTheExampleOfAws) {
  const sigv4::Signer signer{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
  const Request request =
      sign_v4({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}, {"host", "examplebucket.s3.amazonaws.com"}}}, signer,
              1'369'353'600'000);
  EXPECT_THAT(request.headers.back().second,
              testing::EndsWith("f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
}

TEST(S3Responses, AListingIsCompleteOrRejected) {
  const std::string start =
      "<ListVersionsResult><Version><Key>a&amp;b</Key><VersionId>1</VersionId><Size>7</Size></Version>"
      "<DeleteMarker><Key>c</Key><VersionId>2</VersionId></DeleteMarker>";
  const std::string truncated = "<IsTruncated>true</IsTruncated>", end = "</ListVersionsResult>";
  const S3Page page = parse_listing(start + truncated + "<NextKeyMarker>c</NextKeyMarker>" + end).value();
  ASSERT_EQ(page.entries.size(), 2U);
  EXPECT_EQ(page.entries[0].key, "a&b");
  EXPECT_TRUE(page.entries[1].delete_marker);
  EXPECT_EQ(page.next.value().token, "c");
  for (const std::string& xml : {start, start + end, start + truncated + end, std::string("<html></html>")}) {
    EXPECT_FALSE(parse_listing(xml)) << xml;
  }
}

TEST(S3Responses, OnlyNoSuchKeyMeansThatAnObjectIsMissing) {
  EXPECT_EQ(parse_error(404, "<Error><Code>NoSuchKey</Code></Error>", "").code, Errc::no_such_key);
  EXPECT_EQ(parse_error(404, "<html>Not Found</html>", "").code, Errc::invalid_request);
  EXPECT_EQ(parse_error(403, "<Error><Code>X</Code><Message>key\x1b</Message></Error>", "key").message,
            "HTTP 403 X: ***?");
}

}  // namespace
}  // namespace firn::outbound
