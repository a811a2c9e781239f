#include "connection.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <ldap.h>
#include <netdb.h>
#include <openldap.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "firn/base/try.h"
#include "firn/ldap/names.h"
#include "firn/outbound/address_rule.h"
#include "firn/tls/ca_bundle.h"

namespace firn::ldap {
namespace {

/// For each address, so that the next one is tried within the deadline of a sign-in.
constexpr timeval kConnectTimeout{.tv_sec = 3, .tv_usec = 0};
constexpr ber_len_t kMessageBytesMax = 1 << 20;

using Addresses = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;
using LibraryText = std::unique_ptr<char, decltype(&ldap_memfree)>;

Result<int> connect_to(const addrinfo& address, Interrupter& interrupter) {
  std::array<char, NI_MAXHOST> host{};
  getnameinfo(address.ai_addr, address.ai_addrlen, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST);
  if (!outbound::is_allowed_address(host.data())) return unavailable(std::string(outbound::kAddressRule));
  const int connected = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  errno = connected < 0 ? errno : ETIMEDOUT;
  if (connected >= 0 && interrupter.watch(connected) &&
      setsockopt(connected, SOL_SOCKET, SO_SNDTIMEO, &kConnectTimeout, sizeof kConnectTimeout) == 0 &&
      connect(connected, address.ai_addr, address.ai_addrlen) == 0 && interrupter.watch(connected)) {
    return connected;
  }
  const int cause = errno == EINPROGRESS ? ETIMEDOUT : errno;
  if (connected >= 0) close(connected);
  return unavailable(fmt::format("cannot connect to {}: {}", host.data(), std::generic_category().message(cause)));
}

Result<Addresses> resolve(const outbound::Origin& server) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int code = getaddrinfo(server.host.c_str(), std::to_string(server.port).c_str(), &hints, &first)) {
    return unavailable(fmt::format("cannot resolve {}: {}", server.host, gai_strerror(code)));
  }
  return Addresses(first, freeaddrinfo);
}

LibraryText text_option(LDAP* handle, int option) {
  char* text = nullptr;
  ldap_get_option(handle, option, static_cast<void*>(&text));
  return {text, ldap_memfree};
}

Entry read_entry(LDAP* handle, LDAPMessage* message, const std::vector<std::string>& attributes) {
  const LibraryText dn(ldap_get_dn(handle, message), ldap_memfree);
  Entry entry{.dn = dn == nullptr ? "" : dn.get(), .values = {}};
  for (const std::string& attribute : attributes) {
    const std::unique_ptr<berval*, decltype(&ldap_value_free_len)> found(
        ldap_get_values_len(handle, message, attribute.c_str()), ldap_value_free_len);
    std::vector<std::string>& values = entry.values[attribute];
    values.clear();
    for (berval** value = found.get(); value != nullptr && *value != nullptr; ++value) {
      values.emplace_back((*value)->bv_val, (*value)->bv_len);
    }
  }
  return entry;
}

/// Makes a libldap with OpenSSL trust what one with GnuTLS does: every file in the directory, whatever its name, and
/// a CA without its root.
Result<> extend_openssl_trust(LDAP* handle, const std::string& ca_directory) {
  SSL_CTX* context = nullptr;
  ldap_get_option(handle, LDAP_OPT_X_TLS_CTX, static_cast<void*>(&context));
  if (context == nullptr) return unavailable("cannot load the CAs for LDAP");
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  std::error_code failure, ignored;
  for (std::filesystem::directory_iterator at(ca_directory, failure), end; !failure && at != end;
       at.increment(failure)) {
    if (at->is_regular_file(ignored)) X509_STORE_load_file(store, at->path().c_str());
  }
  ERR_clear_error();      // A file that is not a certificate adds no trust.
  SSL_CTX_free(context);  // ldap_get_option added a reference.
  return {};
}

}  // namespace

Error unavailable(std::string cause) {
  return Error{Errc::identity_provider_unavailable, std::move(cause),
               "The LDAP server is unavailable, or Firn's settings for it are wrong. The server's log has the cause."};
}

const std::vector<std::string>& Entry::all(std::string_view attribute) const {
  static const std::vector<std::string> kNone;
  const auto found = values.find(attribute);
  return found == values.end() ? kNone : found->second;
}

std::string_view Entry::first(std::string_view attribute) const {
  const std::vector<std::string>& found = all(attribute);
  return found.empty() ? std::string_view() : found.front();
}

Interrupter::~Interrupter() {
  if (socket_ >= 0) close(socket_);
}

bool Interrupter::watch(int socket) {
  const MutexLock lock(mutex_);
  if (socket_ >= 0) close(socket_);
  socket_ = fcntl(socket, F_DUPFD_CLOEXEC, 0);
  return socket_ >= 0 && !is_interrupted_;
}

void Interrupter::interrupt() {
  const MutexLock lock(mutex_);
  is_interrupted_ = true;
  if (socket_ >= 0) shutdown(socket_, SHUT_RDWR);
}

bool Interrupter::is_interrupted() {
  const MutexLock lock(mutex_);
  return is_interrupted_;
}

Connection::Connection(LDAP* handle) : handle_(handle, [](LDAP* open) { ldap_unbind_ext(open, nullptr, nullptr); }) {}

Result<Connection> Connection::open(const outbound::Origin& server, const Options& options, Interrupter& interrupter,
                                    std::atomic<std::size_t>& first_address) {
  TRY_LET(const Addresses resolved, resolve(server));
  std::vector<const addrinfo*> addresses;
  for (const addrinfo* each = resolved.get(); each != nullptr; each = each->ai_next) addresses.push_back(each);
  std::string causes;
  const std::size_t first = first_address;
  for (std::size_t i = first; i < first + addresses.size() && !interrupter.is_interrupted(); ++i) {
    Result<Connection> opened = open_at(*addresses[i % addresses.size()], server, options, interrupter);
    if (opened) return opened;
    causes += (causes.empty() ? "" : "; ") + opened.error().detail;
    first_address = i + 1;
    // More attempts with a wrong password could lock the search account.
    if (opened.code() == Errc::access_denied) break;
  }
  return unavailable(causes.empty() ? "no address of " + server.host + " was tried" : causes);
}

Result<Connection> Connection::open_at(const addrinfo& address, const outbound::Origin& server, const Options& options,
                                       Interrupter& interrupter) {
  TRY_LET(const int socket, connect_to(address, interrupter));
  const bool is_ipv6 = server.host.find(':') != std::string::npos;
  const std::string url = "ldap://" + (is_ipv6 ? '[' + server.host + ']' : server.host);  // For the certificate.
  LDAP* handle = nullptr;
  if (const int code = ldap_init_fd(socket, LDAP_PROTO_TCP, url.c_str(), &handle)) {
    close(socket);
    return unavailable(fmt::format("cannot use {}: {}", url, ldap_err2string(code)));
  }
  Connection connection(handle);
  // These override the host's ldap.conf.
  constexpr int kVersion = LDAP_VERSION3, kNever = LDAP_DEREF_NEVER;
  ldap_set_option(handle, LDAP_OPT_PROTOCOL_VERSION, &kVersion);
  ldap_set_option(handle, LDAP_OPT_DEREF, &kNever);
  ldap_set_option(handle, LDAP_OPT_REFERRALS, LDAP_OPT_OFF);
  ldap_set_option(handle, LDAP_OPT_RESTART, LDAP_OPT_ON);
  constexpr timeval kNoTimeout{.tv_sec = -1, .tv_usec = 0};
  ldap_set_option(handle, LDAP_OPT_NETWORK_TIMEOUT, &kNoTimeout);
  Sockbuf* buffer = nullptr;
  ber_len_t bytes_max = kMessageBytesMax;
  if (ldap_get_option(handle, LDAP_OPT_SOCKBUF, static_cast<void*>(&buffer)) == LDAP_OPT_SUCCESS) {
    ber_sockbuf_ctrl(buffer, LBER_SB_OPT_SET_MAX_INCOMING, &bytes_max);
  }
  if (options.transport != Options::Transport::plain) TRY(connection.secure(options));
  if (!options.bind_password.empty()) TRY(connection.bind(options.bind_dn, options.bind_password));
  return connection;
}

Result<> Connection::secure(const Options& options) {
  LDAP* const handle = handle_.get();
  const int demand = options.verifies_certificate ? LDAP_OPT_X_TLS_HARD : LDAP_OPT_X_TLS_NEVER;
  const char* const ca_file = options.ca_file.empty() ? system_ca_bundle() : options.ca_file.c_str();
  const std::string& ca_directory = options.ca_directory;
  // With GnuTLS, libldap ignores the minimum version.
  const LibraryText package = text_option(handle, LDAP_OPT_X_TLS_PACKAGE);
  const bool is_gnutls = package != nullptr && std::string_view(package.get()) == "GnuTLS";
  constexpr int kVersionMin = LDAP_OPT_X_TLS_PROTOCOL_TLS1_2, kIsServer = 0;
  // By default libldap accepts a matching common name even if the subjectAltName lists only other hosts.
  constexpr int kAltNamesDecide = LDAP_OPT_X_TLS_TRY;
  const std::pair<int, const void*> settings[]{
      {LDAP_OPT_X_TLS_REQUIRE_CERT, &demand},
      {LDAP_OPT_X_TLS_REQUIRE_SAN, &kAltNamesDecide},
      {LDAP_OPT_X_TLS_CACERTFILE, ca_file},
      {LDAP_OPT_X_TLS_CACERTDIR, ca_directory.empty() ? nullptr : ca_directory.c_str()},
      {LDAP_OPT_X_TLS_PROTOCOL_MIN, &kVersionMin},
      {LDAP_OPT_X_TLS_CIPHER_SUITE, is_gnutls ? "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1" : nullptr},
      {LDAP_OPT_X_TLS_NEWCTX, &kIsServer}};
  for (const auto& [option, value] : settings) {
    if (ldap_set_option(handle, option, value) != LDAP_OPT_SUCCESS) return unavailable("cannot load the CAs for LDAP");
  }
  if (package != nullptr && std::string_view(package.get()) == "OpenSSL")
    TRY(extend_openssl_trust(handle, ca_directory));
  const int code = options.transport == Options::Transport::start_tls ? ldap_start_tls_s(handle, nullptr, nullptr)
                                                                      : ldap_install_tls(handle);
  if (code == LDAP_SUCCESS) return {};
  return failure("TLS (check the port, --ldap-ca, and the name in the certificate)", code);
}

Error Connection::failure(const std::string& step, int code) const {
  const LibraryText diagnosis = text_option(handle_.get(), LDAP_OPT_DIAGNOSTIC_MESSAGE);
  const bool has_diagnosis = diagnosis != nullptr && *diagnosis != '\0';
  return unavailable(fmt::format("{} failed: {}{}{}", step, ldap_err2string(code), has_diagnosis ? ": " : "",
                                 has_diagnosis ? diagnosis.get() : ""));
}

Result<> Connection::bind(const std::string& dn, const std::string& password) {
  // A bind without a password succeeds as an anonymous one (RFC 4513, 5.1.2). Some servers stop reading at a NUL.
  if (dn.empty() || password.empty() || password.find('\0') != std::string::npos) {
    return error(Errc::access_denied, "the password is empty or has a NUL");
  }
  std::string secret = password;
  berval credential{.bv_len = secret.size(), .bv_val = secret.data()};
  const int code = ldap_sasl_bind_s(handle_.get(), dn.c_str(), nullptr, &credential, nullptr, nullptr, nullptr);
  if (code == LDAP_SUCCESS) return {};
  Error failed = failure("the bind as " + dn, code);
  const bool is_rejected = code == LDAP_INVALID_CREDENTIALS || code == LDAP_INAPPROPRIATE_AUTH ||
                           code == LDAP_CONSTRAINT_VIOLATION || code == LDAP_UNWILLING_TO_PERFORM;
  return is_rejected ? error(Errc::access_denied, std::move(failed.detail)) : failed;
}

Result<std::vector<Entry>> Connection::search(const Search& search) {
  LDAP* const handle = handle_.get();
  std::vector<std::string> wanted = search.attributes;
  if (wanted.empty()) wanted.emplace_back(LDAP_NO_ATTRS);
  std::vector<char*> attributes(wanted.size() + 1, nullptr);
  std::ranges::transform(wanted, attributes.begin(), [](std::string& name) { return name.data(); });
  LDAPMessage* chain = nullptr;
  const int code = ldap_search_ext_s(handle, strict_dn(search.base).c_str(),
                                     search.is_subtree ? LDAP_SCOPE_SUBTREE : LDAP_SCOPE_BASE, search.filter.c_str(),
                                     attributes.data(), 0, nullptr, nullptr, nullptr, search.entries_max, &chain);
  const std::unique_ptr<LDAPMessage, decltype(&ldap_msgfree)> messages(chain, ldap_msgfree);
  if (code != LDAP_SUCCESS) {
    Error failed = failure("the search in " + search.base, code);
    is_broken_ |= LDAP_API_ERROR(code);
    if (code == LDAP_NO_SUCH_OBJECT || code == LDAP_REFERRAL || code == LDAP_INVALID_DN_SYNTAX)
      return error(Errc::no_such_entity, failed.detail);
    return code == LDAP_SIZELIMIT_EXCEEDED ? error(Errc::limit_exceeded, failed.detail) : failed;
  }
  std::vector<Entry> entries;
  for (LDAPMessage* entry = ldap_first_entry(handle, chain); entry != nullptr; entry = ldap_next_entry(handle, entry)) {
    entries.push_back(read_entry(handle, entry, search.attributes));
  }
  return entries;
}

}  // namespace firn::ldap
