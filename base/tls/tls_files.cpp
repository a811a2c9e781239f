#include "firn/tls/tls_files.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/pkcs7.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <ctime>
#include <memory>
#include <system_error>
#include <utility>

#include "pem.h"

namespace firn {
namespace {

/// Debian's bundle of all public authorities has 220 KB.
constexpr std::size_t kFileBytesMax = 4 << 20;
constexpr std::string_view kCertificate = "CERTIFICATE";
constexpr std::string_view kPrivateKey = "PRIVATE KEY";

template <auto Function>
struct Free {
  void operator()(auto* object) const { Function(object); }
};
using Certificate = std::unique_ptr<X509, Free<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;

/// Calls one of OpenSSL's d2i functions. Null if the bytes are something else.
template <auto Decode>
auto* decode(std::string_view der) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  auto* const object = Decode(nullptr, &bytes, static_cast<long>(der.size()));
  ERR_clear_error();
  return object;
}

template <auto Decode, auto Release>
bool decodes(std::string_view der) {
  auto* const object = decode<Decode>(der);
  const bool decoded = object != nullptr;
  Release(object);
  return decoded;
}

Error rejected(const TlsFile& file, std::string_view reason) {
  return error(Errc::io_error, fmt::format("{} {}: {}", file.setting, file.path, reason));
}

Result<std::string> read_bytes(const TlsFile& file) {
  const auto unreadable = [&file] {
    return rejected(file, fmt::format("cannot read the file: {}. Check the path, and that this user may read it",
                                      std::generic_category().message(errno)));
  };
  const auto close = [](std::FILE* open) { std::fclose(open); };
  const std::unique_ptr<std::FILE, decltype(close)> stream(std::fopen(file.path.c_str(), "rbe"), close);
  if (!stream) return unreadable();
  std::string bytes;
  std::array<char, 4096> piece{};
  while (const std::size_t count = std::fread(piece.data(), 1, piece.size(), stream.get())) {
    bytes.append(piece.data(), count);
    if (bytes.size() > kFileBytesMax) return rejected(file, "the file is larger than 4 MiB. Check the path");
  }
  if (std::ferror(stream.get()) != 0) return unreadable();
  if (bytes.empty()) return rejected(file, "the file is empty. Copy it again from its source");
  return bytes;
}

/// The label that a DER file would have in PEM. Empty if it is nothing that TLS uses.
std::string_view label_of_der(std::string_view der) {
  if (decodes<d2i_X509, X509_free>(der)) return kCertificate;
  if (decodes<d2i_X509_SIG, X509_SIG_free>(der)) return "ENCRYPTED PRIVATE KEY";
  if (decodes<d2i_PKCS12, PKCS12_free>(der)) return "PKCS12";
  if (decodes<d2i_PKCS7, PKCS7_free>(der)) return "PKCS7";
  if (decodes<d2i_AutoPrivateKey, EVP_PKEY_free>(der)) return kPrivateKey;
  return {};
}

Result<std::vector<PemBlock>> read_blocks(const TlsFile& file) {
  const auto bytes = read_bytes(file);
  if (!bytes) return bytes.error();
  auto blocks = parse_pem(*bytes);
  if (!blocks) {
    return rejected(file, "the file is damaged: " + blocks.error().detail + ". Copy it again from its source");
  }
  if (!blocks->empty()) return blocks;
  const std::string_view label = label_of_der(*bytes);
  if (label.empty()) {
    return rejected(file, "the file is not a certificate or key in PEM or DER format. Check the path");
  }
  blocks->push_back({.label = std::string(label), .der = *bytes, .encrypted = label.starts_with("ENCRYPTED")});
  return blocks;
}

bool is_certificate(const PemBlock& block) { return block.label.ends_with(kCertificate); }
bool is_key(const PemBlock& block) { return block.label.ends_with(kPrivateKey); }

/// The file has blocks, but none of the kind that its setting needs.
Error wrong_contents(const TlsFile& file, const std::vector<PemBlock>& blocks, std::string_view wanted) {
  const std::string& label = blocks.front().label;
  if (label == "PKCS12") {
    return rejected(file, fmt::format("the file is a PKCS #12 archive. Convert it to PEM: openssl pkcs12 -in {} -nodes "
                                      "-out tls.pem",
                                      file.path));
  }
  if (label == "PKCS7") {
    return rejected(file, fmt::format("the file is a PKCS #7 bundle. Convert it to PEM: openssl pkcs7 -print_certs -in "
                                      "{} -out tls.crt (add -inform DER for a binary file)",
                                      file.path));
  }
  return rejected(
      file, fmt::format("the file contains no {0}, only a {1} block. Name the file that has the {0}", wanted, label));
}

Result<std::vector<Certificate>> certificates_in(const TlsFile& file, const std::vector<PemBlock>& blocks) {
  std::vector<Certificate> certificates;
  for (const PemBlock& block : blocks) {
    if (!is_certificate(block)) continue;
    certificates.emplace_back(decode<d2i_X509_AUX>(block.der));
    if (certificates.back()) continue;
    return rejected(file, fmt::format("certificate {} in the file is damaged. Copy the file again from its source",
                                      certificates.size()));
  }
  if (certificates.empty()) return wrong_contents(file, blocks, "certificate");
  return certificates;
}

Result<Key> key_in(const TlsFile& file, const std::vector<PemBlock>& blocks) {
  const auto block = std::ranges::find_if(blocks, is_key);
  if (block == blocks.end()) return wrong_contents(file, blocks, "private key");
  if (block->encrypted) {
    return rejected(file, fmt::format("the private key is encrypted with a passphrase. Decrypt it and name the result: "
                                      "openssl pkey -in {} -out decrypted.key",
                                      file.path));
  }
  Key key(decode<d2i_AutoPrivateKey>(block->der));
  if (key) return key;
  return rejected(file, fmt::format("the {} block is damaged or in an unsupported format. Use a PKCS #8, PKCS #1 or "
                                    "SEC 1 key",
                                    block->label));
}

/// Moves the key's certificate to the front, and each issuer behind its subject. False if no certificate has the key.
bool order_chain(std::vector<Certificate>& chain, const EVP_PKEY* key) {
  const auto leaf = std::ranges::find_if(
      chain, [key](const Certificate& certificate) { return X509_check_private_key(certificate.get(), key) == 1; });
  ERR_clear_error();
  if (leaf == chain.end()) return false;
  std::rotate(chain.begin(), leaf, leaf + 1);
  for (auto next = chain.begin() + 1; next != chain.end(); ++next) {
    X509* const subject = (next - 1)->get();
    const auto issuer = std::find_if(next, chain.end(), [subject](const Certificate& candidate) {
      return X509_check_issued(candidate.get(), subject) == X509_V_OK;
    });
    if (issuer == chain.end()) break;
    std::rotate(next, issuer, issuer + 1);
  }
  ERR_clear_error();
  return true;
}

/// Calls one of OpenSSL's i2d functions.
template <auto Encode>
std::string encode(const auto* object) {
  std::string der(static_cast<std::size_t>(std::max(Encode(object, nullptr), 0)), '\0');
  auto* bytes = reinterpret_cast<unsigned char*>(der.data());
  Encode(object, &bytes);
  return der;
}

std::string key_pem(const EVP_PKEY* key) {
  const std::unique_ptr<PKCS8_PRIV_KEY_INFO, Free<PKCS8_PRIV_KEY_INFO_free>> info(EVP_PKEY2PKCS8(key));
  return info ? format_pem(kPrivateKey, encode<i2d_PKCS8_PRIV_KEY_INFO>(info.get())) : std::string();
}

std::chrono::sys_seconds time_of(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return std::chrono::sys_seconds(std::chrono::seconds(timegm(&parts)));
}

Result<TlsMaterial> read_identity(const TlsPaths& paths) {
  const auto certificate_blocks = read_blocks(paths.certificate);
  if (!certificate_blocks) return certificate_blocks.error();
  const auto key_blocks = read_blocks(paths.key);
  if (!key_blocks) return key_blocks.error();
  auto chain = certificates_in(paths.certificate, *certificate_blocks);
  if (!chain && std::ranges::any_of(*certificate_blocks, is_key) && std::ranges::all_of(*key_blocks, is_certificate)) {
    return rejected(paths.certificate, fmt::format("the file contains a private key, and {} {} contains a certificate. "
                                                   "The files are swapped: exchange the two settings",
                                                   paths.key.setting, paths.key.path));
  }
  if (!chain) return std::move(chain).error();
  const auto key = key_in(paths.key, *key_blocks);
  if (!key) return key.error();
  if (!order_chain(*chain, key->get())) {
    return rejected(paths.key, fmt::format("the private key does not match any certificate in {} {}. Name the key that "
                                           "the certificate was issued for",
                                           paths.certificate.setting, paths.certificate.path));
  }
  TlsMaterial material;
  for (const Certificate& each : *chain) material.chain += format_pem(kCertificate, encode<i2d_X509>(each.get()));
  material.key = key_pem(key->get());
  material.valid_from = time_of(X509_get0_notBefore(chain->front().get()));
  material.valid_until = time_of(X509_get0_notAfter(chain->front().get()));
  return material;
}

Error openssl_failure() {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return error(Errc::io_error, reason == nullptr ? "unknown OpenSSL error" : reason);
}

}  // namespace

TlsPaths peer_tls_paths(const PeerTls& files) {
  // Without settings of their own, peers use the files of S3.
  return {.certificate = {files.certificate_path, "peer-tls-cert (or tls-cert)"},
          .key = {files.key_path, "peer-tls-key (or tls-key)"},
          .authority = {files.authority_path, "peer-tls-ca"}};
}

Result<std::string> read_tls_authorities(const TlsFile& file) {
  const auto blocks = read_blocks(file);
  if (!blocks) return blocks.error();
  if (auto certificates = certificates_in(file, *blocks); !certificates) return std::move(certificates).error();
  std::string pem;
  for (const PemBlock& block : *blocks) {
    if (is_certificate(block)) pem += format_pem(block.label, block.der);
  }
  return pem;
}

Result<TlsMaterial> read_tls_files(const TlsPaths& paths) {
  auto material = read_identity(paths);
  if (!material) return material;
  if (!paths.authority.path.empty()) {
    auto authorities = read_tls_authorities(paths.authority);
    if (!authorities) return std::move(authorities).error();
    material->authorities = *std::move(authorities);
  }
  // OpenSSL rejects weak keys and signatures only when they are installed, and gRPC would not report that.
  const std::unique_ptr<SSL_CTX, Free<SSL_CTX_free>> trial(SSL_CTX_new(TLS_method()));
  const auto usable = trial ? install_tls(trial.get(), *material) : Result<>(openssl_failure());
  if (usable) return material;
  return rejected(paths.certificate, fmt::format("OpenSSL rejects the certificate: {}. Use an RSA key of at least 2048 "
                                                 "bits or an ECDSA key, and SHA-256 signatures",
                                                 usable.error().detail));
}

Result<> install_tls(ssl_ctx_st* context, const TlsMaterial& material) {
  const auto blocks_of = [](const std::string& pem) { return parse_pem(pem).value_or({}); };
  ERR_clear_error();
  bool is_leaf = true;
  for (const PemBlock& block : blocks_of(material.chain)) {
    const Certificate certificate(decode<d2i_X509>(block.der));
    const long used = std::exchange(is_leaf, false) ? SSL_CTX_use_certificate(context, certificate.get())
                                                    : SSL_CTX_add1_chain_cert(context, certificate.get());
    if (used != 1) return openssl_failure();
  }
  for (const PemBlock& block : blocks_of(material.key)) {
    const Key key(decode<d2i_AutoPrivateKey>(block.der));
    if (SSL_CTX_use_PrivateKey(context, key.get()) != 1) return openssl_failure();
  }
  for (const PemBlock& block : blocks_of(material.authorities)) {
    const Certificate authority(decode<d2i_X509_AUX>(block.der));
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get()) != 1) return openssl_failure();
  }
  if (SSL_CTX_check_private_key(context) != 1) return openssl_failure();
  return {};
}

}  // namespace firn
