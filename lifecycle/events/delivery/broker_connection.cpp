#include "broker_connection.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "firn/base/try.h"
#include "firn/outbound/address_rule.h"
#include "firn/tls/ca_bundle.h"

namespace firn::events {
namespace {

using Deadline = BrokerConnection::Deadline;

constexpr std::size_t kReadBytesMax = 16 << 10;

Error socket_failure(int number) { return error(Errc::io_error, std::generic_category().message(number)); }

/// Consumes this thread's OpenSSL errors.
Error openssl_failure() {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return error(Errc::io_error, reason != nullptr ? fmt::format("TLS: {}", reason) : "the connection was closed");
}

Result<> await_socket(int socket, short events, Deadline deadline) {
  for (pollfd watched{socket, events, 0};;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) return error(Errc::io_error, "timed out");
    const int ready = poll(&watched, 1, static_cast<int>(left.count()));
    if (ready > 0) return Unit{};
    if (ready < 0 && errno != EINTR) return socket_failure(errno);
  }
}

Result<> connect_socket(int socket, const addrinfo& address, Deadline deadline) {
  std::array<char, NI_MAXHOST> text{};
  if (getnameinfo(address.ai_addr, address.ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0 ||
      !outbound::is_allowed_address(text.data())) {
    return error(Errc::io_error, std::string(outbound::kAddressRule));
  }
  const int on = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (connect(socket, address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS) return socket_failure(errno);
  TRY(await_socket(socket, POLLOUT, deadline));
  int failure = 0;
  socklen_t size = sizeof failure;
  if (getsockopt(socket, SOL_SOCKET, SO_ERROR, &failure, &size) != 0) return socket_failure(errno);
  if (failure != 0) return socket_failure(failure);
  return Unit{};
}

bool trust_only(SSL_CTX* context, const std::string& ca_pem) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new_mem_buf(ca_pem.data(), static_cast<int>(ca_pem.size())),
                                                       BIO_free);
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);  // As for a webhook, the file need not have the root CA.
  // Without this callback, a block that claims to be encrypted would make OpenSSL prompt on the terminal.
  const auto no_password = [](char*, int, int, void*) { return -1; };
  bool found = false;
  while (X509* const certificate = text ? PEM_read_bio_X509(text.get(), nullptr, no_password, nullptr) : nullptr) {
    found = X509_STORE_add_cert(store, certificate) == 1 || found;
    X509_free(certificate);
  }
  ERR_clear_error();  // The end of the text.
  return found;
}

}  // namespace

Result<BrokerConnection> BrokerConnection::open(const outbound::Origin& server, const std::string& ca_pem,
                                                std::chrono::seconds timeout) {
  BrokerConnection connection;
  TRY(connection.connect(server, timeout));
  if (server.tls) TRY(connection.start_tls(server.host, ca_pem, std::chrono::steady_clock::now() + timeout));
  return connection;
}

Result<> BrokerConnection::connect(const outbound::Origin& server, std::chrono::seconds timeout) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int code = getaddrinfo(server.host.c_str(), std::to_string(server.port).c_str(), &hints, &first)) {
    return error(Errc::io_error, fmt::format("cannot resolve the name: {}", gai_strerror(code)));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> addresses(first, freeaddrinfo);
  Result<> connected = socket_failure(EAFNOSUPPORT);
  for (const addrinfo* each = first; each != nullptr && !connected; each = each->ai_next) {
    socket_ = socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (socket_ < 0) {
      connected = socket_failure(errno);
      continue;
    }
    chain_.reset(BIO_new_socket(socket_, BIO_CLOSE));
    if (!chain_) {
      close(socket_);
      return socket_failure(ENOMEM);
    }
    connected = connect_socket(socket_, *each, std::chrono::steady_clock::now() + timeout);
  }
  return connected;
}

Result<> BrokerConnection::start_tls(const std::string& host, const std::string& ca_pem, Deadline deadline) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  if (!context || SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) != 1) return openssl_failure();
  if (!(ca_pem.empty() ? trust_system_authorities(context.get()) : trust_only(context.get(), ca_pem))) {
    return error(Errc::io_error, "cannot load the CA certificates");
  }
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  BIO* const filter = BIO_new_ssl(context.get(), 1);
  if (filter == nullptr) return openssl_failure();
  chain_.reset(BIO_push(filter, chain_.release()));
  SSL* tls = nullptr;
  BIO_get_ssl(filter, &tls);
  const bool named = outbound::is_numeric_host(host)
                         ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), host.c_str()) == 1
                         : SSL_set1_host(tls, host.c_str()) == 1 && SSL_set_tlsext_host_name(tls, host.c_str()) == 1;
  if (!named) return openssl_failure();
  for (ERR_clear_error(); BIO_do_handshake(filter) != 1;) {
    Result<> ready = await_retry(deadline);
    if (ready) continue;
    const long verdict = SSL_get_verify_result(tls);
    if (verdict == X509_V_OK) return ready;
    return error(Errc::io_error, fmt::format("invalid certificate: {}", X509_verify_cert_error_string(verdict)));
  }
  return Unit{};
}

Result<> BrokerConnection::await_retry(Deadline deadline) const {
  if (!BIO_should_retry(chain_.get())) return openssl_failure();
  return await_socket(socket_, BIO_should_write(chain_.get()) ? POLLOUT : POLLIN, deadline);
}

Result<> BrokerConnection::write(std::string_view bytes, Deadline deadline) {
  for (ERR_clear_error(); !bytes.empty();) {
    std::size_t written = 0;
    if (BIO_write_ex(chain_.get(), bytes.data(), bytes.size(), &written) != 1) TRY(await_retry(deadline));
    bytes.remove_prefix(written);
  }
  return Unit{};
}

Result<std::string> BrokerConnection::read(Deadline deadline) {
  std::string bytes(kReadBytesMax, '\0');
  std::size_t count = 0;
  for (ERR_clear_error(); BIO_read_ex(chain_.get(), bytes.data(), bytes.size(), &count) != 1;) {
    TRY(await_retry(deadline));
  }
  bytes.resize(count);
  return bytes;
}

bool BrokerConnection::is_idle() const {
  pollfd watched{socket_, POLLIN, 0};
  return poll(&watched, 1, 0) == 0 && BIO_pending(chain_.get()) == 0;
}

}  // namespace firn::events
