#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace firn {

inline constexpr std::size_t kAeadKeyBytes = 32;

/// Encrypts a small value with AES-256-GCM under a random nonce. Returns the nonce (12 bytes), the ciphertext and the
/// tag (16). `context` is authenticated but not stored.
std::string aead_seal(std::string_view key, std::string_view context, std::string_view plaintext);

/// Nothing if the key or the context is another, or `sealed` was changed.
std::optional<std::string> aead_open(std::string_view key, std::string_view context, std::string_view sealed);

/// A new random key.
std::string aead_key();

}  // namespace firn
