#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/model.h"

/// Rules for code that stores or moves ciphertext without its keys.
namespace firn::metadata {

/// Another site commits a whole record in one command, which has at most 4 MiB.
inline constexpr std::size_t kCipherRunsMax = 24'000;
/// A wrapped key begins with this many bytes that identify the data key. Rewrapping keeps them.
inline constexpr std::size_t kDataKeyIdBytes = 16;
inline constexpr std::size_t kWrappedKeyBytesMax = 96;

/// Errc::invalid_argument unless `runs` describe a body of `size_bytes` that is encrypted in this mode.
Result<> check_cipher(EncryptionMode mode, std::uint64_t size_bytes, const std::vector<CipherRun>& runs);

/// A digest that differs between two encryptions of the same plaintext. Copies that share ciphertext have the same one.
/// Empty for a plain version.
std::string ciphertext_id(const Object& version);

/// The version's location as a plain object of `stored_bytes`.
Object stored_form(const Object& version);

}  // namespace firn::metadata
