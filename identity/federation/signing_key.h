#pragma once

#include <memory>
#include <optional>
#include <string_view>

struct evp_pkey_st;

namespace firn::federation {

/// A public key that checks the signatures of RFC 7518, section 3. It is immutable, so any thread may use it.
class SigningKey {
 public:
  /// The numbers are big-endian. Empty if the modulus has fewer than 2048 bits.
  static std::optional<SigningKey> rsa(std::string_view modulus, std::string_view exponent);
  /// `curve` is P-256, P-384 or P-521. Empty if the point is not on it.
  static std::optional<SigningKey> ec(std::string_view curve, std::string_view x, std::string_view y);

  /// `algorithm` is the token's "alg". False also if it does not fit the key's type or curve.
  [[nodiscard]] bool verifies(std::string_view algorithm, std::string_view message, std::string_view signature) const;

 private:
  explicit SigningKey(evp_pkey_st* key);

  std::shared_ptr<evp_pkey_st> key_;  // Key sets are copied.
};

}  // namespace firn::federation
