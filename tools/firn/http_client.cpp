#include "http_client.h"

#include <fmt/format.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/host_name_verification.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <boost/beast/ssl/ssl_stream.hpp>
#include <charconv>
#include <future>
#include <stdexcept>

#include "firn/tls/tls_files.h"

namespace firn::cli {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;

/// A usage report of a hundred thousand buckets is some 10 MiB.
constexpr std::uint64_t kAnswerBytesMax = 64ULL << 20;
constexpr int kHttp11 = 11;
constexpr std::chrono::milliseconds kTick{100};

enum class Phase : std::uint8_t { resolving, connecting, handshake, sending, waiting };

/// One request on its way. It must outlive the io_context that runs it.
struct Attempt {
  const Endpoint& endpoint;
  const std::string& ca_file;
  const HttpRequest& request;
  Phase phase = Phase::resolving;
  std::future<HttpAnswer> answer = {};

  bool has_ended() const {
    return answer.valid() && answer.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }
};

beast::http::request<beast::http::string_body> to_beast(const HttpRequest& request) {
  beast::http::request<beast::http::string_body> message;
  message.version(kHttp11);
  message.method_string(request.method);
  message.target(request.target);
  for (const auto& [name, value] : request.headers) message.set(name, value);
  message.set(beast::http::field::connection, "close");
  message.body() = request.body;
  message.prepare_payload();
  return message;
}

template <class Stream>
asio::awaitable<HttpAnswer> ask(Stream& stream, Attempt& attempt) {
  const auto message = to_beast(attempt.request);
  attempt.phase = Phase::sending;
  co_await beast::http::async_write(stream, message, asio::use_awaitable);
  attempt.phase = Phase::waiting;
  beast::flat_buffer buffer;
  beast::http::response_parser<beast::http::string_body> parser;
  parser.body_limit(kAnswerBytesMax);
  co_await beast::http::async_read(stream, buffer, parser, asio::use_awaitable);
  co_return HttpAnswer{parser.get().result_int(), std::move(parser.get().body())};
}

asio::awaitable<HttpAnswer> ask_tls(beast::tcp_stream stream, Attempt& attempt) {
  const Endpoint& endpoint = attempt.endpoint;
  const std::string& ca_file = attempt.ca_file;
  attempt.phase = Phase::handshake;
  asio::ssl::context context(asio::ssl::context::tls_client);
  if (ca_file.empty()) {
    context.set_default_verify_paths();
  } else {
    const auto trusted = read_tls_authorities({ca_file, "--ca-file"});
    if (!trusted) throw std::runtime_error(trusted.error().detail);
    context.add_certificate_authority(asio::buffer(*trusted));
  }
  context.set_verify_mode(asio::ssl::verify_peer);
  beast::ssl_stream<beast::tcp_stream> tls(std::move(stream), context);
  tls.set_verify_callback(asio::ssl::host_name_verification(endpoint.host));
  SSL_set_tlsext_host_name(tls.native_handle(), endpoint.host.c_str());
  co_await tls.async_handshake(asio::ssl::stream_base::client, asio::use_awaitable);
  co_return co_await ask(tls, attempt);
}

asio::awaitable<HttpAnswer> converse(Attempt& attempt) {
  const Endpoint& endpoint = attempt.endpoint;
  const auto executor = co_await asio::this_coro::executor;
  asio::ip::tcp::resolver resolver(executor);
  const auto addresses =
      co_await resolver.async_resolve(endpoint.host, std::to_string(endpoint.port), asio::use_awaitable);
  beast::tcp_stream stream(executor);
  attempt.phase = Phase::connecting;
  co_await stream.async_connect(addresses, asio::use_awaitable);
  if (endpoint.tls) co_return co_await ask_tls(std::move(stream), attempt);
  co_return co_await ask(stream, attempt);
}

/// Any HTTP response shows that the process is running.
bool has_responded(Attempt& probe) {
  try {
    probe.answer.get();
    return true;
  } catch (const std::runtime_error&) {
    return false;
  }
}

std::string describe_timeout(Phase phase, bool is_alive, std::chrono::seconds limit) {
  const std::string after = fmt::format("timed out after {} s", limit.count());
  if (phase == Phase::resolving) return after + " looking up the host name. Check the name and the DNS server.";
  if (phase == Phase::connecting) {
    return after +
           " connecting. The machine is down or overloaded, or a firewall drops the packets. Try another node "
           "with --endpoint.";
  }
  const char* const step = phase == Phase::handshake ? "in the TLS handshake"
                           : phase == Phase::sending ? "sending the request"
                                                     : "waiting for the response";
  if (is_alive) {
    return fmt::format(
        "{} {}. The node passes its health check, so it is busy or waits for another node. Run 'firn status' to find "
        "unreachable nodes, or raise --timeout.",
        after, step);
  }
  return fmt::format(
      "{} {}. The node accepts connections but is silent, so firnd is frozen or overloaded. Check its process, try "
      "another node with --endpoint, or raise --timeout.",
      after, step);
}

Error timed_out(const Attempt& attempt, bool is_alive, std::chrono::seconds limit) {
  const bool may_change = attempt.phase >= Phase::sending && attempt.request.method != "GET";
  return client_error(Errc::request_timeout, fmt::format("no response from {}: {}{}", attempt.endpoint.url(),
                                                         describe_timeout(attempt.phase, is_alive, limit),
                                                         may_change ? " The request may still take effect." : ""));
}

/// Throws what Asio throws.
Result<HttpAnswer> exchange_in_time(const Endpoint& endpoint, const HttpClient::Options& options,
                                    const HttpRequest& request) {
  using Clock = std::chrono::steady_clock;
  const HttpRequest health{"GET", "/firn/health/live", {{"Host", endpoint.authority()}}};
  Attempt attempt{endpoint, options.ca_file, request}, probe{endpoint, options.ca_file, health};
  asio::io_context context(1);
  attempt.answer = asio::co_spawn(context, converse(attempt), asio::use_future);
  const Clock::duration probe_pause = Clock::duration(options.silence_max) / 3;
  Clock::duration waited{0}, heard{0}, probed{0};
  for (auto before = Clock::now(); !attempt.has_ended();) {
    context.run_one_for(kTick);
    // The time during which this process was stopped, as by Ctrl-Z, is not the server's.
    const auto now = Clock::now();
    waited += std::min<Clock::duration>(now - std::exchange(before, now), 10 * kTick);
    if (probe.has_ended() && has_responded(probe)) heard = waited;
    if (attempt.has_ended()) break;
    if (waited - heard > options.silence_max) return timed_out(attempt, false, options.silence_max);
    if (waited > options.duration_max) {
      return timed_out(attempt, waited - heard < 2 * probe_pause, options.duration_max);
    }
    if (attempt.phase >= Phase::sending && !probe.answer.valid() && waited - probed > probe_pause) {
      probed = waited;
      probe.answer = asio::co_spawn(context, converse(probe), asio::use_future);
    }
  }
  return attempt.answer.get();
}

Error bad_endpoint(const std::string& url) {
  return client_error(Errc::invalid_argument,
                      "invalid endpoint \"" + url + "\": expected http://HOST:PORT or https://HOST:PORT");
}

}  // namespace

std::string Endpoint::authority() const {
  const bool brackets = host.find(':') != std::string::npos;
  return (brackets ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::string Endpoint::url() const { return (tls ? "https://" : "http://") + authority(); }

Result<Endpoint> parse_endpoint(const std::string& url) {
  constexpr std::string_view kPlain = "http://", kTls = "https://";
  Endpoint endpoint{.tls = url.starts_with(kTls)};
  if (!endpoint.tls && !url.starts_with(kPlain)) return bad_endpoint(url);
  std::string rest = url.substr(endpoint.tls ? kTls.size() : kPlain.size());
  if (rest.ends_with('/')) rest.pop_back();
  const auto bracket = rest.find(']');
  const auto colon = rest.find(':', bracket == std::string::npos ? 0 : bracket);
  if (colon == std::string::npos || rest.find_first_of("/?#@") != std::string::npos) return bad_endpoint(url);
  endpoint.host = rest.substr(0, colon);
  if (bracket != std::string::npos) {
    if (!endpoint.host.starts_with('[') || bracket + 1 != colon) return bad_endpoint(url);
    endpoint.host = endpoint.host.substr(1, bracket - 1);
  }
  const char* const end = rest.data() + rest.size();
  const auto [stop, failure] = std::from_chars(rest.data() + colon + 1, end, endpoint.port);
  if (failure != std::errc{} || stop != end || endpoint.port == 0 || endpoint.host.empty()) return bad_endpoint(url);
  return endpoint;
}

HttpClient HttpClient::at(const std::string& address) const {
  const auto colon = address.rfind(':');
  Endpoint other{.tls = endpoint_.tls, .host = address.substr(0, colon)};
  if (colon != std::string::npos) {
    std::from_chars(address.data() + colon + 1, address.data() + address.size(), other.port);
  }
  return {std::move(other), options_};
}

Result<HttpAnswer> HttpClient::exchange(const HttpRequest& request) const {
  // Asynchronous inside, for that alone has deadlines; Asio's failures end here.
  try {
    return exchange_in_time(endpoint_, options_, request);
  } catch (const boost::system::system_error& failure) {
    const bool refused = failure.code() == asio::error::connection_refused;
    return client_error(refused ? Errc::drive_unreachable : Errc::io_error,
                        "no response from " + endpoint_.url() + ": " + failure.code().message());
  } catch (const std::runtime_error& failure) {
    return client_error(Errc::io_error, failure.what());
  }
}

}  // namespace firn::cli
