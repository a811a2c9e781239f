#include "http/tls_context.h"

#include <openssl/err.h>

#include <array>
#include <string_view>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"

namespace firn::gateway {
namespace {

constexpr std::chrono::days kWarnBefore{14};
constexpr std::chrono::days kWarnInterval{1};
/// Length-prefixed, as ALPN spells it.
constexpr std::string_view kHttp11 = "\x08http/1.1";
/// TLS 1.2 with forward secrecy and authenticated encryption only; TLS 1.3's own are fine as they are.
constexpr const char* kTls12Ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20";

std::string openssl_reason() {
  std::array<char, 256> text{};
  ERR_error_string_n(ERR_get_error(), text.data(), text.size());
  ERR_clear_error();
  return text.data();
}

// The parameters are OpenSSL's.
// NOLINTNEXTLINE(readability-function-size)
int choose_protocol(SSL*, const unsigned char** chosen, unsigned char* chosen_bytes, const unsigned char* offered,
                    unsigned int offered_bytes, void*) {
  unsigned char* found = nullptr;
  const int outcome =
      SSL_select_next_proto(&found, chosen_bytes, reinterpret_cast<const unsigned char*>(kHttp11.data()),
                            static_cast<unsigned>(kHttp11.size()), offered, offered_bytes);
  *chosen = found;
  return outcome == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

}  // namespace

TlsContext::TlsContext(std::string certificate_path, std::string key_path, const Clock& clock)
    : certificate_path_(std::move(certificate_path)),
      clock_(clock),
      reloader_("S3", {.certificate = {certificate_path_, "tls-cert"}, .key = {std::move(key_path), "tls-key"}},
                [this](const TlsMaterial& material) { return install(material); }) {}

Result<std::unique_ptr<TlsContext>> TlsContext::load(std::string certificate_path, std::string key_path,
                                                     const Clock& clock) {
  std::unique_ptr<TlsContext> made(new TlsContext(std::move(certificate_path), std::move(key_path), clock));
  auto loaded = made->reloader_.load(clock.steady_now(), TlsReloader::OutOfDate::reject);
  if (!loaded) return std::move(loaded).error();
  return made;
}

Result<> TlsContext::install(const TlsMaterial& material) {
  ERR_clear_error();
  ContextPtr context(SSL_CTX_new(TLS_server_method()));
  if (!context || SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) != 1 ||
      SSL_CTX_set_cipher_list(context.get(), kTls12Ciphers) != 1) {
    return error(Errc::internal, "TLS: " + openssl_reason());
  }
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // A write may be repeated from the same bytes elsewhere, and buffers of idle connections are given back.
  SSL_CTX_set_mode(context.get(),
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context.get(), 1);  // One system call for a record's header and content.
  SSL_CTX_set_alpn_select_cb(context.get(), choose_protocol, nullptr);
  if (auto installed = install_tls(context.get(), material); !installed) return installed;
  context_ = std::move(context);
  expires_ = material.valid_until;
  static Gauge& expiry =
      metrics().gauge("firn_tls_certificate_expiry_seconds", "Expiry of the S3 TLS certificate, in Unix time");
  expiry.set(expires_.time_since_epoch().count());
  log::info("serving the TLS certificate {}, valid until {}", certificate_path_, format_utc(expires_));
  warned_.reset();
  warn_of_expiry(clock_.steady_now());
  return {};
}

void TlsContext::warn_of_expiry(std::chrono::steady_clock::time_point now) {
  const std::chrono::sys_time<std::chrono::milliseconds> today(std::chrono::milliseconds(clock_.now_unix_ms()));
  if (today + kWarnBefore < expires_ || (warned_ && now - *warned_ < kWarnInterval)) return;
  warned_ = now;
  log::warn("the TLS certificate {} {} on {}: renew it; clients reject an expired certificate", certificate_path_,
            today < expires_ ? "expires" : "expired", format_utc(expires_));
}

std::unique_ptr<Transport> TlsContext::make_transport(Transport::Socket socket) {
  ContextPtr context;
  {
    const std::lock_guard lock(mutex_);
    const auto now = clock_.steady_now();
    reloader_.poll(now);
    warn_of_expiry(now);
    SSL_CTX_up_ref(context_.get());
    context.reset(context_.get());
  }
  return make_tls_transport(std::move(socket), context.get());
}

}  // namespace firn::gateway
