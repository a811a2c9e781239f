#include "signing_key.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <string>

namespace firn::federation {
namespace {

template <auto Free>
struct FreeWith {
  void operator()(auto* pointer) const { Free(pointer); }
};
template <class T, auto Free>
using Owned = std::unique_ptr<T, FreeWith<Free>>;
using BigNumber = Owned<BIGNUM, BN_free>;
using KeyParameters = Owned<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free>;

/// A leftover error would fail this thread's next TLS call.
struct ClearsErrors {
  ~ClearsErrors() { ERR_clear_error(); }
};

constexpr int kRsaBytesMin = 2048 / 8;  // Some generators make a 2048-bit key whose first bit is 0.

/// The digits in an algorithm's name choose the digest, and for ECDSA the curve.
struct Strength {
  std::string_view digits;
  const char* digest;
  const char* curve;
  int curve_bits;

  [[nodiscard]] std::size_t coordinate_bytes() const { return static_cast<std::size_t>(curve_bits + 7) / 8; }
};
constexpr auto kStrengths = std::to_array<Strength>(
    {{"256", "SHA256", "P-256", 256}, {"384", "SHA384", "P-384", 384}, {"512", "SHA512", "P-521", 521}});

const unsigned char* octets(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }

BigNumber big_number(std::string_view big_endian) {
  return BigNumber(BN_bin2bn(octets(big_endian), static_cast<int>(big_endian.size()), nullptr));
}

/// Null if OpenSSL rejects the parameters.
EVP_PKEY* import_key(const char* type, const KeyParameters& members) {
  const Owned<OSSL_PARAM, OSSL_PARAM_free> parameters(OSSL_PARAM_BLD_to_param(members.get()));
  const Owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free> context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr));
  EVP_PKEY* key = nullptr;
  const bool imported = parameters && context && EVP_PKEY_fromdata_init(context.get()) == 1 &&
                        EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) == 1;
  return imported ? key : nullptr;
}

/// A token has the two numbers of an ECDSA signature side by side, and OpenSSL takes them in DER. Empty on failure.
std::string ecdsa_as_der(std::string_view signature) {
  BigNumber r = big_number(signature.substr(0, signature.size() / 2));
  BigNumber s = big_number(signature.substr(signature.size() / 2));
  const Owned<ECDSA_SIG, ECDSA_SIG_free> pair(ECDSA_SIG_new());
  if (!r || !s || !pair) return {};
  ECDSA_SIG_set0(pair.get(), r.release(), s.release());
  std::string der(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(pair.get(), nullptr), 0)), '\0');
  auto* end = reinterpret_cast<unsigned char*>(der.data());
  return !der.empty() && i2d_ECDSA_SIG(pair.get(), &end) > 0 ? der : std::string();
}

}  // namespace

SigningKey::SigningKey(evp_pkey_st* key) : key_(key, EVP_PKEY_free) {}

std::optional<SigningKey> SigningKey::rsa(std::string_view modulus, std::string_view exponent) {
  const ClearsErrors clears;
  const BigNumber n = big_number(modulus), e = big_number(exponent);
  const KeyParameters members(OSSL_PARAM_BLD_new());
  // With the exponent 1, anyone can sign.
  if (!n || !e || !members || BN_num_bytes(n.get()) < kRsaBytesMin || BN_num_bits(e.get()) < 2) return std::nullopt;
  if (OSSL_PARAM_BLD_push_BN(members.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) != 1 ||
      OSSL_PARAM_BLD_push_BN(members.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) != 1) {
    return std::nullopt;
  }
  EVP_PKEY* const key = import_key("RSA", members);
  if (key == nullptr) return std::nullopt;
  return SigningKey(key);
}

std::optional<SigningKey> SigningKey::ec(std::string_view curve, std::string_view x, std::string_view y) {
  const ClearsErrors clears;
  const auto* const strength = std::ranges::find(kStrengths, curve, &Strength::curve);
  if (strength == kStrengths.end()) return std::nullopt;
  std::string point(1, POINT_CONVERSION_UNCOMPRESSED);
  for (const std::string_view coordinate : {x, y}) {
    if (coordinate.empty() || coordinate.size() > strength->coordinate_bytes()) return std::nullopt;
    point.append(strength->coordinate_bytes() - coordinate.size(), '\0');  // Some providers drop leading zeros.
    point.append(coordinate);
  }
  const KeyParameters members(OSSL_PARAM_BLD_new());
  if (!members || OSSL_PARAM_BLD_push_utf8_string(members.get(), OSSL_PKEY_PARAM_GROUP_NAME, strength->curve, 0) != 1 ||
      OSSL_PARAM_BLD_push_octet_string(members.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size()) != 1) {
    return std::nullopt;
  }
  EVP_PKEY* const key = import_key("EC", members);
  if (key == nullptr) return std::nullopt;
  return SigningKey(key);
}

bool SigningKey::verifies(std::string_view algorithm, std::string_view message, std::string_view signature) const {
  const ClearsErrors clears;
  const std::string_view scheme = algorithm.substr(0, 2);
  const auto* const strength = std::ranges::find(kStrengths, algorithm.substr(scheme.size()), &Strength::digits);
  if (strength == kStrengths.end()) return false;
  std::string der;
  if (EVP_PKEY_is_a(key_.get(), "EC") == 1) {
    if (scheme != "ES" || EVP_PKEY_get_bits(key_.get()) != strength->curve_bits) return false;
    if (signature.size() != 2 * strength->coordinate_bytes()) return false;
    signature = der = ecdsa_as_der(signature);
  } else if (scheme != "RS" && scheme != "PS") {
    return false;
  }
  const Owned<EVP_MD_CTX, EVP_MD_CTX_free> context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* settings = nullptr;
  if (!context ||
      EVP_DigestVerifyInit_ex(context.get(), &settings, strength->digest, nullptr, nullptr, key_.get(), nullptr) != 1) {
    return false;
  }
  if (scheme == "PS" && (EVP_PKEY_CTX_set_rsa_padding(settings, RSA_PKCS1_PSS_PADDING) != 1 ||
                         EVP_PKEY_CTX_set_rsa_pss_saltlen(settings, RSA_PSS_SALTLEN_DIGEST) != 1)) {
    return false;
  }
  return EVP_DigestVerify(context.get(), octets(signature), signature.size(), octets(message), message.size()) == 1;
}

}  // namespace firn::federation
